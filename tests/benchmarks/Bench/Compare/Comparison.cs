using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>
/// Runs the selected benchmarks (rows) for several repetitions (rounds). Each round measures every system, so that
/// changes in the machine's speed affect all systems equally.
/// </summary>
/// <param name="reportRow">
/// Called with a row's name when all its rounds have succeeded. The first failure ends the comparison.
/// </param>
internal sealed class Comparison(
    CompareOptions options, Measurements measurements, Action<string> reportRow, CancellationToken stop)
{
    private const long MaxBytesPerWarmUpCycle = 100_000_000;

    // Each round waits until its files are deleted, so shorten the delay. The compaction benchmark keeps the default
    // delay, because it deletes segments during the measurement.
    private const string PromptDeletion = "log.segment.delete.delay.ms=1000";

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan MaxWarmUpCycle = TimeSpan.FromSeconds(5);
    private static readonly ProduceShape WarmUpShape = new(Connections: 32, InFlight: 5, Records: 2, ValueBytes: 100);

    public void MeasureRows()
    {
        var rows = options.Rows.OfType<ClusterRow>().ToLookup(row => row.Setup);
        MeasureOnSharedClusters(rows[ClusterSetup.Warm], [PromptDeletion], options.WarmUp);
        foreach (var row in rows[ClusterSetup.Dedicated])
        {
            MeasureOnSharedClusters([row], [PromptDeletion], options.WarmUp);
        }

        MeasureOnSharedClusters(rows[ClusterSetup.Compacting], ["log.cleaner.backoff.ms=100"], warmUp: TimeSpan.Zero);
        foreach (var row in rows[ClusterSetup.Fresh])
        {
            TakeTurns(row, system =>
            {
                using var cluster = CreateCluster(system, settings: []);
                MeasureRound(row, cluster);
            });
        }

        foreach (var row in options.Rows.OfType<StreamsRow>())
        {
            RunStep(row.Name, () => row.MeasureAllRounds(options, measurements, stop));
            reportRow(row.Name);
        }
    }

    // Both .NET and Java need time for JIT compilation. Java needs about half a minute on two cores.
    private static void WarmUpCluster(MeasuredCluster cluster, TimeSpan duration)
    {
        var topic = cluster.CreateTopic(partitions: 8);
        var cycles = (int)Math.Ceiling(duration / MaxWarmUpCycle);
        for (var cycle = 0; cycle < cycles; cycle++)
        {
            topic.Produce(WarmUpShape, load => load.RunFor(0.8 * duration / cycles, MaxBytesPerWarmUpCycle));
            topic.Fetch(maxBytes: 32 << 10, 0.2 * duration / cycles);
        }

        cluster.VerifyAndDeleteTopic(topic);
    }

    private void MeasureOnSharedClusters(IEnumerable<ClusterRow> rows, string[] settings, TimeSpan warmUp)
    {
        var clusters = new Dictionary<string, MeasuredCluster>();
        try
        {
            foreach (var system in rows.SelectMany(options.FindSystems).Distinct())
            {
                Console.Error.WriteLine($"Starting {system}, with {warmUp.TotalSeconds} s of warm-up");
                var cluster = CreateCluster(system, settings);
                clusters.Add(system, cluster);
                RunStep($"The start of {system}", () =>
                {
                    cluster.StartNodes();
                    cluster.LeaveIdle(SettlingTime * options.Scale);
                    WarmUpCluster(cluster, warmUp);
                });
            }

            foreach (var row in rows)
            {
                TakeTurns(row, system => MeasureRound(row, clusters[system]));
            }
        }
        finally
        {
            foreach (var cluster in clusters.Values)
            {
                cluster.Dispose();
            }
        }
    }

    private MeasuredCluster CreateCluster(string system, string[] settings) => system switch
    {
        SystemNames.Floor => new FloorCluster(stop),
        SystemNames.Kafka => new KafkaCluster(options.KafkaLibraries, options.Nodes, settings, stop),
        SystemNames.Baseline => new MilenaCluster(system, options.BaselineProgram!, options.Nodes, settings, stop),
        _ => new MilenaCluster(system, options.MilenaProgram, options.Nodes, settings, stop),
    };

    private void TakeTurns(ClusterRow row, Action<string> measureSystem)
    {
        var rounds = row.IsRepeatable ? options.Rounds : 1;
        for (var round = 1; round <= rounds; round++)
        {
            foreach (var system in options.FindSystems(row))
            {
                RunStep($"Round {round} of {row.Name} on {system}", () => measureSystem(system));
            }
        }

        reportRow(row.Name);
    }

    private void MeasureRound(ClusterRow row, MeasuredCluster cluster)
    {
        var figures = row.MeasureRound(cluster, options, stop);
        cluster.EnsureRunning();
        foreach (var (unit, value) in figures)
        {
            measurements.AddSample(row.Name, unit, cluster.SystemName, value);
        }
    }

    // Every exception is caught, because an unhandled one would end this process without killing the nodes.
    private void RunStep(string description, Action step)
    {
        try
        {
            step();
        }
        catch (Exception error)
        {
            // Ctrl+C reaches the nodes too, and may first show as a closed connection.
            stop.ThrowIfCancellationRequested();
            throw new BenchException($"{description} failed: {Broker.OneLine(error.Message)}", BenchException.Failed);
        }
    }
}
