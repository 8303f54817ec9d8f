using Milena.Sql.Views;

namespace Milena.Sql.Tests.Views;

/// <summary>Tests that a view groups jsonb values by value, and shows only digits that one of its rows has.</summary>
public sealed class JsonbGroupingTests
{
    private const string Rows = "WITH t AS (SELECT id, g::jsonb AS j FROM u) ";

    [Theory]
    [InlineData("SELECT count(*) FROM t GROUP BY j", "1 2", "1 1")]
    [InlineData("SELECT j, count(*) FROM t GROUP BY j", "1.0|2 2.0|1", "1.00|1 2.0|1")]
    [InlineData("SELECT j, count(*) FROM t GROUP BY ROLLUP (j)", "1.0|2 2.0|1 null|3", "1.00|1 2.0|1 null|2")]
    [InlineData("SELECT DISTINCT j FROM t", "1.0 2.0", "1.00 2.0")]
    [InlineData("SELECT DISTINCT id, j FROM t", "1|1.0 2|1.00 3|2.0", "2|1.00 3|2.0")]
    [InlineData("SELECT DISTINCT ON (j) id, j FROM t ORDER BY j, id DESC", "2|1.00 3|2.0", "2|1.00 3|2.0")]
    [InlineData("SELECT count(DISTINCT j), count(j) AS n FROM t", "2|3", "2|2")]
    [InlineData("SELECT cardinality(array_agg(DISTINCT j)) FROM t", "2", "2")]
    [InlineData("SELECT id, count(*) OVER (PARTITION BY j) FROM t", "1|2 2|2 3|1", "2|1 3|1")]
    [InlineData("SELECT count(*) FROM (SELECT j FROM t UNION SELECT '2') d", "2", "2")]
    [InlineData("SELECT j FROM t EXCEPT SELECT '2'", "1.0", "1.00")]
    [InlineData("SELECT j FROM t INTERSECT SELECT '1.000'", "1.0", "1.00")]
    [InlineData("SELECT id, rank() OVER (ORDER BY j) FROM t", "1|1 2|1 3|3", "2|1 3|2")]
    [InlineData("SELECT id FROM t ORDER BY j, id DESC LIMIT 1", "2", "2")]
    [InlineData("SELECT id FROM t ORDER BY to_jsonb(id * 5) LIMIT 1", "1", "2")]
    [InlineData("SELECT id, rank() OVER (ORDER BY to_jsonb(id * 4)) FROM t", "1|1 2|2 3|3", "2|1 3|2")]
    [InlineData("SELECT (array_agg(DISTINCT to_jsonb(id * 4)))[1] AS least FROM t", "4", "8")]
    public void Equal_values_form_one_group_while_rows_come_and_go(string sql, string expected, string afterDeletion)
    {
        foreach (var layout in new[] { ViewLayout.SingleTask, ViewLayout.Parallel })
        {
            using var view = new SimulatedView(Rows + sql, [1, 1, 3], grace: null, new Random(1), layout: layout);
            var first = new InputRow("u", Id: 1, K: null, G: "1.0", V: null, TimeMs: 0);
            view.Write(first);
            view.Write(first with { Id = 2, G = "1.00" });
            view.Write(first with { Id = 3, G = "2.0" });
            Assert.Equal(expected, string.Join(" ", view.ProcessAndGetRows()));

            view.Write(first with { IsDeletion = true });
            Assert.Equal(afterDeletion, string.Join(" ", view.ProcessAndGetRows()));
        }
    }
}
