using System.Collections.ObjectModel;
using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>Where a change comes from.</summary>
/// <param name="Snapshot">The row's place in a snapshot, such as <c>first</c> or <c>last</c>; <c>false</c> for changes.</param>
internal sealed record Origin(string Snapshot, long? Transaction, ulong Lsn, ulong? Commit, long TimeUs);

/// <summary>Makes the records that Debezium makes.</summary>
internal sealed class Envelope(CaptureSettings settings)
{
    public static readonly Schema TransactionBlock =
        Schema.OfStruct(
            "event.block", new Field("id", Schema.String), new Field("total_order", Schema.Int64),
            new Field("data_collection_order", Schema.Int64)) with
        {
            Version = 1,
            IsOptional = true
        };

    private static readonly Schema Snapshot = Schema.String with
    {
        Name = "io.debezium.data.Enum",
        Version = 1,
        IsOptional = true,
        Default = "false",
        Parameters = new ReadOnlyDictionary<string, string>(
            new Dictionary<string, string> { ["allowed"] = "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental" }),
    };

    private static readonly Schema Source = Schema.OfStruct(
        "io.debezium.connector.postgresql.Source",
        new Field("version", Schema.String),
        new Field("connector", Schema.String),
        new Field("name", Schema.String),
        new Field("ts_ms", Schema.Int64),
        new Field("snapshot", Snapshot),
        new Field("db", Schema.String),
        new Field("sequence", Schema.String.Optional()),
        new Field("ts_us", Schema.Int64.Optional()),
        new Field("ts_ns", Schema.Int64.Optional()),
        new Field("schema", Schema.String),
        new Field("table", Schema.String),
        new Field("txId", Schema.Int64.Optional()),
        new Field("lsn", Schema.Int64.Optional()),
        new Field("xmin", Schema.Int64.Optional())) with
    { Version = 1 };

    private static readonly string Version = typeof(Envelope).Assembly.GetName().Version!.ToString(3);

    /// <summary>The source partition. All records share this object, because the runtime compares it by reference first.</summary>
    public IReadOnlyDictionary<string, object?> Partition { get; } = new Dictionary<string, object?> { [Position.Server] = settings.Prefix };

    public static long NowUs => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <param name="row">The schema of the table's rows.</param>
    public static Schema SchemaOf(string name, Schema row) => Schema.OfStruct(
        name,
        new Field("before", row),
        new Field("after", row),
        new Field("source", Source),
        new Field("transaction", TransactionBlock),
        new Field("op", Schema.String),
        new Field("ts_ms", Schema.Int64.Optional()),
        new Field("ts_us", Schema.Int64.Optional()),
        new Field("ts_ns", Schema.Int64.Optional())) with
    { Version = 1 };

    /// <param name="operation">r for a row of a snapshot, c, u, d or t.</param>
    /// <param name="transaction">Its place in the transaction, where that is wanted.</param>
    public SourceRecord Change(
        CapturedTable table, string operation, Struct? key, Struct? before, Struct? after, Origin origin, Position position,
        Struct? transaction = null)
    {
        var now = NowUs;
        var value = new Struct(table.Envelope)
        {
            ["before"] = before,
            ["after"] = after,
            ["source"] = SourceOf(table, origin),
            ["transaction"] = transaction,
            ["op"] = operation,
            ["ts_ms"] = now / 1000,
            ["ts_us"] = now,
            ["ts_ns"] = now * 1000,
        };
        return new SourceRecord(Partition, position.ToOffset(), table.Topic, table.Envelope, value, key?.Schema, key);
    }

    public SourceRecord Tombstone(CapturedTable table, Struct key, Position position) =>
        new(Partition, position.ToOffset(), table.Topic, null, null, key.Schema, key);

    private Struct SourceOf(CapturedTable table, Origin origin) => new(Source)
    {
        ["version"] = Version,
        ["connector"] = "postgresql",
        ["name"] = settings.Prefix,
        ["ts_ms"] = origin.TimeUs / 1000,
        ["snapshot"] = origin.Snapshot,
        ["db"] = settings.Database,
        ["sequence"] = string.Create(CultureInfo.InvariantCulture, $"[{(origin.Commit is { } commit ? $"\"{commit}\"" : "null")},\"{origin.Lsn}\"]"),
        ["ts_us"] = origin.TimeUs,
        ["ts_ns"] = origin.TimeUs * 1000,
        ["schema"] = table.SchemaName,
        ["table"] = table.Name,
        ["txId"] = origin.Transaction,
        ["lsn"] = (long)origin.Lsn,
    };
}
