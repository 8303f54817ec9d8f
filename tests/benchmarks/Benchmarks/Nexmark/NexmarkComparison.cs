using System.Diagnostics;
using Milena.Client.Sql;
using Npgsql;

namespace Milena.Benchmarks.Nexmark;

/// <summary>
/// Runs Nexmark's queries on Flink and then on Milena, checks the results, and prints what each side has used.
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
        if (hasFlink && options.Only != "milena")
        {
            await RunFlinkAsync(options, input, outcomes);
        }

        if (options.Only != "flink")
        {
            await RunMilenaAsync(options, input, outcomes);
        }

        NexmarkReport.Print(outcomes, options.Events);
        return outcomes.TrueForAll(outcome => outcome.Failures.Count == 0) ? 0 : 1;
    }

    private static async Task RunFlinkAsync(NexmarkOptions options, NexmarkInput input, List<QueryOutcome> outcomes)
    {
        var folder = Directory.CreateTempSubdirectory("nexmark-");
        try
        {
            using var flink =
                await FlinkRunner.StartAsync(options.FlinkLibraries!, options.FlinkSettings, input, folder.FullName);
            await ForEachAsync(
                "Flink",
                outcomes,
                async outcome => (outcome.Flink, outcome.FlinkResult) = await flink.MeasureAsync(outcome.Query));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task RunMilenaAsync(NexmarkOptions options, NexmarkInput input, List<QueryOutcome> outcomes)
    {
        await using var milena = new MilenaRunner();
        await milena.StartAsync(input, options.MilenaSettings);
        await ForEachAsync(
            "Milena", outcomes, async outcome => outcome.Milena = await milena.MeasureAsync(outcome.Query));

        // The checks come last, because the node keeps copies of the tables that they read.
        await ForEachAsync(
            "Check",
            outcomes.Where(outcome => outcome.Milena is not null),
            outcome => CheckAsync(milena.SampleSite, outcome));
    }

    private static async Task CheckAsync(AuctionSite site, QueryOutcome outcome)
    {
        var result = await site.ReadAsync(outcome.Query, outcome.Query.Name);
        var expected = outcome.FlinkResult ?? await site.QueryOnceAsync(outcome.Query);
        var oracle = outcome.FlinkResult is null ? "the pull query" : "Flink";
        if (result == expected)
        {
            outcome.Check = $"{result.Rows} rows, equal to those of {oracle}";
        }
        else
        {
            outcome.Failures.Add($"Milena has {result}, and {oracle} has {expected}.");
        }
    }

    /// <summary>A query that fails is reported, and the others still run.</summary>
    private static async Task ForEachAsync(
        string phase, IEnumerable<QueryOutcome> outcomes, Func<QueryOutcome, Task> run)
    {
        foreach (var outcome in outcomes)
        {
            var began = Stopwatch.GetTimestamp();
            try
            {
                await run(outcome);
            }
            catch (Exception error)
                when (error is InvalidOperationException or NpgsqlException or SqlClientException or TimeoutException)
            {
                outcome.Failures.Add($"{phase}: {error.Message}");
            }

            await Console.Error.WriteLineAsync(
                $"{phase} {outcome.Query.Name}: {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s");
        }
    }
}
