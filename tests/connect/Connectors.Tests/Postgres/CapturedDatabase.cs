using Milena.Connect.Api;
using Milena.Connectors.Postgres;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;
using Npgsql;

namespace Milena.Connectors.Tests.Postgres;

/// <summary>A connector for a new database of PostgreSQL.</summary>
internal sealed class CapturedDatabase : Capture
{
    /// <summary>Creates a second connector for the same database, overriding the given settings.</summary>
    public CapturedDatabase(CapturedDatabase first, params (string Name, string Value)[] settings)
        : base(first.Database)
    {
        Slot = first.Slot;
        Set([.. first.Settings.Select(setting => (setting.Key, setting.Value!)), .. settings]);
    }

    public CapturedDatabase(DatabaseServers servers, params (string Name, string Value)[] settings)
        : base(servers.Create("postgresql"))
    {
        var url = new Uri(Database.Url["jdbc:".Length..]);
        Slot = $"slot_{url.AbsolutePath[1..]}";
        Set(
            ("database.hostname", url.Host),
            ("database.port", $"{url.Port}"),
            ("database.user", "postgres"),
            ("database.dbname", url.AbsolutePath[1..]),
            ("topic.prefix", "shop"),
            ("slot.name", Slot),
            ("status.update.interval.ms", "50"));
        Set(settings);
    }

    public string Slot { get; }

    /// <summary>
    /// Polls until the server is streaming changes. Waiting for an active slot isn't enough: a slot is already active
    /// while it's being created, and misses commits made during that time.
    /// </summary>
    public Task WaitForStreamingAsync() => WaitForAsync(
        $"SELECT state FROM pg_stat_replication JOIN pg_replication_slots ON pid = active_pid WHERE slot_name = '{Slot}'",
        "streaming");

    /// <summary>A connection that stays open between statements.</summary>
    public NpgsqlConnection Open()
    {
        var connection = new NpgsqlConnection(
            $"Host={Settings["database.hostname"]};Port={Settings["database.port"]};Database={Settings["database.dbname"]};Username=postgres;"
            + "Pooling=false;Timeout=0;Command Timeout=0");
        connection.Open();
        return connection;
    }

    public static void Run(NpgsqlConnection connection, string statement)
    {
        using var command = new NpgsqlCommand(statement, connection);
        command.ExecuteNonQuery();
    }

    /// <summary>
    /// Stops the connector and drops its replication slot, because the server has a limited number of slots.
    /// </summary>
    public async Task DropSlotAsync()
    {
        await DisposeAsync();
        Wait.Until(
            () => Query($"SELECT active FROM pg_replication_slots WHERE slot_name = '{Slot}'") != "True",
            () => "the slot has no reader");
        Run($"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{Slot}'");
    }

    protected override SourceConnector CreateConnector() => new PostgresConnector();
}
