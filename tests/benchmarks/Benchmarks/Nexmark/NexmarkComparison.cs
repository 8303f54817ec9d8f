using System.Diagnostics;
using Milena.Client.Sql;
using Npgsql;

namespace Milena.Benchmarks.Nexmark;

/// <summary>
/// Runs Nexmark's queries on Milena and then on Flink, checks the results, and prints what each side has used.
/// </summary>
internal static class NexmarkComparison
{
    public const string Name = "nexmark";

    /// <summary>The event rate in event time. Both engines read a pre-generated input at full speed.</summary>
    private const int EventsPerSecond = 10_000;

    /// <returns>The exit code: 1 if a query has failed or a result is wrong, 2 for wrong arguments.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        if (NexmarkOptions.TryParse(arguments) is not { } options)
        {
            await Console.Error.WriteLineAsync(NexmarkOptions.Help);
            return 2;
        }

        var hasFlink = Directory.Exists(options.FlinkLibraries)
            && Directory.EnumerateFiles(options.FlinkLibraries, "flink-dist*.jar").Any();
        if (!hasFlink && options.Only != "milena")
        {
            await Console.Error.WriteLineAsync(
                "Flink is skipped: neither --flink nor FLINK_LIBS names a folder with flink-dist*.jar.");
            if (options.Only == "flink")
            {
                return 2;
            }
        }

        var input = new NexmarkInput(
            new EventGenerator(options.SampleEvents, EventsPerSecond),
            new EventGenerator(options.Events, EventsPerSecond));
        var outcomes = options.Queries.Select(query => new QueryOutcome(query)).ToList();
        var runsFlink = hasFlink && options.Only != "milena";
        if (options.Only != "flink")
        {
            await RunMilenaAsync(options, input, outcomes, runsFlink);
        }

        if (runsFlink)
        {
            await RunFlinkAsync(options, input, outcomes);
        }

        outcomes.ForEach(outcome => outcome.CompareResults());
        NexmarkReport.Print(outcomes, options.Events);
        return outcomes.TrueForAll(outcome => outcome.Failures.Count == 0) ? 0 : 1;
    }

    private static async Task RunMilenaAsync(
        NexmarkOptions options, NexmarkInput input, List<QueryOutcome> outcomes, bool runsFlink)
    {
        await using var milena = new MilenaRunner();
        await milena.StartAsync(input, options.MilenaSettings);
        await ForEachAsync("Milena", outcomes, async outcome =>
        {
            outcome.Milena = await milena.MeasureAsync(outcome.Query);
            return outcome.Milena;
        });

        // The results are read last, because the node keeps copies of the tables that are read.
        await ForEachAsync("Reading", outcomes.Where(outcome => outcome.Milena is not null), async outcome =>
        {
            var query = outcome.Query;
            outcome.MilenaResult = await milena.SampleSite.ReadAsync(query, query.Name);
            if (!runsFlink || query.FlinkOutput != FlinkOutput.Comparable)
            {
                outcome.PullResult = await milena.SampleSite.QueryOnceAsync(query);
            }

            return outcome.MilenaResult;
        });
    }

    private static async Task RunFlinkAsync(NexmarkOptions options, NexmarkInput input, List<QueryOutcome> outcomes)
    {
        var folder = Directory.CreateTempSubdirectory("nexmark-");
        try
        {
            using var flink =
                await FlinkRunner.StartAsync(options.FlinkLibraries!, options.FlinkSettings, input, folder.FullName);
            await ForEachAsync("Flink", outcomes, async outcome =>
            {
                var (usage, result) = await flink.MeasureAsync(outcome.Query);
                outcome.Flink = usage;
                outcome.FlinkResult = result;
                return usage;
            });
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Prints what each query yields. One that fails is reported, and the others still run.</summary>
    private static async Task ForEachAsync<T>(
        string phase, IEnumerable<QueryOutcome> outcomes, Func<QueryOutcome, Task<T>> run)
    {
        foreach (var outcome in outcomes)
        {
            var began = Stopwatch.GetTimestamp();
            string progress;
            try
            {
                progress = $"{await run(outcome)}";
            }
            catch (Exception error)
                when (error is InvalidOperationException or NpgsqlException or SqlClientException or TimeoutException)
            {
                outcome.Failures.Add($"{phase}: {error.Message}");
                progress = error.Message;
            }

            await Console.Error.WriteLineAsync(
                $"{phase} {outcome.Query.Name}: {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s; {progress}");
        }
    }
}
