using Milena.Operations.Resources;

namespace Milena.Operations.Tests.Cli;

/// <summary>Export and pruning need the sources of each statement to sort statements by their dependencies.</summary>
public sealed class SqlDefinitionTests
{
    [Theory]
    [InlineData("CREATE TABLE t (id int PRIMARY KEY, at timestamp WITH TIME ZONE)", true)]
    [InlineData("CREATE TABLE IF NOT EXISTS t (id int) WITH (partitions = 2); ALTER TABLE t ADD n int", true)]
    [InlineData("CREATE TABLE t (id INT PRIMARY KEY) WITH (PARTITIONS=1, KAFKA_TOPIC='t', FORMAT='JSON')", false)]
    [InlineData("CREATE TABLE t (n) AS SELECT count(*) FROM s", false)]
    public void A_table_of_PostgreSQL_is_told_from_one_of_ksqlDB(string statement, bool isPostgresTable) =>
        Assert.Equal(isPostgresTable, new SqlDefinition(statement).IsPostgresTable);

    [Theory]
    [InlineData("CREATE MATERIALIZED VIEW v AS SELECT a, b FROM s GROUP BY a, b;", "materialized view V: S")]
    [InlineData(
        """CREATE MATERIALIZED VIEW IF NOT EXISTS public."v" AS SELECT 1 FROM public.s, "t" x, "Own";""",
        "materialized view V: S T Own")]
    [InlineData("CREATE TABLE v AS SELECT * FROM s JOIN t ON f(a, b) = c, u ORDER BY a, b LIMIT 1;", "table V: S T U")]
    public void A_statement_has_a_kind_a_name_and_sources(string statement, string expected)
    {
        var definition = new SqlDefinition(statement);
        Assert.Equal(expected, $"{definition.Kind} {definition.Name}: {string.Join(' ', definition.InputSources)}");
    }
}
