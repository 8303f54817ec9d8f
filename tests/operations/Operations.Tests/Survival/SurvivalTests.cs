using System.Globalization;
using Milena.Model;
using Milena.Operations.Tests.Survival.Events;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Operations.Tests.Survival;

/// <summary>Takes an application of every feature with state through every event, and checks its result.</summary>
/// <remarks>The variables <c>EVENTS</c>, <c>FEATURES</c> and <c>SEED</c> select a part of the nightly tests.</remarks>
public sealed class SurvivalTests(ITestOutputHelper output)
{
    private const int SampleSeed = 1;

    [Fact]
    public void Every_declared_feature_has_a_row() =>
        Assert.Empty(StatefulFeatures.All.Except(Matrix.Rows.Select(row => row.Feature)));

    [Fact]
    [Trait("Set", "Full")]
    public Task A_sample_of_the_matrix_holds_with_seed_1()
    {
        // These rows need no transactions, which a backup may split on a machine that outlasts its pause of commits.
        string[] ids = ["group", "share", "actors", "projection", "sum"];
        var rows = ids.Select(id => Matrix.Rows.Single(row => row.Id == id));
        return RunAsync([(Column.Restore, rows, SampleSeed)]);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public Task Every_feature_survives_every_event()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts up to two clusters for each event and seed.");
        return RunColumnsAsync(Column.All.Except([Column.Upgrade]), TestProfile.Seeds(usual: 1, nightly: 2));
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public Task Every_feature_survives_an_upgrade()
    {
        Skip.IfNot(TestProfile.IsNightly, "it builds an earlier release, which takes minutes; PROFILE=nightly does");
        const string Version = NodeEvents.EarlierRelease;
        Skip.If(ReleaseCache.FindOrBuild(Version) is null, $"this clone does not reach back to {Version}");
        return RunColumnsAsync([Column.Upgrade], seeds: [1]);
    }

    private static string[]? ReadList(string variable) => Environment.GetEnvironmentVariable(variable)?.Split(',');

    private Task RunColumnsAsync(IEnumerable<Column> columns, IEnumerable<int> seeds)
    {
        var rows = Matrix.Rows.Where(row => ReadList("FEATURES")?.Contains(row.Id) ?? true);
        return RunAsync(
            from seed in ReadList("SEED")?.Select(text => int.Parse(text, CultureInfo.InvariantCulture)) ?? seeds
            from column in columns
            where ReadList("EVENTS")?.Contains(column.Id) ?? true
            select (column, rows, seed));
    }

    private async Task RunAsync(IEnumerable<(Column Column, IEnumerable<Row> Rows, int Seed)> runs)
    {
        var failures = new List<string>();
        var logs = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, "survival-logs")).FullName;
        foreach (var run in runs)
        {
            await using var trial = new Trial(run.Column, run.Rows, run.Seed);
            await trial.RunAsync();
            foreach (var cell in trial.Cells)
            {
                var line = $"EVENTS={run.Column.Id} SEED={run.Seed} FEATURES={cell.Row.Id}: {cell.DescribeOutcome()}";
                output.WriteLine(line);
                trial.Log.Add(line);
                if (cell.Failure is not null)
                {
                    failures.Add(line);
                }
            }

            var log = Path.Combine(logs, $"{run.Column.Id}-{run.Seed}.log");
            await File.WriteAllLinesAsync(log, trial.Log);
        }

        Assert.True(failures.Count == 0, $"{string.Join("\n\n", failures)}\n\nThe nodes' logs are in {logs}.");
    }
}
