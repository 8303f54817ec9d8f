using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>Runs <c>bench compact</c>.</summary>
internal sealed class CompactionRow(string name) : ClusterRow(name, ClusterSetup.Compacting)
{
    // Each record has 1 KiB. MinRecords fills at least one segment, because the active segment is never compacted.
    private const int Records = 2 << 20;
    private const int MinRecords = 150_000;

    public override Dictionary<string, double> MeasureRound(
        MeasuredCluster cluster, CompareOptions options, CancellationToken stop)
    {
        var defaults = new BenchOptions(Command.Compact, cluster.Bootstrap);
        var compaction = defaults with
        {
            Data = cluster.GetDataFolder(node: 0),
            Records = Math.Max(options.ScaleCount(Records), MinRecords),
            Duration = defaults.Duration * options.Scale,
            WarmUp = defaults.WarmUp * options.Scale,
            Timeout = Wait.Timeout,
        };
        var results = CompactAsync(compaction, stop).GetAwaiter().GetResult();
        cluster.WaitForFileDeletion($"{Broker.TopicPrefix}*");
        cluster.SyncDisk();
        if (results is not [{ Latency: { } before }, { Latency: { } meanwhile, Records: > 0 } compacted])
        {
            throw new BenchException("The compaction was too short to be measured.", BenchException.Failed);
        }

        return new()
        {
            [Units.Throughput] = compacted.MegabytesPerSecond,
            [Units.P99] = meanwhile.P99,
            [Units.UndisturbedP99] = before.P99,
        };
    }

    private static async Task<List<RunResult>> CompactAsync(BenchOptions options, CancellationToken stop)
    {
        var results = new List<RunResult>();
        using var broker = await Broker.ConnectAsync(options);
        await new Suite(options, broker, results.Add, stop).RunAsync();
        return results;
    }
}
