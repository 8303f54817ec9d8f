using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Many groups commit at full speed, each on its own connection.</summary>
internal sealed class CommitRow(string name) : RequestRow(name)
{
    private const int Groups = 200;

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        var commits = PrepareCommits(run.Cluster, run.Options.ScaleCount(Groups));
        run.WarmUpWith(duration => MeasurePass(duration)[Units.RequestRate]);
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            yield return MeasurePass(run.Options.Duration);
        }

        Dictionary<string, double> MeasurePass(TimeSpan duration)
        {
            using var load = new RawLoad(commits, maxInFlight: 1, run.Stop);
            return run.MeasureLoad(Units.RequestRate, () => load.RunFor(duration));
        }
    }

    public override RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop)
    {
        using var group = new RawLoad(PrepareCommits(cluster, groups: 1), maxInFlight: 1, stop);
        return meter.CountRequests(group.ExchangeOnce);
    }

    private static List<RepeatedCommit> PrepareCommits(MeasuredCluster cluster, int groups)
    {
        var topic = cluster.CreateTopic(partitions: 1).Name;
        var admin = new ClusterAdmin(cluster);
        return [.. Enumerable.Range(0, groups).Select(group => admin.PrepareCommit(topic, $"{topic}-{group}"))];
    }
}
