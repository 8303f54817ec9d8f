using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>
/// One consumer reads a topic from the disk at full speed. The latencies are those of other consumers, which wait at
/// the end of another topic.
/// </summary>
internal sealed class LaggingConsumerRow(string name) : ClusterRow(name)
{
    private const long BacklogBytes = 300 * RowRun.Megabyte;
    private const int MaxFetchBytes = 1 << 20;
    private const int TailPartitions = 8;
    private const int RecordsPerPartitionAndSecond = 125;

    public override bool Supports(string system, int nodes) => system != SystemNames.Floor && nodes == 1;

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        var backlog = run.Cluster.CreateTopic(partitions: 1);
        FetchRow.FillTopic(backlog, run.Options.ScaleCount(BacklogBytes));

        // The kernel evicts only pages that are written.
        run.Cluster.SyncDisk();
        var tail = run.Cluster.CreateTopic(TailPartitions);

        // The consumers stay for the other systems' turns, at 16 empty fetches a second.
        using (var consumers = new TailConsumers(tail, TailPartitions, run.Stop))
        {
            // The p50 has to settle, because a short pass has too few records for a p99.
            run.WarmUpWith(duration => MeasurePass(run, backlog, consumers, duration)[Units.P50]);
            for (var round = 0; round < run.Options.Rounds; round++)
            {
                yield return MeasurePass(run, backlog, consumers, run.Options.Duration);
            }
        }

        run.Cluster.VerifyAndDeleteTopic(tail);
        run.Cluster.VerifyAndDeleteTopic(backlog);
    }

    private static Dictionary<string, double> MeasurePass(
        RowRun run, LoadTopic backlog, TailConsumers consumers, TimeSpan duration)
    {
        var delivery = Task.Factory.StartNew(
            () => consumers.DeliverRecords(RecordsPerPartitionAndSecond, duration), TaskCreationOptions.LongRunning);
        var laps = new List<RawLoadResult>();
        do
        {
            laps.Add(FetchFromDisk(run.Cluster, backlog));
        }
        while (!delivery.IsCompleted);

        var latency = delivery.GetAwaiter().GetResult();
        var megabytes = (double)laps.Sum(lap => lap.Bytes) / RowRun.Megabyte;
        return new()
        {
            [Units.P50] = latency.P50,
            [Units.P99] = latency.P99,
            [Units.Throughput] = megabytes / laps.Sum(lap => lap.Elapsed.TotalSeconds),
        };
    }

    private static RawLoadResult FetchFromDisk(MeasuredCluster cluster, LoadTopic backlog)
    {
        PageCache.EvictFiles(cluster.ListSegments(backlog));
        var diskBytesBefore = cluster.DiskBytesRead;
        var lap = backlog.FetchOnce(MaxFetchBytes);
        var diskBytes = cluster.DiskBytesRead - diskBytesBefore;
        if (diskBytes < lap.Bytes / 2)
        {
            throw new BenchException(
                $"Only {diskBytes} of {lap.Bytes} fetched bytes came from a disk. Is TMPDIR in memory?",
                BenchException.Failed);
        }

        return lap;
    }
}
