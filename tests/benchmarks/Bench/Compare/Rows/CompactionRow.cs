using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>Runs <c>bench compact</c>.</summary>
internal sealed class CompactionRow(string name) : ClusterRow(name, ClusterSetup.Compacting)
{
    // Each record has 1 KiB. MinRecords fills at least one segment, because the active segment is never compacted.
    private const int Records = 2 << 20;
    private const int MinRecords = 150_000;

    public override bool Supports(string system, int nodes) => system != SystemNames.Floor && nodes == 1;

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        run.WarmUpWith(duration => MeasurePass(run, duration)[Units.Throughput]);
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            yield return MeasurePass(run, run.Options.Duration);
        }
    }

    /// <param name="duration">Of the producer's undisturbed run. A shorter pass also compacts less.</param>
    private static Dictionary<string, double> MeasurePass(RowRun run, TimeSpan duration)
    {
        var records = run.Options.ScaleCount(Records) * (duration / run.Options.Duration);
        var compaction = new BenchOptions(Command.Compact, run.Cluster.Bootstrap)
        {
            Data = run.Cluster.GetDataFolder(node: 0),
            Records = Math.Max((long)records, MinRecords),
            Duration = duration,
            WarmUp = duration / 3,
            Timeout = Wait.Timeout,
        };
        var results = CompactAsync(compaction, run.Stop).GetAwaiter().GetResult();
        run.Cluster.WaitForFileDeletion($"{Broker.TopicPrefix}*");
        run.Cluster.SyncDisk();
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
