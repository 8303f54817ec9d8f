using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Reads the same batches of 16 KB again and again, from the page cache.</summary>
internal sealed class FetchRow(string name, int maxBytes) : ClusterRow(name)
{
    private const int Partitions = 8;
    private const long TopicBytes = 300 * Megabyte;

    private static readonly ProduceShape FillShape =
        new(Connections: Partitions, InFlight: 2, Records: 16, ValueBytes: 1000);

    public override bool Supports(string system, int nodes) => true;

    public override Dictionary<string, double> MeasureRound(
        MeasuredCluster cluster, CompareOptions options, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(Partitions);
        topic.Produce(FillShape, load => load.RunFor(TimeSpan.MaxValue, options.ScaleCount(TopicBytes)));
        cluster.SyncDisk();
        topic.Fetch(maxBytes, options.Duration / 2);

        var figures = MeasureLoad(cluster, Units.Throughput, () => topic.Fetch(maxBytes, options.Duration));
        cluster.VerifyAndDeleteTopic(topic);
        return figures;
    }
}
