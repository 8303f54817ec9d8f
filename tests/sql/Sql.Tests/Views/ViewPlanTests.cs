using System.Security.Cryptography;
using Milena.Sql.Views;

namespace Milena.Sql.Tests.Views;

[Trait("Set", "Full")]
public sealed class ViewPlanTests
{
    private const long StartMs = 1_700_000_000_000;
    private const string Counts =
        "SELECT k, window_start, count(*) AS n FROM tumble(s, t, interval '5 seconds') GROUP BY 1, 2";

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    public static TheoryData<string> Windowed =>
    [
        Counts,
        "SELECT window_end, count(DISTINCT v) FROM hop(s, t, '2 seconds', '6 seconds') GROUP BY 1",
        $"WITH c AS ({Counts}) SELECT c.* FROM c JOIN (SELECT window_start, max(n) AS n FROM c GROUP BY 1) m USING (window_start, n)",
        $"SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY window_start ORDER BY n DESC, k) AS place FROM ({Counts}) c) x WHERE place <= 2",
        "SELECT s.t, s.v, r.v FROM s LEFT JOIN r ON s.k = r.k AND s.t BETWEEN r.t AND r.t + interval '3 seconds'",
        "SELECT date_trunc('second', t), count(*) FROM (SELECT t FROM s UNION ALL SELECT t FROM r) x GROUP BY 1",
    ];

    [Theory]
    [MemberData(nameof(Windowed))]
    public void With_a_grace_period_the_state_of_past_windows_is_deleted(string sql)
    {
        AssertPastWindowsAreDeleted(sql, ViewLayout.Parallel);
        AssertPastWindowsAreDeleted(sql, ViewLayout.SingleTask);
    }

    [Fact]
    public void Windows_close_on_time_after_a_restart_with_more_state_than_the_start_reads()
    {
        Assert.Equal(CountRemainingEntries(firstGroups: 1), CountRemainingEntries(firstGroups: 100_010));

        static long CountRemainingEntries(int firstGroups)
        {
            const string Query = "SELECT date_trunc('second', t), k, count(*) FROM s GROUP BY 1, 2";
            using var view = new SimulatedView(Query, [1, 1, 1], TimeSpan.FromMinutes(1), new Random(1));
            for (var group = 0; group < firstGroups; group++)
            {
                view.Write(new InputRow("s", Id: 0, K: group, G: null, V: null, TimeMs: 0));
            }

            ProcessRowAt(10_000);
            view.Tasks.RestartAll();
            ProcessRowAt(65_000);
            ProcessRowAt(75_000);
            return view.Tasks.StateEntries;

            void ProcessRowAt(long timeMs)
            {
                view.Write(new InputRow("s", Id: 0, K: 0, G: null, V: null, timeMs));
                view.Tasks.RunUntilIdle();
            }
        }
    }

    private static void AssertPastWindowsAreDeleted(string sql, ViewLayout layout)
    {
        using var view = new SimulatedView(sql, [2, 3, 1], Grace, new Random(1), layout: layout);
        Assert.Empty(view.Plan.Warnings);
        WriteSeconds(view, 0, 30);
        view.ProcessAndGetRows();
        var entries = view.Tasks.StateEntries;
        WriteSeconds(view, 30, 120);
        Assert.Equal(view.RunPullQuery(), view.ProcessAndGetRows());

        Assert.InRange(view.Tasks.StateEntries, 1, entries + 10);
    }

    [Theory]
    [MemberData(nameof(Windowed))]
    public void Without_a_grace_period_the_plan_warns_of_its_state(string sql)
    {
        using var view = new SimulatedView(sql, [1, 1, 1], null, new Random(1));
        Assert.Contains(view.Plan.Warnings, warning => warning.Contains("grace_period", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("lag(v) OVER (PARTITION BY k ORDER BY t, v)")]
    [InlineData("sum(v) OVER (PARTITION BY k ORDER BY t)")]
    [InlineData("max(v) OVER (ORDER BY t RANGE interval '3 seconds' PRECEDING)")]
    public void A_window_function_by_event_time_keeps_only_recent_rows(string function)
    {
        var sql = $"SELECT max(x), count(*) FROM (SELECT {function} + length(g) AS x FROM s) y";
        using var view = new SimulatedView(sql, [1, 1, 1], Grace, new Random(1));
        WriteSeconds(view, 0, 100, new string('x', 1000));
        Assert.Equal(view.RunPullQuery(), view.ProcessAndGetRows());
        using var unbounded = new SimulatedView(sql, [1, 1, 1], null, new Random(1));
        WriteSeconds(unbounded, 0, 100, new string('x', 1000));
        unbounded.ProcessAndGetRows();
        Assert.True(
            view.Tasks.StateEntries < unbounded.Tasks.StateEntries / 2,
            $"{view.Tasks.StateEntries} of {unbounded.Tasks.StateEntries}");
    }

    [Theory]
    [InlineData("v", 1)]
    [InlineData("t", 0)]
    public void A_growing_result_without_a_key_warns_unless_it_includes_event_time(string column, int warnings)
    {
        using var view =
            new SimulatedView($"SELECT {column}, lag(v) OVER (ORDER BY t) FROM s", [1, 1, 1], Grace, new Random(1));
        Assert.Equal(warnings, view.Plan.Warnings.Count);
    }

    [Fact]
    public void A_record_beyond_the_grace_period_is_dropped_and_counted()
    {
        using var view = new SimulatedView(Counts, [1, 1, 1], Grace, new Random(1));
        view.Write(new InputRow("s", 0, 1, "a", 1, StartMs));
        view.Write(new InputRow("s", 0, 1, "a", 1, StartMs + 20_000));
        var rows = view.ProcessAndGetRows();
        view.Write(new InputRow("s", 0, 1, "a", 1, StartMs + 1));
        Assert.Equal(rows, view.ProcessAndGetRows());
        Assert.Equal(1, view.Tasks.Dropped);
    }

    [Theory]
    [InlineData("SELECT k, count(*), max(v) FROM s GROUP BY k")]
    [InlineData(
        "SELECT * FROM (SELECT k, v, row_number() OVER (PARTITION BY k ORDER BY v DESC) AS n FROM s) x WHERE n <= 3")]
    [InlineData("SELECT a.g, count(DISTINCT b.v) FROM u a JOIN u b USING (k) GROUP BY 1")]
    [InlineData("SELECT k + 1 FROM s WHERE v > 0")]
    public void State_bounded_by_key_count_or_table_size_causes_no_warning(string sql)
    {
        using var view = new SimulatedView(sql, [1, 1, 1], null, new Random(1));
        Assert.Empty(view.Plan.Warnings);
    }

    [Theory]
    [InlineData("SELECT k FROM s WHERE t > now() - interval '1 hour'", "now()")]
    [InlineData("SELECT k, random() FROM s", "random()")]
    [InlineData("SELECT k FROM s WHERE g = current_user", "current_user()")]
    [InlineData("SELECT k FROM s WHERE k = $1", "parameter")]
    [InlineData("SELECT window_start, count(*) FROM tumble(s, t, '1 month') GROUP BY 1", "fixed length")]
    [InlineData("SELECT count(*) FROM hop(s, t, '0 seconds', '1 second')", "positive stride")]
    [InlineData("SELECT count(*) FROM hop(s, t, '-1 second', '1 second')", "positive stride")]
    [InlineData("SELECT date_trunc('fortnight', t) FROM s", "fortnight")]
    [InlineData("SELECT k FROM s WHERE date_trunc('fortnight', t) < t", "fortnight")]
    [InlineData(
        "SELECT k FROM u WHERE EXISTS (SELECT count(*) AS id FROM s GROUP BY g HAVING id > 1)", "names the outer row")]
    [InlineData("SELECT 1", "reads no stream or table")]
    [InlineData(
        "WITH RECURSIVE c AS (SELECT k FROM u UNION SELECT k + 1 FROM c WHERE k < 5) SELECT * FROM c",
        "WITH RECURSIVE")]
    [InlineData("SELECT (SELECT count(*) FROM r WHERE r.v > s.v) FROM s", "by other than =")]
    [InlineData("SELECT (SELECT max(r.v + s.v) FROM r) FROM s", "names the outer row")]
    [InlineData("SELECT (SELECT max(r.v) + sum(u.v) FROM r) FROM u", "names the outer row")]
    [InlineData("SELECT nothing FROM s", "\"nothing\" does not exist")]
    [InlineData(
        "SELECT id FROM u WHERE EXISTS (SELECT 1 FROM (SELECT 1 FROM s, r WHERE r.k = u.k) x)", "names the outer row")]
    [InlineData(
        "SELECT id FROM u WHERE k IN (SELECT s.k FROM s, r WHERE r.v = u.v UNION SELECT 1)", "names the outer row")]
    [InlineData("SELECT k FROM s WHERE (k, g) IN (SELECT k, g FROM u)", "Use EXISTS")]
    [InlineData("SELECT k FROM u WHERE t > 'yesterday'", "the time 'yesterday'")]
    [InlineData("SELECT max(timestamp 'now' - t) FROM u", "the time 'now'")]
    public void A_query_that_cannot_be_maintained_incrementally_is_rejected_with_the_cause(string sql, string cause) =>
        Assert.Contains(
            cause, Assert.Throws<SqlException>(() => new SimulatedView(sql, [1, 1, 1], null, new Random(1))).Message);

    [Fact]
    public void A_group_by_another_time_than_event_time_gets_a_warning()
    {
        using var view = Create("SELECT date_trunc('hour', to_timestamp(v)), count(*) FROM s GROUP BY 1", Grace);
        Assert.Contains("TIMESTAMP property", Assert.Single(view.Plan.Warnings));
    }

    [Fact]
    public void HAVING_resolves_an_alias_unless_a_column_has_that_name()
    {
        using var view = Create(
            "SELECT g, sum(v) AS total, max(v) AS v FROM s GROUP BY g HAVING total > 5 AND min(v) = 2");
        view.Write(new InputRow("s", 1, 1, "a", 2, StartMs));
        view.Write(new InputRow("s", 1, 1, "a", 4, StartMs));
        view.Write(new InputRow("s", 1, 1, "b", 2, StartMs));
        Assert.Equal(["a|6|4"], view.ProcessAndGetRows());
        Assert.Equal(["a|6|4"], view.RunPullQuery());
    }

    [Theory]
    [InlineData("SELECT k FROM s")]
    [InlineData("SELECT DISTINCT k FROM s")]
    public void A_row_keeps_the_event_time_of_its_record(string sql)
    {
        using var view = new SimulatedView(sql, [2, 1, 1], null, new Random(1));
        var rows = Enumerable.Range(0, 10).Select(k => new InputRow("s", k, k, "a", 2, StartMs + k)).ToList();
        rows.ForEach(row => view.Write("s", row.Id, row.Json, timeMs: 5));
        view.ProcessAndGetRows();
        Assert.Equal(
            rows.Select(row => row.TimeMs),
            view.Tasks.GetOrCreateLog("view").Select(record => record.TimestampMs).Order());
    }

    [Fact]
    public void A_value_that_cannot_be_computed_is_null_and_its_row_can_be_removed()
    {
        using var view =
            new SimulatedView("SELECT g, max(10 / v), count(*) FROM u GROUP BY g", [1, 1, 1], null, new Random(1));
        view.Write(new InputRow("u", 1, 1, "a", 0, StartMs));
        Assert.Equal(["a|null|1"], view.ProcessAndGetRows());
        view.Write(new InputRow("u", 1, 1, "a", 5, StartMs));
        Assert.Equal(["a|2|1"], view.ProcessAndGetRows());
    }

    [Fact]
    public void An_unreadable_record_takes_its_key_out_of_a_table()
    {
        using var view = new SimulatedView("SELECT count(*) FROM u", [1, 1, 2], null, new Random(1));
        Assert.Equal(["0"], view.ProcessAndGetRows());
        view.Write(new InputRow("u", 1, 1, "a", 0, StartMs));
        Assert.Equal(["1"], view.ProcessAndGetRows());
        view.Write("u", 1, "{\"V\": \"many\"}", StartMs);
        Assert.Equal(["0"], view.ProcessAndGetRows());
        Assert.Equal(["0"], view.RunPullQuery());
    }

    [Fact]
    public void Retracting_a_large_value_leaves_no_rounding_error_in_a_sum()
    {
        using var view = new SimulatedView("SELECT sum(v::float8 / 10) FROM u", [1, 1, 1], null, new Random(1));
        view.Write(new InputRow("u", 1, 1, "a", 1, StartMs));
        view.Write(new InputRow("u", 2, 1, "a", long.MaxValue, StartMs));
        view.ProcessAndGetRows();
        view.Write(new InputRow("u", 2, 1, "a", 0, StartMs, IsDeletion: true));
        Assert.Equal(["0.1"], view.ProcessAndGetRows());
    }

    [Theory]
    [InlineData("SELECT k, length(max(g)), count(DISTINCT g) FROM u GROUP BY k")]
    [InlineData("SELECT length(g), count(*) FROM u GROUP BY g")]
    [InlineData("SELECT a.v, b.v FROM u a JOIN u b ON a.k = b.k AND a.g < b.g")]
    [InlineData("SELECT v, length(lag(g) OVER (ORDER BY g, v)) FROM u")]
    public void Rows_nearly_as_large_as_a_record_fit_the_state(string sql)
    {
        var random = new Random(1);
        using var view = new SimulatedView(sql, [1, 1, 1], null, random);
        for (var i = 0; i < 16; i++)
        {
            view.Write(
                new InputRow(
                    "u", random.Next(7), 1, new string((char)('a' + random.Next(9)), 900_000), i, StartMs,
                    IsDeletion: i % 5 == 4));
            view.Tasks.RunRandomSteps(1);
        }

        Assert.Equal(view.RunPullQuery(), view.ProcessAndGetRows());
    }

    /// <summary>
    /// If any of this changes, the views that released versions have created lose or misread their state.
    /// </summary>
    [Fact]
    public void A_plan_and_the_names_and_bytes_of_its_state_stay_the_same()
    {
        using var view = new SimulatedView(
            "SELECT * FROM (SELECT u.g, s.k, count(*) AS n, rank() OVER (PARTITION BY u.g ORDER BY count(*) DESC) AS place "
                + "FROM s JOIN u ON s.v = u.id WHERE s.k > 0 GROUP BY 1, 2) x WHERE place <= 3",
            [2, 2, 2],
            null,
            new Random(1),
            layout: ViewLayout.Parallel);
        new RandomViews(new Random(1)).GenerateInputs(60).ForEach(view.Write);
        view.ProcessAndGetRows();

        // The bytes of the first two stores, which hold the table, differ from run to run.
        var stored = view.Topology.Stores.Keys.Skip(2)
            .SelectMany(store => view.Tasks.GetOrCreateLog($"app-{store}-changelog"))
            .SelectMany(record => record.Key!.Concat(record.Value ?? []));
        Assert.Equal(
            """
            Upsert by g, k
              Top 3 per u.g by COUNT(*) [state: all rows of each partition]
                Aggregate COUNT(*) by u.g, s.k [state: a row for each group]
                  Inner join on (s.v = u.id) [state: both sides' rows]
                    Filter (s.k > 0)
                      Stream s
                    Table u [state: the current rows]
            """,
            string.Join('\n', view.Plan.Explain()));
        Assert.Equal(
            [
                "TABLE-STORE-0",
                "KRELATION-LATEST-STORE-1",
                "KRELATION-JOIN-STORE-2",
                "KRELATION-AGGREGATE-STORE-3",
                "KRELATION-TOP-STORE-4",
                "KRELATION-TOP-STORE-5",
            ],
            view.Topology.Stores.Keys);
        Assert.Equal(
            Enumerable.Range(0, 5).Select(number => $"KRELATION-{number}-repartition"),
            view.Topology.InternalTopics.Keys);
        Assert.Equal("5ECD1CA11BAE6833", Convert.ToHexString(SHA256.HashData([.. stored]))[..16]);
    }

    private static SimulatedView Create(string sql, TimeSpan? grace = null) =>
        new(sql, [1, 1, 1], grace, new Random(1));

    /// <summary>Writes six rows per second of event time, alternating between s and r each second.</summary>
    private static void WriteSeconds(SimulatedView view, int first, int end, string text = "a")
    {
        for (var i = first * 6; i < end * 6; i++)
        {
            view.Write(new InputRow(i % 12 < 6 ? "s" : "r", i, i % 4, text, i % 17, StartMs + (i * 1000L / 6)));
            view.Tasks.RunRandomSteps(i % 5 == 0 ? 1 : 0);
        }
    }
}
