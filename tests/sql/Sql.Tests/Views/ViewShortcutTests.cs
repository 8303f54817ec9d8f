using System.Buffers;
using System.Text;
using Milena.Sql.Dialects;
using Milena.Sql.Views;
using Milena.Support;

namespace Milena.Sql.Tests.Views;

/// <summary>Compares views whose steps leave out work with their pull queries, on dense input and with kills.</summary>
public sealed class ViewShortcutTests
{
    private const string Combine = "KRELATION-COMBINE-";
    private const string Extreme = "KRELATION-EXTREME-";
    private const string Hop = "hop(s, t, '2 seconds', '5 seconds')";
    private const string Peaks = "SELECT k, max(v) AS v FROM s GROUP BY k";

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData(true, $"SELECT window_start, window_end, k, count(*) FROM {Hop} GROUP BY 1, 2, 3")]
    [InlineData(true, $"SELECT window_end, sum(v), count(DISTINCT g), max(t) FROM {Hop} WHERE k > 0 GROUP BY 1")]
    [InlineData(true, $"SELECT count(*), min(window_start) FROM {Hop} WHERE t < window_start + interval '300 ms'")]
    [InlineData(true, "SELECT window_start, count(*) FROM hop(s, t, '3 seconds', '1 second') GROUP BY 1")]
    [InlineData(false, $"SELECT window_start, sum(v::float8) FROM {Hop} GROUP BY 1")]
    [InlineData(false, $"SELECT window_start, k FROM {Hop}")]
    [InlineData(false, $"WITH h AS (SELECT k FROM {Hop}) SELECT count(*) FROM h UNION ALL SELECT k FROM h")]
    [InlineData(false, "SELECT window_start, count(*) FROM hop(u, t, '2 seconds', '4 seconds') GROUP BY 1")]
    public void Rows_are_combined_before_hopping_windows_if_their_order_has_no_effect(bool isCombined, string sql) =>
        Assert.Equal(isCombined, CompareAndListSteps(sql).Contains(Combine, StringComparison.Ordinal));

    [Theory]
    [InlineData(true, $"SELECT s.k, s.g, s.t FROM s JOIN ({Peaks}) p ON p.k = s.k AND p.v = s.v")]
    [InlineData(true, $"SELECT p.k, r.g FROM ({Peaks} HAVING count(*) > 3) p LEFT JOIN r ON r.v = p.v AND r.k = p.k")]
    [InlineData(true, "SELECT s.v, s.t FROM s JOIN (SELECT min(v) AS v FROM r WHERE k = 1) p ON p.v = s.v")]
    [InlineData(
        true,
        "WITH w AS (SELECT * FROM tumble(s, t, '3 seconds')) SELECT w.t, w.v FROM w "
            + "JOIN (SELECT window_end, max(v) AS v FROM w GROUP BY 1) p USING (window_end, v)")]
    [InlineData(false, $"SELECT s.k, p.k AS other FROM s JOIN ({Peaks}) p ON p.v = s.v")]
    [InlineData(false, $"SELECT s.v, p.k FROM s LEFT JOIN ({Peaks}) p ON p.k = s.k AND p.v = s.v")]
    [InlineData(false, $"SELECT s.t FROM s JOIN ({Peaks}) p ON p.k = s.k AND p.v - 1 = s.v")]
    [InlineData(false, $"SELECT u.id FROM u JOIN ({Peaks}) p ON p.k = u.k AND p.v = u.v")]
    [InlineData(false, "SELECT s.t FROM s JOIN (SELECT max(v) AS v FROM u) p ON p.v = s.v")]
    [InlineData(false, "SELECT s.t FROM s JOIN (SELECT max(v) FILTER (WHERE v < 5) AS v FROM s) p ON p.v = s.v")]
    public void A_join_with_an_extreme_leaves_out_only_rows_that_can_never_match(bool isFiltered, string sql) =>
        Assert.Equal(isFiltered, CompareAndListSteps(sql).Contains(Extreme, StringComparison.Ordinal));

    [Theory]
    [InlineData($"SELECT window_start, count(*), sum(v) FROM {Hop} GROUP BY 1")]
    [InlineData($"SELECT count(*), sum(s.v) FROM s JOIN ({Peaks}) p ON p.k = s.k AND p.v = s.v")]
    public void Results_stay_the_same_if_the_rows_exceed_the_memory_of_a_step(string sql)
    {
        var random = new Random(1);
        using var view = new SimulatedView(sql, [1, 1, 1], Grace, random);
        for (var number = 0; number < 30_000; number++)
        {
            var value = number + random.Next(100);
            view.Write(new InputRow("s", Id: 0, K: random.Next(100), G: null, value, TimeMs: number));
        }

        Assert.Equal(view.RunPullQuery(), view.ProcessAndGetRows());
    }

    [Theory]
    [InlineData("s", true)]
    [InlineData("u", true)]
    [InlineData("s", false)]
    public void Calls_share_their_filters_and_distinct_values(string source, bool isSingleTask)
    {
        var sql = $"""
            SELECT k, count(DISTINCT v) AS a, count(DISTINCT v) FILTER (WHERE g = 'a') AS b,
                sum(DISTINCT v) FILTER (WHERE v > 9) AS c, count(DISTINCT g) FILTER (WHERE v > 9) AS d,
                count(v) FILTER (WHERE g = 'a') AS e, min(v), max(v), sum(v)
            FROM {source} GROUP BY k
            """;
        CompareAndListSteps(sql, isSingleTask ? ViewLayout.SingleTask : ViewLayout.Parallel);
    }

    [Fact]
    public void Calls_with_the_same_distinct_values_share_an_entry()
    {
        const string Sql = "SELECT k, count(DISTINCT v), count(DISTINCT v) FILTER (WHERE v > 0) FROM s GROUP BY k";
        using var view = new SimulatedView(Sql, [1, 1, 1], grace: null, new Random(1));
        view.Write(new InputRow("s", Id: 0, K: 1, G: null, V: 1, TimeMs: 0));
        view.ProcessAndGetRows();
        Assert.Equal(2, view.Tasks.StateEntries);
    }

    [Theory]
    [InlineData("row_number", 1)]
    [InlineData("row_number", 7)]
    [InlineData("rank", 3)]
    public void The_top_rows_of_a_stream_keep_their_ties(string function, int limit) => CompareAndListSteps(
        $"SELECT * FROM (SELECT k, v, {function}() OVER (PARTITION BY k ORDER BY v) AS n FROM s) x WHERE n <= {limit}");

    [Fact]
    public void A_stream_in_a_join_grows_to_three_levels_of_pages()
    {
        const string Sql = "SELECT count(r.v), sum(s.v), max(s.g) FROM s LEFT JOIN r ON r.k = s.k AND r.v < s.v";
        using var view = new SimulatedView(Sql, [1, 1, 1], grace: null, new Random(1));
        for (var number = 1; number <= 1500; number++)
        {
            view.Write(new InputRow("s", Id: 0, K: 1, new string('x', 1100), number, TimeMs: 0));
            if (number % 250 == 0)
            {
                view.Write(new InputRow("r", Id: 0, K: 1, G: null, V: 1500 - number, TimeMs: 0));
                Assert.Equal(view.RunPullQuery(), view.ProcessAndGetRows());
            }
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("plain")]
    [InlineData("a long text whose length takes two bytes, and that is ASCII until its end: é")]
    public void Text_is_stored_as_its_length_and_its_utf8(string text)
    {
        var written = new ArrayBufferWriter<byte>();
        new ValueCodec(KsqlDialect.Instance.Views).Write(text, written);

        var bytes = written.WrittenSpan[1..];
        Assert.Equal(Encoding.UTF8.GetByteCount(text), ValueCodec.ReadNumber(ref bytes));
        Assert.Equal(text, Encoding.UTF8.GetString(bytes));
    }

    /// <returns>The names of the view's steps.</returns>
    private static string CompareAndListSteps(string sql, ViewLayout layout = ViewLayout.SingleTask)
    {
        var steps = "";
        foreach (var seed in TestProfile.Seeds(usual: 1, nightly: 20))
        {
            var random = new Random(seed);
            using var view = new SimulatedView(sql, [2, 1, 2], Grace, random, layout: layout);
            foreach (var rows in Enumerable.Range(0, 300).Select(number => CreateRow(number, random)).Chunk(60))
            {
                Array.ForEach(rows, view.Write);
                view.Tasks.RunRandomSteps(random.Next(12));
                var isEqual = view.RunPullQuery().SequenceEqual(view.ProcessAndGetRows());
                Assert.True(isEqual, $"With seed {seed}, the view differs from its query.");
            }

            steps = string.Join(' ', view.Topology.Nodes.Select(node => node.Name));
        }

        return steps;
    }

    private static InputRow CreateRow(int number, Random random)
    {
        var source = random.GetItems(["s", "s", "s", "r", "u"], 1)[0];
        var text = random.GetItems(["a", "b", null], 1)[0];
        int? key = random.Next(10) == 0 ? null : random.Next(3);
        long? value = random.Next(10) == 0 ? null : random.Next(14);
        var timeMs = 1_700_000_000_000 + (50 * (number - random.Next(20)));
        return new InputRow(source, random.Next(12), key, text, value, timeMs, source == "u" && random.Next(4) == 0);
    }
}
