namespace Milena.Sql.Tests.Views;

/// <summary>Tests that a view joins jsonb values which differ only in trailing zeros.</summary>
public sealed class JsonbJoinTests
{
    [Theory]
    [InlineData("SELECT s.k, r.k AS other FROM s JOIN r ON r.g::jsonb = s.g::jsonb", "1|2 1|3")]
    [InlineData("SELECT k FROM s WHERE g::jsonb IN (SELECT g::jsonb FROM r)", "1")]
    [InlineData("SELECT k FROM s WHERE EXISTS (SELECT 1 FROM r WHERE r.g::jsonb = s.g::jsonb)", "1")]
    [InlineData("SELECT k, (SELECT count(*) FROM r WHERE r.g::jsonb = s.g::jsonb) AS n FROM s", "1|2")]
    public void Equal_values_match_whatever_their_form(string sql, string expected)
    {
        using var view = new SimulatedView(sql, [1, 1, 1], grace: null, new Random(1));
        view.Write(new InputRow("s", Id: 0, K: 1, G: "1.0", V: null, TimeMs: 0));
        view.Write(new InputRow("r", Id: 0, K: 2, G: "1", V: null, TimeMs: 0));
        view.Write(new InputRow("r", Id: 0, K: 3, G: "1.00", V: null, TimeMs: 0));
        view.Write(new InputRow("r", Id: 0, K: 4, G: "10", V: null, TimeMs: 0));

        Assert.Equal(expected, string.Join(" ", view.ProcessAndGetRows()));
    }
}
