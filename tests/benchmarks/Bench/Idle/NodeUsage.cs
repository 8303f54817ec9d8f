using System.Diagnostics;
using System.Globalization;
using Milena.Support;

namespace Milena.Bench.Idle;

/// <summary>What a node has used and sent since it started, at one moment.</summary>
/// <param name="At">A timestamp of the system's clock.</param>
/// <param name="SwitchesOfThreads">Voluntary and involuntary context switches, by thread id.</param>
/// <param name="Sockets">The send counters of each connection, keyed by its local and remote endpoints.</param>
internal sealed record NodeUsage(
    long At,
    TimeSpan Cpu,
    IReadOnlyDictionary<string, long> SwitchesOfThreads,
    IReadOnlyDictionary<string, SocketCounters> Sockets,
    long MemoryBytes)
{
    private const string Switches = "ctxt_switches:";

    /// <param name="sockets">The socket counters of all processes, by process id.</param>
    public static NodeUsage Of(NodeProcess node, ILookup<int, SocketCounters> sockets)
    {
        using var process = Process.GetProcessById(node.ProcessId);
        return new(
            TimeProvider.System.GetTimestamp(),
            process.TotalProcessorTime,
            ReadContextSwitches(node.ProcessId),
            sockets[node.ProcessId].ToDictionary(socket => socket.Ends),
            process.WorkingSet64);
    }

    /// <summary>
    /// The rates per second between two samples. Threads and sockets that ended meanwhile are left out.
    /// </summary>
    public NodeRates Since(NodeUsage before)
    {
        var seconds = TimeProvider.System.GetElapsedTime(before.At, At).TotalSeconds;
        var switches = SwitchesOfThreads.Sum(
            thread => thread.Value - before.SwitchesOfThreads.GetValueOrDefault(thread.Key));
        var sent = Sockets.Values.Select(
            socket => before.Sockets.TryGetValue(socket.Ends, out var then) ? socket.Since(then) : socket)
            .ToLookup(socket => socket.Channel);
        return new(
            (Cpu - before.Cpu).TotalMilliseconds / seconds,
            switches / seconds,
            Enum.GetValues<Channel>()
                .ToDictionary(channel => channel, channel => sent[channel].Sum(socket => socket.Bytes) / seconds),
            sent.SelectMany(channel => channel).Sum(socket => socket.Segments) / seconds,
            MemoryBytes);
    }

    private static Dictionary<string, long> ReadContextSwitches(int process)
    {
        var switches = new Dictionary<string, long>();
        foreach (var thread in Directory.GetDirectories(
            string.Create(CultureInfo.InvariantCulture, $"/proc/{process}/task")))
        {
            try
            {
                switches[thread] = File.ReadLines(Path.Combine(thread, "status"))
                    .Where(line => line.Contains(Switches, StringComparison.Ordinal))
                    .Sum(line => long.Parse(line[(line.IndexOf(':') + 1)..], CultureInfo.InvariantCulture));
            }
            catch (IOException) when (!Directory.Exists(thread))
            {
                // The thread exited after it was listed. Exited threads are not counted.
            }
        }

        return switches;
    }
}

/// <summary>What a node costs.</summary>
/// <param name="CpuMs">Milliseconds of processor time a second.</param>
/// <param name="Switches">Context switches a second.</param>
/// <param name="BytesSent">Bytes sent per second, excluding TCP and IP headers.</param>
/// <param name="Segments">TCP segments sent per second, including pure ACKs.</param>
/// <param name="MemoryBytes">The working set at the end of the measurement, including shared pages.</param>
internal sealed record NodeRates(
    double CpuMs, double Switches, IReadOnlyDictionary<Channel, double> BytesSent, double Segments, double MemoryBytes)
{
    /// <summary>Averages the rates of one or more nodes.</summary>
    public static NodeRates Mean(IReadOnlyCollection<NodeRates> nodes) => new(
        nodes.Average(rates => rates.CpuMs),
        nodes.Average(rates => rates.Switches),
        Enum.GetValues<Channel>()
            .ToDictionary(channel => channel, channel => nodes.Average(rates => rates.BytesSent[channel])),
        nodes.Average(rates => rates.Segments),
        nodes.Average(rates => rates.MemoryBytes));
}
