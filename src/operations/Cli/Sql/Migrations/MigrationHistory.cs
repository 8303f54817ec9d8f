using System.Diagnostics;
using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Cli.Sql.Migrations;

/// <summary>The migration history on the server, in the stream and the table that ksqlDB's own tool uses.</summary>
internal sealed class MigrationHistory(SqlClient sql, MigrationProject project)
{
    public const string None = "<none>";
    public const string Migrated = "MIGRATED";

    private const string CurrentVersionKey = "CURRENT";

    /// <summary>How long the table may take to show what was written into the stream.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly SqlStatement _stream = SqlNames.QuoteForStatement(project.Stream);
    private readonly SqlStatement _table = SqlNames.QuoteForStatement(project.Table);

    /// <summary>Whether the history table is known to exist. If it does not exist, no migration has run.</summary>
    private bool _tableExists;

    public async Task CreateAsync()
    {
        var service = (await sql.GetServerInfoAsync()).ServiceId;
        // ksql-migrations reads and writes these columns by name, so both tools can work on one history.
        await sql.ExecuteAsync($"""
            CREATE STREAM {_stream} (version_key STRING KEY, version STRING, name STRING, state STRING, checksum STRING, started_on STRING, completed_on STRING, previous STRING, error_reason STRING)
            WITH (KAFKA_TOPIC={project.StreamTopic ?? $"{service}ksql_{project.Stream}"}, VALUE_FORMAT='JSON', PARTITIONS=1, REPLICAS={project.Replicas});
            """);
        await sql.ExecuteAsync($"""
            CREATE TABLE {_table} WITH (KAFKA_TOPIC={project.TableTopic ?? $"{service}ksql_{project.Table}"}) AS
            SELECT version_key, LATEST_BY_OFFSET(version) AS version, LATEST_BY_OFFSET(name) AS name, LATEST_BY_OFFSET(state) AS state, LATEST_BY_OFFSET(checksum) AS checksum,
              LATEST_BY_OFFSET(started_on) AS started_on, LATEST_BY_OFFSET(completed_on) AS completed_on, LATEST_BY_OFFSET(previous) AS previous, LATEST_BY_OFFSET(error_reason) AS error_reason
            FROM {_stream} GROUP BY version_key;
            """);
    }

    /// <summary>Terminates the table's query, and drops the table and the stream with their topics.</summary>
    public async Task DropAsync()
    {
        foreach (var query in (await sql.DescribeAsync(project.Table)).WrittenBy)
        {
            await sql.ExecuteAsync($"TERMINATE `{query}`");
        }

        await sql.ExecuteAsync($"DROP TABLE {_table} DELETE TOPIC");
        await sql.ExecuteAsync($"DROP STREAM {_stream} DELETE TOPIC");
    }

    public async Task<bool> ExistsAsync() =>
        (await sql.ListTablesAsync())
            .Any(table => table.Name.Equals(project.Table, StringComparison.OrdinalIgnoreCase));

    /// <returns>The history row of the version, or null if that migration never ran.</returns>
    public async Task<MigrationRun?> FindAsync(string version)
    {
        if (!_tableExists)
        {
            _tableExists = await ExistsAsync();
        }

        if (!_tableExists)
        {
            return null;
        }

        return await sql.QueryAsync<MigrationRun>($"SELECT * FROM {_table} WHERE version_key = {version}")
            .SingleOrDefaultAsync();
    }

    /// <returns>The last successfully applied version; <see cref="None"/> if there is none.</returns>
    public async Task<string> GetLatestVersionAsync()
    {
        var current = await FindAsync(CurrentVersionKey);
        if (current is null)
        {
            return None;
        }

        return current.State == Migrated ? current.Version : current.Previous;
    }

    /// <summary>
    /// Records the state of a migration, and waits until the table shows it, because the next run depends on it.
    /// </summary>
    public async Task WriteAsync(
        Migration migration, string state, DateTimeOffset started, string previous, string? error = null)
    {
        var now = DateTimeOffset.UtcNow;
        var version = migration.Version.ToString(CultureInfo.InvariantCulture);
        var startedOn = started.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        var completedOn = state is "RUNNING" ? "" : now.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        var run = new MigrationRun(
            version, migration.Name, state, migration.Checksum(), startedOn, completedOn, previous, error ?? "N/A");
        foreach (var key in new[] { version, CurrentVersionKey })
        {
            await sql.InsertAsync(
                project.Stream,
                new
                {
                    VersionKey = key,
                    run.Version,
                    run.Name,
                    run.State,
                    run.Checksum,
                    run.StartedOn,
                    run.CompletedOn,
                    run.Previous,
                    run.ErrorReason
                });
        }

        var waited = Stopwatch.StartNew();
        while (await FindAsync(CurrentVersionKey) != run)
        {
            if (waited.Elapsed > Timeout)
            {
                throw new ShellException(
                    $"The table {project.Table} does not show within {Timeout.TotalSeconds} s that version {version} is {state}. "
                        + "Does its query run?");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
    }
}

/// <summary>A row of the table. Times are milliseconds since 1970, as text.</summary>
internal sealed record MigrationRun(
    string Version,
    string Name,
    string State,
    string Checksum,
    string StartedOn,
    string CompletedOn,
    string Previous,
    string ErrorReason);
