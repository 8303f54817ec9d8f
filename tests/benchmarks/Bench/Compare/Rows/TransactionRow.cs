using System.Diagnostics;
using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Many producers commit small transactions at full speed, each on a thread of its own.</summary>
/// <remarks>A whole transaction counts as one request.</remarks>
internal sealed class TransactionRow(string name) : RequestRow(name)
{
    private const int Producers = 64;
    private const int Partitions = 8;

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        var topic = run.Cluster.CreateTopic(Partitions);
        var admin = new ClusterAdmin(run.Cluster);
        var producers = topic.AssignPartitions(Producers)
            .Select((target, index) => admin.PrepareTransactions(target, $"{topic.Name}-{index}"))
            .ToList();
        run.WarmUpWith(duration => MeasurePass(duration)[Units.TransactionRate]);
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            yield return MeasurePass(run.Options.Duration);
        }

        producers.ForEach(producer => producer.Dispose());
        run.Cluster.WaitUntil(() => topic.Partitions.All(HasNoOpenTransaction), "all transactions are complete");
        run.Cluster.VerifyAndDeleteTopic(topic);

        Dictionary<string, double> MeasurePass(TimeSpan duration) => run.MeasureLoad(Units.TransactionRate, () =>
        {
            var result = CommitFor(producers, duration, run.Stop);
            topic.CountRecords(result.Requests * TransactionalProducer.OffsetsPerTransaction);
            return result;
        });
    }

    public override RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop)
    {
        var topic = cluster.CreateTopic(partitions: 1);
        using var producer = new ClusterAdmin(cluster).PrepareTransactions(topic.Partitions[0], topic.Name);
        return meter.CountRequests(producer.CommitTransaction);
    }

    private static bool HasNoOpenTransaction(LoadTarget partition)
    {
        var state = partition.ReadState();
        return state.LastStableOffset == state.HighWatermark;
    }

    private static RawLoadResult CommitFor(
        List<TransactionalProducer> producers, TimeSpan duration, CancellationToken stop)
    {
        var latencies = new LatencyHistogram(TimeProvider.System);
        var start = Stopwatch.GetTimestamp();
        var threads = producers.ConvertAll(
            producer => Task.Factory.StartNew(() => RunProducer(producer), TaskCreationOptions.LongRunning));
        Task.WhenAll(threads).GetAwaiter().GetResult();
        return new RawLoadResult(latencies.Count, Bytes: 0, Stopwatch.GetElapsedTime(start), latencies.Summary()!);

        void RunProducer(TransactionalProducer producer)
        {
            do
            {
                stop.ThrowIfCancellationRequested();
                var begun = Stopwatch.GetTimestamp();
                producer.CommitTransaction();
                var committed = Stopwatch.GetTimestamp();
                lock (latencies)
                {
                    latencies.Record(begun, committed);
                }
            }
            while (Stopwatch.GetElapsedTime(start) < duration);
        }
    }
}
