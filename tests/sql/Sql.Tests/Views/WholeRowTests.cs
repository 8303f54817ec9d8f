namespace Milena.Sql.Tests.Views;

/// <summary>Tests that an outer join's missing row is null, and that a matching row of nulls is not.</summary>
public sealed class WholeRowTests
{
    private const string Select = "SELECT u.id, row_to_json(n)::text AS n FROM u LEFT JOIN ";
    private const string OneMatch = """1|{"v":null} 2|null""";

    [Theory]
    [InlineData("(SELECT v FROM s) n ON u.id = coalesce(n.v, 1)", OneMatch)]
    [InlineData("(SELECT v FROM s) n ON u.id = coalesce(n.v, 1) GROUP BY u.id, n.v", OneMatch)]
    [InlineData("(VALUES (NULL::int)) n (v) ON u.id = 1", OneMatch)]
    [InlineData("LATERAL (SELECT v FROM s WHERE s.k = u.id) n ON true", OneMatch)]
    [InlineData("LATERAL (SELECT max(v) AS v FROM s WHERE s.k = u.id) n ON true", """1|{"v":null} 2|{"v":null}""")]
    [InlineData("r n ON n.k = u.id", "1|null 2|null")]
    public void A_view_and_a_pull_query_tell_them_apart(string join, string expected)
    {
        using var view = CreateView(join);

        Assert.Equal(expected, string.Join(" ", view.ProcessAndGetRows()));
        Assert.Equal(expected, string.Join(" ", view.RunPullQuery()));
    }

    private static SimulatedView CreateView(string join)
    {
        var view = new SimulatedView(Select + join, [1, 1, 1], grace: null, new Random(1));
        var row = new InputRow("u", Id: 1, K: 1, G: null, V: null, TimeMs: 0);
        view.Write(row);
        view.Write(row with { Id = 2 });
        view.Write(row with { Source = "s" });
        return view;
    }
}
