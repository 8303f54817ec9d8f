using Confluent.Kafka;
using Milena.Client;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>
/// Runs the load of <c>bench clients</c> on a broker of Milena. Its systems are libraries: <c>kafka</c> is
/// Confluent.Kafka, and <c>milena</c> is Milena.Client. The CPU time is that of this process.
/// </summary>
/// <param name="usesAkka">Whether Milena.Client uses Akka remoting. Confluent.Kafka always uses TCP.</param>
internal sealed class ClientRow(string name, bool usesAkka) : ClusterRow(name)
{
    private const int Records = 500_000;

    private static readonly Workload Workload = new(RecordBytes: 1024, Partitions: 1, CompressionType.None);

    public bool UsesAkka => usesAkka;

    // Milena.Client is compiled into this program, so the baseline build's version cannot be measured.
    public override bool Supports(string system, int nodes) =>
        nodes == 1 && system is SystemNames.Kafka or SystemNames.Milena;

    public override string ChooseBroker(string system) => SystemNames.Milena;

    public override IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run)
    {
        var records = run.Options.ScaleCount(Records);

        // Producing and consuming have to settle together, so the figure is the CPU time of both.
        run.WarmUpWith(
            duration => RunPass(run, (long)Math.Ceiling(records * (duration / run.Options.Duration)))
                .Sum(client => client.Cpu.TotalSeconds));
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            var runs = RunPass(run, records);
            yield return new()
            {
                [Units.ProducedPerCpuSecond] = runs[0].RecordsPerCpuSecond,
                [Units.ConsumedPerCpuSecond] = runs[1].RecordsPerCpuSecond,
            };
        }
    }

    /// <returns>The producer's run, and the consumer's.</returns>
    private ClientRun[] RunPass(RowRun run, long records)
    {
        var cluster = (MilenaCluster)run.Cluster;
        var topic = cluster.CreateTopic(Workload.Partitions);
        var options = new BenchOptions(Command.Clients, cluster.Bootstrap)
        {
            Records = records,
            Timeout = Wait.Timeout,
        };
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(run.Stop);
        timeout.CancelAfter(Wait.Timeout);
        var load = new ClientLoad(options, Workload, topic.Name, timeout.Token);
        var address = usesAkka ? cluster.AkkaAddress : cluster.Bootstrap;
        var running = run.SystemName == SystemNames.Kafka
            ? load.RunConfluentAsync()
            : load.RunMilenaAsync(Name, client => MilenaClient.Connect(address, client));
        var runs = running.GetAwaiter().GetResult();
        topic.CountRecords(load.TopicRecords);
        cluster.VerifyAndDeleteTopic(topic);
        return runs;
    }
}
