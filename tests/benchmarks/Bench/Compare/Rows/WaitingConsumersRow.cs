using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Many consumers wait at the end of a few partitions.</summary>
internal sealed class WaitingConsumersRow(string name) : RequestRow(name)
{
    private const int Consumers = 2000;
    private const int CountedConsumers = 20;
    private const int Partitions = 8;
    private const int RecordsPerPartitionAndSecond = 5;

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(4);

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        // The CPU time has to settle, because the p99 of a short pass is that of a single record.
        UseNewConsumers(run, consumers => run.WarmUpWith(duration => MeasurePass(run, consumers, duration)[Units.Cpu]));
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            Dictionary<string, double> figures = [];
            UseNewConsumers(run, consumers =>
            {
                run.Cluster.LeaveIdle(SettlingTime * run.Options.Scale);
                figures = MeasurePass(run, consumers, run.Options.Duration);
            });
            yield return figures;
        }
    }

    /// <returns>The counts for one fetch, with its share of the produce request that ends its wait.</returns>
    public override RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions: 1);
        var deliveries = new LatencyHistogram(TimeProvider.System);
        var fetches = topic.AssignPartitions(CountedConsumers)
            .Select(target => TailConsumers.CreateFetch(target, deliveries));
        using var consumers = new RawLoad(fetches, maxInFlight: 1, stop);
        using var producer = topic.ConnectProducers(TailConsumers.Producer);
        return meter.CountRequests(DeliverRecord, requestsPerCall: CountedConsumers);

        void DeliverRecord()
        {
            consumers.SendRequests();
            producer.ExchangeOnce();
            consumers.AwaitResponses();
        }
    }

    // Waiting consumers keep a broker busy, so they do not stay for the other systems' turns.
    private static void UseNewConsumers(RowRun run, Action<TailConsumers> use)
    {
        var topic = run.Cluster.CreateTopic(Partitions);
        using (var consumers = new TailConsumers(topic, run.Options.ScaleCount(Consumers), run.Stop))
        {
            use(consumers);
        }

        run.Cluster.VerifyAndDeleteTopic(topic);
    }

    private static Dictionary<string, double> MeasurePass(RowRun run, TailConsumers consumers, TimeSpan duration)
    {
        var cpuBefore = run.Cluster.CpuSeconds;
        var latency = consumers.DeliverRecords(RecordsPerPartitionAndSecond, duration);
        var cpuSeconds = run.Cluster.CpuSeconds - cpuBefore;
        return new() { [Units.P50] = latency.P50, [Units.P99] = latency.P99, [Units.Cpu] = cpuSeconds };
    }
}
