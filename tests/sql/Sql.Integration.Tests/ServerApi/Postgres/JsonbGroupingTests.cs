using Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>Tests that jsonb values which differ only in trailing zeros count as one.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class JsonbGroupingTests(WritesInTest servers)
{
    private const string Rows = "VALUES (1, '[1.50]'::jsonb), (2, '[1.5]'), (3, '[1.500]')";

    [Theory]
    [InlineData("SELECT j, count(*) FROM t GROUP BY j", "[[1.50]|3]")]
    [InlineData("SELECT grouping(j), count(*) FROM t GROUP BY ROLLUP (j)", "[0|3 1|3]")]
    [InlineData("SELECT DISTINCT j FROM t", "[[1.50]]")]
    [InlineData("SELECT DISTINCT ON (j) id FROM t ORDER BY j, id DESC", "[3]")]
    [InlineData("SELECT count(DISTINCT j), jsonb_agg(DISTINCT j ORDER BY j) FROM t", "[1|[[1.50]]]")]
    [InlineData("SELECT count(*) OVER (PARTITION BY j) FROM t", "[3 3 3]")]
    [InlineData("SELECT j FROM t UNION SELECT '[1.5000]'", "[[1.50]]")]
    [InlineData("SELECT j FROM t EXCEPT SELECT '[1.5000]'", "[]")]
    [InlineData("SELECT j FROM t UNION ALL SELECT '[1.5]'", "[[1.500] [1.50] [1.5] [1.5]]")]
    public async Task A_pull_query_keeps_the_first_form(string query, string expected)
    {
        await using var session = await TestSession.OpenAsync(servers.FirstPort);

        await session.AssertAsync(expected, $"WITH t (id, j) AS ({Rows}) {query}");
    }

    [Fact]
    public async Task A_row_that_is_grouped_by_its_key_keeps_its_own_form()
    {
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync(
            "3", $"CREATE TABLE keyed_forms (id int PRIMARY KEY, j jsonb); INSERT INTO keyed_forms {Rows}");

        await session.AssertAsync(
            "[1|[1.50]|1 2|[1.5]|1 3|[1.500]|1]", "SELECT id, j, count(*) FROM keyed_forms GROUP BY id");
        await session.AssertAsync("-1", "DROP TABLE keyed_forms");
    }

    [Fact]
    public async Task A_view_keeps_the_shortest_form_while_rows_come_and_go()
    {
        const string Read = "REFRESH MATERIALIZED VIEW form_counts; TABLE form_counts";
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("3", $"""
            CREATE TABLE forms (id int PRIMARY KEY, j jsonb);
            INSERT INTO forms {Rows};
            CREATE MATERIALIZED VIEW form_counts AS
              SELECT j, count(*) + 10 * count(DISTINCT j) AS n FROM forms GROUP BY j
              UNION SELECT DISTINCT j, count(*) OVER (PARTITION BY j) FROM forms
            """);
        await session.AssertAsync("[[1.5]|13 [1.5]|3]", Read);

        await session.AssertAsync("[[1.5]|12 [1.5]|2]", $"DELETE FROM forms WHERE id = 1; {Read}");
        await session.AssertAsync("-1", "DROP TABLE forms CASCADE");
    }
}
