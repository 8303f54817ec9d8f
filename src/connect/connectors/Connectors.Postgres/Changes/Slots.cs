using Npgsql;
using NpgsqlTypes;

namespace Milena.Connectors.Postgres;

/// <summary>A replication slot.</summary>
/// <param name="Confirmed">The LSN that the slot's reader has confirmed. The server sends no earlier changes.</param>
/// <param name="IsLost">Whether the server has removed a part of its log that the slot needs.</param>
/// <param name="IsActive">Whether a reader is connected to the slot.</param>
internal sealed record Slot(ulong Confirmed, bool IsLost, bool IsActive);

/// <summary>Manages the replication slot and the publication.</summary>
internal static class Slots
{
    private const string Query = """
        SELECT plugin::text, database::text, confirmed_flush_lsn, coalesce(to_jsonb(s) ->> 'wal_status', '') = 'lost', current_database()::text, active
        FROM pg_catalog.pg_replication_slots s WHERE slot_name = $1
        """;

    private const string PublicationTables = """
        SELECT n.nspname::text, c.relname::text FROM pg_catalog.pg_publication_rel r
        JOIN pg_catalog.pg_publication p ON p.oid = r.prpubid JOIN pg_catalog.pg_class c ON c.oid = r.prrelid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE p.pubname = $1
        """;

    /// <returns>The slot, or null if it does not exist.</returns>
    /// <exception cref="ConnectException">The slot belongs to another plug-in or database.</exception>
    public static async Task<Slot?> FindAsync(NpgsqlConnection connection, string name, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(Query, connection)
        {
            Parameters = { new NpgsqlParameter { Value = name } },
        };
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        if (!await reader.ReadAsync(cancellation))
        {
            return null;
        }

        var plugin = reader.IsDBNull(0) ? "none" : reader.GetString(0);
        var database = reader.IsDBNull(1) ? "none" : reader.GetString(1);
        if (plugin != "pgoutput" || database != reader.GetString(4))
        {
            throw new ConnectException(
                $"The replication slot {name} has the plug-in {plugin} and belongs to the database {database}. "
                + $"{CaptureConfig.Slot} needs another name.");
        }

        var confirmed = reader.IsDBNull(2) ? 0 : (ulong)reader.GetFieldValue<NpgsqlLogSequenceNumber>(2);
        return new Slot(confirmed, IsLost: reader.GetBoolean(3), IsActive: reader.GetBoolean(5));
    }

    /// <summary>How far the server has written its log.</summary>
    public static async Task<ulong> FindEndOfLogAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(
            "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END",
            connection);
        return (ulong)(NpgsqlLogSequenceNumber)(await command.ExecuteScalarAsync(cancellation))!;
    }

    public static Task DropAsync(NpgsqlConnection connection, string name, CancellationToken cancellation) =>
        RunAsync(connection, $"SELECT pg_drop_replication_slot('{name}')", cancellation);

    /// <summary>
    /// Creates the publication if it is missing, and keeps a filtered one in line with the include and exclude lists.
    /// </summary>
    public static async Task EnsurePublicationAsync(
        NpgsqlConnection connection, CaptureSettings settings, TableCatalog catalog, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(
            "SELECT 1 FROM pg_catalog.pg_publication WHERE pubname = $1", connection)
        {
            Parameters = { new NpgsqlParameter { Value = settings.Publication } }
        };
        var exists = await command.ExecuteScalarAsync(cancellation) is not null;
        try
        {
            await CreatePublicationAsync(connection, settings, catalog, exists, cancellation);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InsufficientPrivilege)
        {
            var action = exists ? "change" : "create";
            throw new ConnectException(
                $"The user may not {action} the publication {settings.Publication}: {e.MessageText}. Let its owner do that: "
                + $"CREATE PUBLICATION {Quote(settings.Publication)} FOR TABLE <tables>",
                e);
        }
    }

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public static async Task RunAsync(NpgsqlConnection connection, string statement, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(statement, connection);
        await command.ExecuteNonQueryAsync(cancellation);
    }

    private static async Task CreatePublicationAsync(
        NpgsqlConnection connection,
        CaptureSettings settings,
        TableCatalog catalog,
        bool exists,
        CancellationToken cancellation)
    {
        var publication = Quote(settings.Publication);
        var options = settings.PublishesThroughRoot ? " WITH (publish_via_partition_root = true)" : "";
        switch (settings.CreatePublication)
        {
            case "disabled" when !exists:
                throw new ConnectException(
                    $"There is no publication {settings.Publication}, and {CaptureConfig.CreatePublication}=disabled. Create it: "
                    + $"CREATE PUBLICATION {publication} FOR TABLE <tables>");
            case "all_tables" when !exists:
                await RunAsync(connection, $"CREATE PUBLICATION {publication} FOR ALL TABLES{options}", cancellation);
                break;
            case "no_tables" when !exists:
                await RunAsync(connection, $"CREATE PUBLICATION {publication}{options}", cancellation);
                break;
            case "filtered":
                var tables = (await catalog.ListAsync(connection, publication: null, cancellation)).ToHashSet();
                if (tables.Count == 0)
                {
                    throw new ConnectException(
                        $"No table is let through by {ChangeConfig.TableInclude} and the other lists: there is nothing to publish.");
                }

                var names = string.Join(
                    ", ", tables.Select(table => $"ONLY {Quote(table.Schema)}.{Quote(table.Name)}"));
                if (!exists)
                {
                    await RunAsync(
                        connection, $"CREATE PUBLICATION {publication} FOR TABLE {names}{options}", cancellation);
                }
                else if (!tables.SetEquals(
                    await ListPublishedTablesAsync(connection, settings.Publication, cancellation)))
                {
                    await RunAsync(connection, $"ALTER PUBLICATION {publication} SET TABLE {names}", cancellation);
                }

                break;
        }
    }

    private static async Task<HashSet<(string Schema, string Name)>> ListPublishedTablesAsync(
        NpgsqlConnection connection, string publication, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(PublicationTables, connection)
        {
            Parameters = { new NpgsqlParameter { Value = publication } },
        };
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var tables = new HashSet<(string, string)>();
        while (await reader.ReadAsync(cancellation))
        {
            tables.Add((reader.GetString(0), reader.GetString(1)));
        }

        return tables;
    }
}
