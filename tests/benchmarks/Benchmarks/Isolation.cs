using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Support;

namespace Milena.Benchmarks;

/// <summary>
/// Measures the latency of fixed-rate producers on a node with a 512 MiB heap: while the node is idle, under each heavy
/// service load, and under all loads together.
/// </summary>
internal static class Isolation
{
    public const string Name = "isolation";

    private const double MaxRatio = 3;

    /// <param name="arguments">
    /// <c>--seconds</c> for all phases together, <c>--only</c> with the names of loads, and <c>--child true</c> to run
    /// the services in a child process. That gets a heap of its own of the same size, and is killed in a last phase.
    /// </param>
    /// <returns>Whether each load did work. If the node ends, the run fails.</returns>
    public static async Task<bool> RunAsync(string[] arguments)
    {
        var options = arguments.Chunk(2).ToDictionary(pair => pair[0], pair => pair[^1]);
        var seconds = double.Parse(options.GetValueOrDefault("--seconds", "80"), CultureInfo.InvariantCulture);
        var sql = FreePorts.One();
        var postgres = FreePorts.One();
        var connect = FreePorts.One();
        var metrics = FreePorts.One();
        var hasChild = bool.Parse(options.GetValueOrDefault("--child", "false"));
        using var node = new NodeProcess();
        node.Variables["DOTNET_GCHeapHardLimit"] = hasChild ? "0x40000000" : "0x20000000";
        if (hasChild)
        {
            node.Variables["MILENA_SERVICES_CHILD_PROCESS"] = "true";
        }

        node.Start(
            "--sql-listen", $"127.0.0.1:{sql}", "--postgres-listen", $"127.0.0.1:{postgres}", "--connect-listen",
            $"127.0.0.1:{connect}",
            "--metrics-listen", $"127.0.0.1:{metrics}", "--set", "group.initial.rebalance.delay.ms=0");
        using var http = new HttpClient();
        await using var client = MilenaClient.Connect(node.Address);
        await client.Admin.CreateTopicAsync(PacedProducer.Topic, 1);
        using var loads = new IsolationLoads(client, http, sql, postgres, connect);
        await loads.PrepareAsync();
        var phases = loads.All.Select(load => (load.Name, Loads: (IsolationLoad[])[load]))
            .Append((Name: "all", Loads: loads.All))
            .Where(phase => options.GetValueOrDefault("--only")?.Split(',').Contains(phase.Name) ?? true).ToList();
        var length = TimeSpan.FromSeconds(seconds / (phases.Count + 2));
        await using var defaultProducer = new PacedProducer(node.Address, new ProducerOptions());
        await using var noLingerProducer =
            new PacedProducer(node.Address, new ProducerOptions { Linger = TimeSpan.Zero });
        Task<double[]> MeasureAsync() =>
            Task.WhenAll(defaultProducer.MeasureP99Async(length), noLingerProducer.MeasureP99Async(length));

        // Warm up.
        await MeasureAsync();
        Console.WriteLine($"Each producer's p99 in ms, and its ratio to idle. The target is {MaxRatio}.");
        Console.WriteLine($"{"",-12}{"default linger",17}{"no linger",17}{"GC pauses",11}  work");
        double[]? idle = null;
        var hasWorked = true;
        try
        {
            foreach (var (name, running) in phases.Prepend(("idle", [])))
            {
                using var ending = new CancellationTokenSource();
                var pausedBefore = await ReadPauseSecondsAsync(http, metrics);
                var began = Stopwatch.GetTimestamp();
                var working = Task.WhenAll(running.Select(load => Task.Run(() => load.RunAsync(ending.Token))));
                var p99 = await MeasureAsync();
                var paused = (await ReadPauseSecondsAsync(http, metrics) - pausedBefore)
                    / Stopwatch.GetElapsedTime(began).TotalSeconds;
                await ending.CancelAsync();
                var work = await working;
                idle ??= p99;
                hasWorked &= work.All(done => done.Count + done.Refused > 0);
                Console.WriteLine($"{FormatLatencies(name, p99, idle)}{paused,11:P1}  {string.Join("; ", work)}");
            }

            if (hasChild)
            {
                var measuring = MeasureAsync();
                KillChild(node);
                Console.WriteLine(FormatLatencies("kill -9", await measuring, idle!));
                node.AwaitOutput("The services run again");
            }
        }
        catch
        {
            // A node that aborts closes its connections before its process ends.
            var hasEnded = Wait.TryUntil(() => !node.IsRunning, TimeSpan.FromSeconds(5));
            Console.WriteLine($"{(hasEnded ? "THE NODE ENDED" : "A LOAD FAILED")}. The node's log:\n{node.Output}");
            throw;
        }

        await client.Producer.SendAsync(PacedProducer.Topic, null, new byte[1]);
        Console.WriteLine($"The node survived, and its broker's process takes {node.MemoryBytes >> 20} MiB.");
        return hasWorked;
    }

    private static string FormatLatencies(string phase, double[] p99, double[] idle) =>
        $"{phase,-12}{p99[0],9:F1}{p99[0] / idle[0],7:F1}x{p99[1],9:F1}{p99[1] / idle[1],7:F1}x";

    /// <exception cref="InvalidOperationException">A load has ended a child before.</exception>
    private static void KillChild(NodeProcess node)
    {
        var start = Regex.Matches(node.Output, @"start in the child process (\d+)").Single();
        using var child = Process.GetProcessById(int.Parse(start.Groups[1].Value, CultureInfo.InvariantCulture));
        child.Kill();
    }

    /// <summary>Reads the pauses of the broker's process.</summary>
    private static async Task<double> ReadPauseSecondsAsync(HttpClient http, int port)
    {
        var lines = (await http.GetStringAsync($"http://127.0.0.1:{port}/metrics")).Split('\n');
        var pauses = lines.First(line => line.StartsWith("dotnet_gc_pause_seconds_total", StringComparison.Ordinal));
        return double.Parse(pauses.Split(' ')[^1], CultureInfo.InvariantCulture);
    }
}
