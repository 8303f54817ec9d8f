using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Many groups commit at full speed, each on its own connection.</summary>
internal sealed class CommitRow(string name) : ClusterRow(name)
{
    private const int Groups = 200;

    public override Dictionary<string, double> MeasureRound(
        MeasuredCluster cluster, CompareOptions options, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions: 1);
        var admin = new ClusterAdmin(cluster);
        var commits = Enumerable.Range(0, options.ScaleCount(Groups))
            .Select(group => admin.PrepareCommit(topic.Name, $"{topic.Name}-{group}"))
            .ToList();

        // The cluster's warm-up sends no commits, so this benchmark warms up for longer than the others.
        CommitFor(2 * options.Duration);
        return MeasureLoad(cluster, Units.RequestRate, () => CommitFor(options.Duration));

        RawLoadResult CommitFor(TimeSpan duration)
        {
            using var load = new RawLoad(commits, maxInFlight: 1, stop);
            return load.RunFor(duration);
        }
    }
}
