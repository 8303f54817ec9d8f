using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>
/// Fetches 1 MiB at a time from the page cache, of batches that the broker has neither appended nor read since its
/// start. Each round reads another topic, once.
/// </summary>
internal sealed class FirstFetchRow(string name) : RequestRow(name)
{
    private const int Partitions = 8;
    private const int MaxBytes = 1 << 20;
    private const long TopicBytes = 1000 * RowRun.Megabyte;

    // The floor holds one topic at a time. Replicas take no part in a read.
    public override bool Supports(string system, int nodes) => system != SystemNames.Floor && nodes == 1;

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        var warmUpTopic = CreateFullTopic(run);
        var topics = Enumerable.Range(0, run.Options.Rounds).Select(_ => CreateFullTopic(run)).ToList();
        run.Cluster.SyncDisk();
        run.Cluster.ForgetVerifiedBatches([warmUpTopic, .. topics]);

        // Only the first lap runs the code of a first read. That is why this topic is as large as the others.
        run.WarmUpWith(duration =>
            run.MeasureLoad(Units.Throughput, () => warmUpTopic.Fetch(MaxBytes, duration))[Units.Throughput]);
        run.Cluster.VerifyAndDeleteTopic(warmUpTopic);
        foreach (var topic in topics)
        {
            PageCache.LoadFiles(run.Cluster.ListSegments(topic));
            var figures = run.MeasureLoad(Units.Throughput, () => topic.FetchOnce(MaxBytes));
            run.Cluster.VerifyAndDeleteTopic(topic);
            yield return figures;
        }
    }

    public override RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions: 1);
        FetchRow.FillTopic(topic, (RequestMeter.Requests + 1L) * MaxBytes);
        cluster.ForgetVerifiedBatches([topic]);
        using var consumer = topic.ConnectConsumers(MaxBytes);
        return meter.CountRequests(consumer.ExchangeOnce);
    }

    private static LoadTopic CreateFullTopic(RowRun run)
    {
        var topic = run.Cluster.CreateTopic(Partitions);
        FetchRow.FillTopic(topic, run.Options.ScaleCount(TopicBytes));
        return topic;
    }
}
