using System.Diagnostics;
using Milena.Support;

namespace Milena.Bench.Large;

/// <summary>
/// Takes a cluster of many nodes through rest, a steady load, a rolling restart and the loss of a rack, and prints a
/// row for each phase.
/// </summary>
internal sealed class LargeClusterRun(BenchOptions options, TextWriter output, CancellationToken stop)
{
    /// <summary>The voters, and a node with partitions in each rack.</summary>
    public const int MinNodes = RackedCluster.Voters + RackedCluster.Racks;

    private const string Topic = "wide";
    private const double DefaultRate = 20;
    private const string FencingMessage = "is away: it leads nothing";
    private const string RestartMessage = "starts again within its process";
    private const string RowFormat = "{0,-22}{1,8:0}{2,10:0.0}{3,8:0}{4,11}{5,8}{6,10}{7,10:0.00}{8,10:0.00}";

    private Counts _counts = new(Epoch: 0, Fencings: 0, Restarts: 0);
    private SteadyLoad? _load;

    /// <exception cref="BenchException">A record was lost, or a node has restarted by itself.</exception>
    public async Task RunAsync()
    {
        using var cluster = new RackedCluster(options.Nodes[^1], options.Settings, stop);
        await output.WriteLineAsync($"The nodes' logs will be in {cluster.LogFolder}.");
        WriteRow("phase", "seconds", "% a node", "MiB", "elections", "fenced", "restarts", "p50 s", "max s");
        await RunPhaseAsync(cluster, "start", cluster.StartAsync);
        await RunQuietPhaseAsync(cluster, "rest");
        await RunPhaseAsync(cluster, "create partitions", () => CreateTopicAsync(cluster));
        await RunQuietPhaseAsync(cluster, "rest with partitions");

        using var load = new SteadyLoad(cluster.Bootstrap, Topic, options.Partitions[0], options.Rate ?? DefaultRate);
        _load = load;
        await RunQuietPhaseAsync(cluster, "load");
        await RunPhaseAsync(cluster, "rolling restart", () => cluster.RestartByRackAsync(Topic));
        await RunPhaseAsync(cluster, "loss of a rack", () => LoseRackAsync(cluster, load));
        await output.WriteLineAsync($"All {load.VerifyRecords()} records are there, once and in order.");
        if (_counts.Restarts > 0)
        {
            throw new BenchException(
                $"Nodes have restarted by themselves {_counts.Restarts} times.", BenchException.Failed);
        }
    }

    private static Dictionary<int, TimeSpan> ReadCpuTimes(RackedCluster cluster) =>
        cluster.Running.ToDictionary(node => node.ProcessId, ReadCpuTime);

    private static TimeSpan ReadCpuTime(NodeProcess node)
    {
        using var process = Process.GetProcessById(node.ProcessId);
        return process.TotalProcessorTime;
    }

    private async Task CreateTopicAsync(RackedCluster cluster)
    {
        var adminOptions = options with { Bootstrap = cluster.Bootstrap, Timeout = Wait.Timeout, Settings = [] };
        using var broker = await Broker.ConnectAsync(adminOptions);
        await broker.CreateAsync(Topic, options.Partitions[0], new() { ["min.insync.replicas"] = "2" });
        await cluster.WaitUntilInSyncAsync(Topic);
    }

    private async Task LoseRackAsync(RackedCluster cluster, SteadyLoad load)
    {
        cluster.KillRackOfController();
        await cluster.WaitUntilInSyncAsync(Topic);
        await Task.Delay(options.Duration, stop);
        await load.FinishAsync();
    }

    /// <summary>A phase without faults. Its warm-up counts for the events, but not for the time.</summary>
    private async Task RunQuietPhaseAsync(RackedCluster cluster, string name)
    {
        await Task.Delay(options.WarmUp, stop);
        _load?.TakeWaits();
        await RunPhaseAsync(cluster, name, () => Task.Delay(options.Duration, stop));
    }

    private async Task RunPhaseAsync(RackedCluster cluster, string name, Func<Task> run)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var cpuBefore = ReadCpuTimes(cluster);
        await run();
        var elapsed = Stopwatch.GetElapsedTime(startedAt);
        var cpuPercent = ReadCpuTimes(cluster)
            .Average(node => 100 * ((node.Value - cpuBefore.GetValueOrDefault(node.Key)) / elapsed));
        var mebibytes = cluster.Running.Average(node => node.MemoryBytes) / (1 << 20);
        var before = _counts;
        _counts = new Counts(
            cluster.ReadQuorum().LeaderEpoch,
            cluster.CountLogLines(FencingMessage),
            cluster.CountLogLines(RestartMessage));
        var waits = _load?.TakeWaits() ?? [];
        WriteRow(
            name,
            elapsed.TotalSeconds,
            cpuPercent,
            mebibytes,
            _counts.Epoch - before.Epoch,
            _counts.Fencings - before.Fencings,
            _counts.Restarts - before.Restarts,
            waits.Count == 0 ? null : waits[waits.Count / 2].TotalSeconds,
            waits.Count == 0 ? null : waits[^1].TotalSeconds);
    }

    private void WriteRow(params object?[] cells) => output.WriteLine(RowFormat, cells);

    private sealed record Counts(int Epoch, int Fencings, int Restarts);
}
