using System.Diagnostics;
using System.Globalization;
using System.Text;
using Milena.Sql.Views;
using Milena.Support;

namespace Milena.Sql.Tests.Views;

/// <summary>
/// Compares random views with the equivalent pull queries, under updates, deletions, late records, multiple partitions
/// and killed tasks.
/// </summary>
[Trait("Set", "Full")]
public sealed class ViewOracleTests
{
    private const int QueriesPerSeed = 25;
    private const int InputRows = 70;
    private const string Separator = "end of result";

    /// <summary>Most queries get the layout of new views.</summary>
    private static readonly ViewLayout[] Layouts =
    [
        ViewLayout.SingleTask, ViewLayout.Parallel, ViewLayout.SingleTask, ViewLayout.Parallel,
        ViewLayout.SingleTask,
    ];

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 6, nightly: 200)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_view_in_the_PostgreSQL_dialect_matches_its_pull_query(int seed) => Compare(seed, isPostgres: true);

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_view_in_the_ksqlDB_dialect_matches_its_pull_query(int seed) => Compare(seed, isPostgres: false);

    [Theory]
    [InlineData("SELECT t::date - 1, count(*) FROM s GROUP BY 1")]
    [InlineData("SELECT id FROM u WHERE EXISTS (SELECT 1 FROM s JOIN r ON r.k = s.k AND r.k = u.k)")]
    [InlineData("SELECT s.v, r.v FROM s JOIN tumble(r, t, '1 day') ON s.k = r.k AND s.t BETWEEN r.t AND window_end")]
    [InlineData("SELECT generate_series(k, (SELECT max(k) FROM s)) FROM u")]
    [InlineData("SELECT id FROM u WHERE g <> 'today'")]
    [InlineData(
        "SELECT id, (SELECT count(*) FROM s WHERE s.k = u.k AND u.v > 5), (SELECT count(*) FROM s WHERE u.v > 5) FROM u")]
    public void Views_of_edge_case_queries_match_their_pull_queries(string sql)
    {
        CompareQuery(sql, ViewLayout.SingleTask);
        CompareQuery(sql, ViewLayout.Parallel);
    }

    [Theory]
    [InlineData("SELECT (SELECT sum(u.v)) FROM u")]
    [InlineData("SELECT g, (SELECT count(*) FILTER (WHERE u.v > 5)), (SELECT (SELECT max(k))) FROM u GROUP BY g")]
    [InlineData("SELECT g, (SELECT count(*) FROM s WHERE s.k = max(u.k)) FROM u GROUP BY g")]
    [InlineData("SELECT (SELECT sum(s.v) FROM s WHERE s.k = min(u.k)), count(*) FROM u")]
    [InlineData("SELECT g FROM u GROUP BY g HAVING EXISTS (SELECT 1 FROM r WHERE r.k = max(u.k) AND r.v > min(u.v))")]
    [InlineData("SELECT g FROM s GROUP BY g HAVING g NOT IN (SELECT u.g FROM u WHERE u.k = count(s.v))")]
    [InlineData("SELECT id, (SELECT (SELECT sum(s.v)) FROM s WHERE s.k = u.k) FROM u")]
    [InlineData("SELECT k, (SELECT sum(n + max(s.v)) FROM (VALUES (1), (2)) x (n)) FROM s GROUP BY k")]
    [InlineData("SELECT g FROM u GROUP BY g ORDER BY (SELECT sum(u.v)), g LIMIT 2")]
    public void Views_with_aggregates_of_outer_columns_match_their_pull_queries(string sql)
    {
        CompareQuery(sql, ViewLayout.SingleTask);
        CompareQuery(sql, ViewLayout.Parallel);
    }

    [SkippableFact]
    public void Views_have_the_results_of_PostgreSQL()
    {
        Skip.IfNot(PostgreSqlServer.IsInstalled, "PostgreSQL is not installed.");
        using var server = new PostgreSqlServer();
        foreach (var seed in TestProfile.Seeds(usual: 4, nightly: 200).Select(seed => 1000 + seed))
        {
            var (inputs, results) = Compare(seed, isPostgres: true);
            var script = CreateLoadScript(inputs)
                + string.Concat(results.Select(result => $"{result.Sql};\nSELECT '{Separator}';\n"));
            var psql = ExternalProgram.Run(
                new ProcessStartInfo(
                    "psql",
                    [
                        "-XqAt",
                        "-P",
                        "null=null",
                        "-v",
                        "ON_ERROR_STOP=1",
                        $"postgres://postgres@127.0.0.1:{server.Port}",
                    ]),
                Encoding.UTF8.GetBytes(script));
            Assert.True(psql.ExitCode == 0, psql.Error);
            foreach (var ((sql, rows), text) in results.Zip(psql.Output.Split($"{Separator}\n")))
            {
                AssertEqual(
                    [.. text.Split('\n').SkipLast(1).Order(StringComparer.Ordinal)],
                    rows,
                    $"Seed {seed}, beside PostgreSQL: {sql}");
            }
        }
    }

    private static void CompareQuery(string sql, ViewLayout layout)
    {
        var grace = TimeSpan.FromMilliseconds(RandomViews.MaxLateMs);
        using var view = new SimulatedView(sql, [2, 1, 2], grace, new Random(1), layout: layout);
        foreach (var rows in new RandomViews(new Random(3)).GenerateInputs(50).Chunk(6))
        {
            Array.ForEach(rows, view.Write);
            view.Tasks.RunRandomSteps(10);
            AssertEqual(view.RunPullQuery(), view.ProcessAndGetRows(), $"{layout}: {sql}");
        }
    }

    private static (List<InputRow> Inputs, List<(string Sql, List<string> Rows)> Results) Compare(
        int seed, bool isPostgres)
    {
        var random = new Random(seed);
        var views = new RandomViews(random);
        var inputs = views.GenerateInputs(InputRows);
        var results = new List<(string, List<string>)>();
        foreach (var sql in Enumerable.Range(0, QueriesPerSeed)
            .Select(_ => isPostgres ? views.GeneratePostgresQuery() : views.GenerateKsqlQuery())
            .ToList())
        {
            int[] partitions = random.Next(3) == 0
                ? [1, 1, 1]
                : [random.Next(1, 4), random.Next(1, 4), random.Next(1, 4)];
            TimeSpan? grace = random.Next(2) == 0 ? TimeSpan.FromMilliseconds(RandomViews.MaxLateMs) : null;
            var layout = Layouts[(seed + results.Count) % Layouts.Length];
            var description = $"Seed {seed}, {layout}, partitions {string.Join(' ', partitions)}, grace {grace}: {sql}";
            try
            {
                using var view = new SimulatedView(sql, partitions, grace, random, isPostgres, layout);
                foreach (var (index, row) in inputs.Index())
                {
                    view.Write(row);
                    view.Tasks.RunRandomSteps(random.Next(4));
                    if (index == InputRows / 2)
                    {
                        AssertEqual(view.RunPullQuery(), view.ProcessAndGetRows(), description);
                    }
                }

                results.Add((sql, view.ProcessAndGetRows()));
                AssertEqual(view.RunPullQuery(), results[^1].Item2, description);
            }
            catch (Exception e) when (e is not Xunit.Sdk.XunitException)
            {
                throw new InvalidOperationException(description, e);
            }
        }

        return (inputs, results);
    }

    private static void AssertEqual(List<string> expected, List<string> actual, string description)
    {
        static string FormatSurplus(List<string> rows, List<string> others) => string.Join(
            "\n",
            rows.Distinct().Where(row => rows.Count(row.Equals) > others.Count(row.Equals)).Take(5)
                .Select(row => row.Replace("xxxxxxxxxx", "").Replace("yyyyyyyyyy", "")));
        if (!expected.SequenceEqual(actual))
        {
            Assert.Fail(
                $"{description}\nThe view lacks:\n{FormatSurplus(expected, actual)}\nIt has too many of:\n{FormatSurplus(actual, expected)}");
        }
    }

    private static string CreateLoadScript(List<InputRow> inputs)
    {
        var script = new StringBuilder("SET jit = off;\n");
        foreach (var source in new[] { "s", "r", "u" })
        {
            script.Append(
                CultureInfo.InvariantCulture,
                $"CREATE TEMPORARY TABLE {source} (k int, g text, v bigint, t timestamp);\n");
            var rows = inputs.Where(row => row.Source == source);
            foreach (var row in source == "u"
                ? rows.GroupBy(row => row.Id).Select(same => same.Last()).Where(row => !row.IsDeletion)
                : rows)
            {
                script.Append(
                    CultureInfo.InvariantCulture,
                    $"INSERT INTO {source} SELECT \"K\", \"G\", \"V\", timestamp 'epoch' + \"T\" * interval '1 ms' "
                        + $"FROM json_to_record('{row.Json}') AS x (\"K\" int, \"G\" text, \"V\" bigint, \"T\" bigint);\n");
            }
        }

        return script.ToString();
    }
}
