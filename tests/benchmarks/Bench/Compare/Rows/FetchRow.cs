using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Reads the same batches of 16 KB again and again, from the page cache.</summary>
internal sealed class FetchRow(string name, int maxBytes) : RequestRow(name)
{
    private const int Partitions = 8;
    private const long TopicBytes = 300 * RowRun.Megabyte;

    public override bool Supports(string system, int nodes) => system != SystemNames.Floor || !NeedsTls;

    /// <summary>Writes batches of 16 KB to all partitions, until the topic has at least so many bytes.</summary>
    public static void FillTopic(LoadTopic topic, long bytes) => topic.Produce(
        new ProduceShape(Connections: topic.Partitions.Count, InFlight: 2, Records: 16, ValueBytes: 1000),
        load => load.RunFor(TimeSpan.MaxValue, bytes));

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        var topic = run.Cluster.CreateTopic(Partitions, usesTls: NeedsTls);
        FillTopic(topic, run.Options.ScaleCount(TopicBytes));
        run.Cluster.SyncDisk();
        run.WarmUpWith(duration => MeasurePass(duration)[Units.Throughput]);
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            yield return MeasurePass(run.Options.Duration);
        }

        run.Cluster.VerifyAndDeleteTopic(topic);

        Dictionary<string, double> MeasurePass(TimeSpan duration) =>
            run.MeasureLoad(Units.Throughput, () => topic.Fetch(maxBytes, duration));
    }

    public override RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions: 1, usesTls: NeedsTls);
        FillTopic(topic, 2L * maxBytes);

        // Always the same batches: a shorter response at the partition's end would give the lowest counts.
        var fetch = new RepeatedFetch(topic.Partitions[0], maxBytes) { RestartOffset = 1 };
        using var consumer = new RawLoad([fetch], maxInFlight: 1, stop);
        return meter.CountRequests(consumer.ExchangeOnce);
    }
}
