using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>A real database server, and the settings of a CDC source that reads it.</summary>
internal abstract class CapturedDatabase : IDisposable
{
    /// <summary>The schema, or the database, that holds the tables.</summary>
    public abstract string Schema { get; }

    /// <returns>The rows, as in <see cref="SqlResult.Rows"/>.</returns>
    public abstract Task<List<string>> RunAsync(string statements);

    /// <param name="prefix">Names the connector's topics.</param>
    public abstract Dictionary<string, string> CreateSettings(string prefix, string table);

    public abstract void Dispose();
}

internal sealed class CapturedPostgres : CapturedDatabase
{
    private readonly PostgreSqlServer _server;

    public CapturedPostgres()
    {
        Skip.IfNot(PostgreSqlServer.IsInstalled, "the package postgresql is not installed");
        _server = new PostgreSqlServer();
        // Connectors that start at the same time would each try to create it.
        RunAsync("CREATE PUBLICATION dbz_publication FOR ALL TABLES").GetAwaiter().GetResult();
    }

    public override string Schema => "public";

    public override async Task<List<string>> RunAsync(string statements) =>
        (await new SqlConnection(_server.Port).RunAsync(statements)).Rows;

    public override Dictionary<string, string> CreateSettings(string prefix, string table) => new()
    {
        ["connector.class"] = "io.debezium.connector.postgresql.PostgresConnector",
        ["database.hostname"] = "127.0.0.1",
        ["database.port"] = $"{_server.Port}",
        ["database.user"] = "postgres",
        ["database.dbname"] = "postgres",
        ["topic.prefix"] = prefix,
        ["table.include.list"] = $"{Schema}.{table}",
        ["slot.name"] = prefix,
        // The connector looks for altered tables three times less often than this, but at most once a second.
        ["status.update.interval.ms"] = "100",
    };

    public override void Dispose() => _server.Dispose();
}

internal sealed class CapturedMariaDb : CapturedDatabase
{
    private readonly MySqlServer _server = new("mariadb", "--binlog-row-metadata=FULL");

    public override string Schema => "shop";

    public override async Task<List<string>> RunAsync(string statements)
    {
        var result = await ExternalProgram.RunAsync(
            "/usr/bin/mariadb",
            [
                "--no-defaults", "--host=127.0.0.1", $"--port={_server.Port}", "--user=root", "--batch",
                "--skip-column-names", $"--execute=CREATE DATABASE IF NOT EXISTS {Schema}; USE {Schema}; {statements}",
            ]);
        Assert.True(result.ExitCode == 0, result.Error);
        return [.. result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal)];
    }

    public override Dictionary<string, string> CreateSettings(string prefix, string table) => new()
    {
        ["connector.class"] = "io.debezium.connector.mariadb.MariaDbConnector",
        ["database.hostname"] = "127.0.0.1",
        ["database.port"] = $"{_server.Port}",
        ["database.user"] = "root",
        ["topic.prefix"] = prefix,
        ["table.include.list"] = $"{Schema}.{table}",
    };

    public override void Dispose() => _server.Dispose();
}
