using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Follows <c>docs/connect/postgres.md</c> from a PostgreSQL with default settings to a view.</summary>
[Trait("Set", "Full")]
public sealed class PostgresGuideTests
{
    private static readonly Page Guide = Page.Guide("connect/postgres");

    [SkippableFact]
    public void A_view_follows_a_table_of_PostgreSQL()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node, and PostgreSQL twice.");
        Skip.IfNot(PostgreSqlServer.IsInstalled, "the package postgresql is not installed");
        Clients.Require("jq", "apt-get install jq");
        using var database = new PostgreSqlServer(programs: null, ["fsync=off"]);
        using var reader = new ReaderOfGuide(services: ["connect", "sql"]);

        reader.Run(TypeIntoPsql(database, "postgres", "ALTER SYSTEM"));
        database.Stop("fast");
        database.Start();
        reader.RunUntil(TypeIntoPsql(database, "postgres", "SHOW wal_level"), "logical");
        reader.Run(TypeIntoPsql(database, "postgres", "CREATE PUBLICATION"));

        var source = Guide.GetSingleBlock("json", "table.sync").With("5432", $"{database.Port}");
        reader.Run($"cat > source.json <<'END'\n{source.Text}END");
        reader.Run(Guide.GetSingleBlock("bash", "milena connect apply"));
        reader.RunUntil(Guide.GetSingleBlock("bash", "milena connect status"), ConnectGuideTests.RunningTask);
        reader.RunUntil(Guide.GetSingleBlock("bash", "milena consume"), "Peru");

        var created = reader.Run(SqlGuideTests.TypeIntoPrompt(Guide.GetSingleBlock("sql", "FORMAT='CDC'")));
        Assert.Matches(@"Norway\W+15\W+Peru\W+7\W", created);

        reader.Run(TypeIntoPsql(database, "shop", "DELETE FROM"));
        reader.RunUntil(
            SqlGuideTests.TypeIntoPrompt(Guide.GetSingleBlock("sql", "SELECT country, total")),
            @"Kenya\W+3\W+Norway\W+25\W+2 rows");
    }

    /// <summary>Turns the guide's statements that hold <paramref name="mark"/> into a shell block.</summary>
    private static CodeBlock TypeIntoPsql(PostgreSqlServer server, string database, string mark)
    {
        var statements = Guide.GetSingleBlock("sql", mark);
        var psql = $"LC_ALL=C psql -X -v ON_ERROR_STOP=1 -h 127.0.0.1 -p {server.Port} -U postgres -d {database}";
        return statements with { Text = $"{psql} <<'END'\n{statements.Text}END" };
    }
}
