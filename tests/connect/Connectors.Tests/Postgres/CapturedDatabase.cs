using Milena.Connect.Api;
using Milena.Connectors.Postgres;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.Postgres;

/// <summary>A connector for a new database of PostgreSQL.</summary>
internal sealed class CapturedDatabase : Capture
{
    /// <summary>A second connector for the same database, with the same settings but for these.</summary>
    public CapturedDatabase(CapturedDatabase first, params (string Name, string Value)[] settings)
        : base(first.Database)
    {
        Slot = first.Slot;
        Set([.. first.Settings.Select(one => (one.Key, one.Value!)), .. settings]);
    }

    public CapturedDatabase(DatabaseServers servers, params (string Name, string Value)[] settings)
        : base(servers.Create("postgresql"))
    {
        var url = new Uri(Database.Url["jdbc:".Length..]);
        Slot = $"slot_{url.AbsolutePath[1..]}";
        Set(
            ("database.hostname", url.Host), ("database.port", $"{url.Port}"), ("database.user", "postgres"),
            ("database.dbname", url.AbsolutePath[1..]), ("topic.prefix", "shop"), ("slot.name", Slot), ("status.update.interval.ms", "50"));
        Set(settings);
    }

    public string Slot { get; }

    /// <summary>Polls until the server sends changes. A slot is active earlier, while it is created, and misses what is committed then.</summary>
    public Task WaitForStreamingAsync() => WaitForAsync(
        $"SELECT state FROM pg_stat_replication JOIN pg_replication_slots ON pid = active_pid WHERE slot_name = '{Slot}'", "streaming");

    protected override SourceConnector CreateConnector() => new PostgresConnector();
}
