using Milena.Bench.Raw;
using Milena.Model;

namespace Milena.Bench.Compare;

/// <summary>Produces at full speed.</summary>
internal sealed class ProduceRow(string name, int partitions, ProduceShape shape) : RequestRow(name)
{
    // The data must fit in the page cache. Otherwise the benchmark would measure the disk.
    private const long MaxBytes = 1500 * RowRun.Megabyte;

    private const int MaxFloorPartitions = 8;

    /// <summary>Whether Kafka syncs each record too, as the others always do.</summary>
    public bool IsDurable { get; init; }

    private bool IsCompressed => shape.Codec != CompressionCodec.None;

    private string RateUnit => shape.Records > 1 ? Units.Throughput : Units.RequestRate;

    // The floor neither decompresses nor decrypts, and syncs its files one by one.
    public override bool Supports(string system, int nodes) =>
        system != SystemNames.Floor || !(IsCompressed || NeedsTls || partitions > MaxFloorPartitions);

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        WarmUp(run);
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            var topic = CreateWrittenTopic(run.Cluster);
            var figures = MeasurePass(run, topic, run.Options.Duration);
            VerifyCompressedBatch(topic.Partitions[0]);
            run.Cluster.VerifyAndDeleteTopic(topic);
            yield return figures;
        }
    }

    public override RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions: 1, IsDurable, NeedsTls);
        using var producer = topic.ConnectProducers(shape with { Connections = 1, InFlight = 1 });
        return meter.CountRequests(producer.ExchangeOnce);
    }

    private void WarmUp(RowRun run)
    {
        var topic = CreateWrittenTopic(run.Cluster);
        run.WarmUpWith(duration =>
        {
            if (topic.ProducedBytes > MaxBytes)
            {
                run.Cluster.VerifyAndDeleteTopic(topic);
                topic = CreateWrittenTopic(run.Cluster);
            }

            return MeasurePass(run, topic, duration)[RateUnit];
        });
        run.Cluster.VerifyAndDeleteTopic(topic);
    }

    // The first records of a partition wait for its files, and for its followers' first fetch.
    private LoadTopic CreateWrittenTopic(MeasuredCluster cluster)
    {
        var topic = cluster.CreateTopic(partitions, IsDurable, NeedsTls);
        topic.Produce(shape, load => load.RunFor(TimeSpan.Zero));
        return topic;
    }

    private Dictionary<string, double> MeasurePass(RowRun run, LoadTopic topic, TimeSpan duration) =>
        run.MeasureLoad(RateUnit, () => topic.Produce(shape, load => load.RunFor(duration, MaxBytes)));

    // A broker that compressed the records again would be doing other work than the row says.
    private void VerifyCompressedBatch(LoadTarget partition)
    {
        if (!IsCompressed)
        {
            return;
        }

        var sent = RepeatedProduce.BuildBatch(shape.Records, shape.ValueBytes, shape.Codec);
        var stored = partition.ReadState().Records.Memory.Span;
        if (!stored.EndsWith(sent.AsSpan(RecordBatchHeader.Size)))
        {
            throw new BenchException($"{partition.Topic} has another batch than was sent.", BenchException.Failed);
        }
    }
}
