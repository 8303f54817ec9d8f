using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Produces at full speed.</summary>
internal sealed class ProduceRow(string name, int partitions, ProduceShape shape, bool isDurable = false)
    : ClusterRow(name)
{
    // The data must fit in the page cache. Otherwise the benchmark would measure the disk.
    private const long MaxWarmUpBytes = 300 * Megabyte;
    private const long MaxBytes = 1500 * Megabyte;

    public override bool Supports(string system, int nodes) => true;

    public override Dictionary<string, double> MeasureRound(
        MeasuredCluster cluster, CompareOptions options, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions, isDurable);
        topic.Produce(shape, load => load.RunFor(options.Duration / 2, MaxWarmUpBytes));
        cluster.SyncDisk();

        var unit = shape.Records > 1 ? Units.Throughput : Units.RequestRate;
        var figures = MeasureLoad(
            cluster, unit, () => topic.Produce(shape, load => load.RunFor(options.Duration, MaxBytes)));
        cluster.VerifyAndDeleteTopic(topic);
        return figures;
    }
}
