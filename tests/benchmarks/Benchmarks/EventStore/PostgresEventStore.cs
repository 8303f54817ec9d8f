using System.Diagnostics;
using Milena.Support;
using Npgsql;
using NpgsqlTypes;

namespace Milena.Benchmarks.EventStore;

/// <summary>An event table. Its primary key turns the insert of the next version into a conditional append.</summary>
internal sealed class PostgresEventStore(NpgsqlCommand[] inserts, NpgsqlCommand select, string table) : IEventStore
{
    public string Name => "PostgreSQL";

    public TimeSpan ServerCpu => inserts.Aggregate(TimeSpan.Zero, (sum, insert) =>
    {
        using var backend = Process.GetProcessById(insert.Connection!.ProcessID);
        return sum + backend.TotalProcessorTime;
    });

    private NpgsqlConnection Connection => select.Connection!;

    /// <summary>
    /// Starts a standalone server that writes no WAL for replication and takes no checkpoint during a measurement.
    /// </summary>
    public static PostgreSqlServer StartServer(int writers) => new(
        programs: null,
        [
            $"shared_buffers={GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 >> 20}MB",
            $"max_connections={writers + 10}",
            "wal_level=minimal",
            "max_wal_senders=0",
            "max_wal_size=16GB",
            "checkpoint_timeout=1h",
            "maintenance_work_mem=1GB",
            "random_page_cost=1.1",
            "jit=off",
        ]);

    public static async Task<IEventStore> CreateAsync(PostgreSqlServer server, string table, bool hasFsync, int writers)
    {
        var inserts = new NpgsqlCommand[writers];
        for (var writer = 0; writer < writers; writer++)
        {
            var connection = new NpgsqlConnection(
                $"Host=127.0.0.1;Port={server.Port};Username=postgres;Timeout=180;Command Timeout=0;Pooling=false;GSS Encryption Mode=Disable");
            await connection.OpenAsync();
            await ExecuteAsync(connection, $"SET synchronous_commit = {(hasFsync ? "on" : "off")}");
            if (writer == 0)
            {
                await ExecuteAsync(
                    connection,
                    $"CREATE TABLE {table} (version bigint, created timestamptz DEFAULT now(), key text, data bytea, PRIMARY KEY (key, version))");
            }

            inserts[writer] = new NpgsqlCommand(
                $"INSERT INTO {table} (key, version, data) VALUES ($1, $2, $3)", connection)
            {
                Parameters =
                {
                    Parameter("", NpgsqlDbType.Text),
                    Parameter(0L, NpgsqlDbType.Bigint),
                    Parameter<byte[]>([], NpgsqlDbType.Bytea),
                },
            };
            await inserts[writer].PrepareAsync();
        }

        var select = new NpgsqlCommand(
            $"SELECT version, created, data FROM {table} WHERE key = $1 ORDER BY version", inserts[0].Connection)
        {
            Parameters = { Parameter("", NpgsqlDbType.Text) },
        };
        await select.PrepareAsync();
        return new PostgresEventStore(inserts, select, table);
    }

    public async ValueTask<long?> AppendAsync(int writer, string key, long expectedVersion, byte[] data)
    {
        var insert = inserts[writer];
        Set(insert, 0, key);
        Set(insert, 1, expectedVersion + 1);
        Set(insert, 2, data);
        try
        {
            await insert.ExecuteNonQueryAsync();
            return expectedVersion + 1;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.UniqueViolation)
        {
            return null;
        }
    }

    /// <remarks>With the table truncated in the same transaction, COPY writes frozen rows and no log.</remarks>
    public async Task LoadAsync(IEnumerable<EventId> events, int longKeys)
    {
        await ExecuteAsync(Connection, $"BEGIN; ALTER TABLE {table} DROP CONSTRAINT {table}_pkey; TRUNCATE {table}");
        await using (var copy = await Connection.BeginBinaryImportAsync(
            $"COPY {table} (key, version, data) FROM STDIN (FORMAT binary, FREEZE)"))
        {
            foreach (var id in events)
            {
                await copy.StartRowAsync();
                await copy.WriteAsync(id.Key, NpgsqlDbType.Text);
                await copy.WriteAsync((long)id.Sequence, NpgsqlDbType.Bigint);
                await copy.WriteAsync(id.Data.ToArray(), NpgsqlDbType.Bytea);
            }

            await copy.CompleteAsync();
        }

        await ExecuteAsync(Connection, $"ALTER TABLE {table} ADD PRIMARY KEY (key, version); COMMIT");
        await ExecuteAsync(Connection, $"VACUUM ANALYZE {table}");
        await ExecuteAsync(Connection, "CHECKPOINT");
    }

    public async Task<List<byte[]>> ReadAsync(string key)
    {
        Set(select, 0, key);
        var events = new List<byte[]>();
        await using var rows = await select.ExecuteReaderAsync();
        while (await rows.ReadAsync())
        {
            events.Add(rows.GetFieldValue<byte[]>(2));
        }

        return events;
    }

    public async Task<long> CountAsync()
    {
        await using var command = new NpgsqlCommand($"SELECT count(*) FROM {table}", Connection);
        return (long)(await command.ExecuteScalarAsync())!;
    }

    /// <summary>Drops the table, so that no vacuum of it disturbs the next measurement.</summary>
    public async ValueTask DisposeAsync()
    {
        await ExecuteAsync(Connection, $"DROP TABLE {table}");
        await select.DisposeAsync();
        foreach (var insert in inserts)
        {
            await insert.Connection!.DisposeAsync();
            await insert.DisposeAsync();
        }
    }

    private static NpgsqlParameter<T> Parameter<T>(T value, NpgsqlDbType type) =>
        new() { TypedValue = value, NpgsqlDbType = type };

    private static void Set<T>(NpgsqlCommand command, int index, T value) =>
        ((NpgsqlParameter<T>)command.Parameters[index]).TypedValue = value;

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }
}
