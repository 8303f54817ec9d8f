using System.Diagnostics;

namespace Milena.Bench.Compare;

/// <summary>
/// Runs the selected benchmarks (rows) for several repetitions (rounds). Each round measures every system, so that
/// changes in the machine's speed affect all systems equally.
/// </summary>
/// <param name="reportRow">
/// Called with a row's name and duration when all its rounds have succeeded. The first failure ends the comparison.
/// </param>
internal sealed class Comparison(
    CompareOptions options, Measurements measurements, Action<string, TimeSpan> reportRow, CancellationToken stop)
{
    // Each round waits until the files of its topic are deleted, so shorten the delay.
    private const string PromptDeletion = "log.segment.delete.delay.ms=200";

    public void MeasureRows()
    {
        var rows = options.Rows.OfType<ClusterRow>().ToLookup(row => row.Setup);
        MeasureOnSharedClusters([.. rows[ClusterSetup.Default]], [PromptDeletion]);
        MeasureOnSharedClusters([.. rows[ClusterSetup.Compacting]], [PromptDeletion, "log.cleaner.backoff.ms=100"]);
        foreach (var row in options.Rows.OfType<NewClusterRow>())
        {
            MeasureRow(row, () => MeasureOnNewClusters(row));
        }

        foreach (var row in options.Rows.OfType<StreamsRow>())
        {
            MeasureRow(row, () => RunStep(row.Name, () => row.MeasureAllRounds(options, measurements, stop)));
        }
    }

    private void MeasureRow(Row row, Action measure)
    {
        var start = Stopwatch.GetTimestamp();
        measure();
        var duration = Stopwatch.GetElapsedTime(start);
        RunStep($"The report of {row.Name}", () => reportRow(row.Name, duration));
    }

    private void MeasureOnSharedClusters(List<ClusterRow> rows, string[] settings)
    {
        var clusters = new Dictionary<string, MeasuredCluster>();
        try
        {
            foreach (var system in rows.SelectMany(row => options.FindSystems(row).Select(row.ChooseBroker)).Distinct())
            {
                var cluster = CreateCluster(system, settings);
                clusters.Add(system, cluster);
                if (rows.Exists(row => row.NeedsTls))
                {
                    cluster.AddTlsListeners();
                }

                RunStep($"The start of {system}", cluster.StartNodes);
            }

            foreach (var row in rows)
            {
                var runs = options.FindSystems(row)
                    .Select(system => new RowRun(system, clusters[row.ChooseBroker(system)], options, stop));
                MeasureRow(row, () => TakeTurns(row, [.. runs]));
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

    private void TakeTurns(ClusterRow row, List<RowRun> runs)
    {
        var rounds = runs.ToDictionary(run => run, run => row.MeasureRounds(run).GetEnumerator());

        // The turn after the last round checks and deletes what the row has kept between its rounds.
        for (var turn = 0; turn <= options.Rounds; turn++)
        {
            foreach (var run in runs)
            {
                RunStep($"The row {row.Name} on {run.SystemName}", () =>
                {
                    if (rounds[run].MoveNext())
                    {
                        run.Cluster.EnsureRunning();
                        AddSamples(row, run.SystemName, rounds[run].Current);
                    }
                });
            }
        }

        foreach (var run in runs.Where(run => run.SystemName != SystemNames.Floor))
        {
            measurements.AddWarmUp(row.Name, run.SystemName, run.WarmUp.Elapsed, run.WarmUp.Change);
        }
    }

    private void MeasureOnNewClusters(NewClusterRow row)
    {
        var rounds = row.IsRepeated ? options.Rounds : 1;
        for (var round = 0; round < rounds; round++)
        {
            foreach (var system in options.FindSystems(row))
            {
                RunStep($"The row {row.Name} on {system}", () =>
                {
                    using var cluster = CreateCluster(system, settings: []);
                    var figures = row.MeasureRound(cluster, options);
                    cluster.EnsureRunning();
                    AddSamples(row, system, figures);
                });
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

    private void AddSamples(Row row, string system, Dictionary<string, double> figures)
    {
        foreach (var (unit, value) in figures)
        {
            measurements.AddSample(row.Name, unit, system, value);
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
