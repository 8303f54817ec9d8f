using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>
/// Many consumers wait at the end of a few partitions. Latency counts from a record's timestamp until a consumer has
/// it.
/// </summary>
internal sealed class WaitingConsumersRow(string name) : ClusterRow(name)
{
    private const int Consumers = 2000;
    private const int Partitions = 8;
    private const int RecordsPerPartitionAndSecond = 5;
    private const int MaxFetchBytes = 64 << 10;

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(4);
    private static readonly ProduceShape Producers =
        new(Connections: Partitions, InFlight: 5, Records: 1, ValueBytes: 100);

    public override Dictionary<string, double> MeasureRound(
        MeasuredCluster cluster, CompareOptions options, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(Partitions);
        var deliveries = new LatencyHistogram(TimeProvider.System);
        var consumers = topic.AssignPartitions(options.ScaleCount(Consumers))
            .Select(target => new RepeatedFetch(target, MaxFetchBytes, deliveries))
            .ToList();
        var recordsPerPartition = (int)Math.Ceiling(RecordsPerPartitionAndSecond * options.Duration.TotalSeconds);

        double cpuSeconds;
        using var done = new CancellationTokenSource();
        using var fetches = new RawLoad(consumers, maxInFlight: 1, stop);
        var fetching = Task.Factory.StartNew(
            () => fetches.RunUntil(() => done.IsCancellationRequested), TaskCreationOptions.LongRunning);
        try
        {
            cluster.LeaveIdle(SettlingTime * options.Scale);
            var cpuBefore = cluster.CpuSeconds;
            topic.Produce(
                Producers,
                load => load.RunAtRate(Partitions * recordsPerPartition, Partitions * RecordsPerPartitionAndSecond));
            cpuSeconds = cluster.CpuSeconds - cpuBefore;
            cluster.WaitUntil(
                () => fetching.IsFaulted || consumers.TrueForAll(consumer => consumer.Offset == recordsPerPartition),
                "every consumer has every record");
        }
        finally
        {
            done.Cancel();
            fetching.GetAwaiter().GetResult();
        }

        cluster.VerifyAndDeleteTopic(topic);
        var latency = deliveries.Summary()!;
        return new() { [Units.P50] = latency.P50, [Units.P99] = latency.P99, [Units.Cpu] = cpuSeconds };
    }
}
