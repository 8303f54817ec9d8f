using System.Collections.ObjectModel;

namespace Milena.Connectors.Changes;

/// <summary>Creates change, tombstone and heartbeat records in Debezium's format.</summary>
internal sealed class Envelope(ChangeSettings settings)
{
    /// <summary>The key that every source partition has.</summary>
    public const string Server = "server";

    /// <summary>The second key, for <see cref="ChangeSettings.NamedDatabase"/>.</summary>
    public const string Database = "database";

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
            new Dictionary<string, string>
            {
                ["allowed"] = "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental",
            }),
    };

    private static readonly Schema HeartbeatKey =
        Schema.OfStruct("io.debezium.connector.common.ServerNameKey", new Field("serverName", Schema.String)) with
        {
            Version = 1,
        };
    private static readonly Schema Heartbeat =
        Schema.OfStruct("io.debezium.connector.common.Heartbeat", new Field("ts_ms", Schema.Int64)) with
        {
            Version = 1,
        };

    private static readonly string Version = typeof(Envelope).Assembly.GetName().Version!.ToString(3);

    /// <summary>
    /// The source partition. All records share this object, because the runtime compares it by reference first.
    /// </summary>
    public IReadOnlyDictionary<string, object?> Partition { get; } = CreatePartition(settings);

    public static long NowUs => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <exception cref="ConnectException">A user has named a partition that no source of changes has.</exception>
    public static void CheckPartition(IReadOnlyDictionary<string, object?> partition)
    {
        if (!partition.ContainsKey(Server))
        {
            throw new ConnectException(
                $"The partition of an offset is {{\"{Server}\":\"PREFIX\"}}, with the prefix of the topics.");
        }
    }

    /// <summary>
    /// The schema of the field <c>source</c>: the fields of every database, and then those of this one.
    /// </summary>
    public static Schema SourceSchemaOf(string connector, params IEnumerable<Field> connectorFields) => Schema.OfStruct(
        $"io.debezium.connector.{connector}.Source",
        [
            new Field("version", Schema.String),
            new Field("connector", Schema.String),
            new Field("name", Schema.String),
            new Field("ts_ms", Schema.Int64),
            new Field("snapshot", Snapshot),
            new Field("db", Schema.String),
            new Field("sequence", Schema.String.Optional()),
            new Field("ts_us", Schema.Int64.Optional()),
            new Field("ts_ns", Schema.Int64.Optional()),
            .. connectorFields,
        ]) with
    { Version = 1 };

    /// <param name="row">The schema of the table's rows.</param>
    public static Schema SchemaOf(string name, Schema row, Schema source) => Schema.OfStruct(
        name,
        new Field("before", row),
        new Field("after", row),
        new Field("source", source),
        new Field("transaction", TransactionBlock),
        new Field("op", Schema.String),
        new Field("ts_ms", Schema.Int64.Optional()),
        new Field("ts_us", Schema.Int64.Optional()),
        new Field("ts_ns", Schema.Int64.Optional())) with
    { Version = 1 };

    /// <param name="operation">r (snapshot read), c (create), u (update), d (delete) or t (truncate).</param>
    /// <param name="transaction">The change's position in its transaction, if transaction metadata is enabled.</param>
    public SourceRecord CreateChange(
        CapturedTable table,
        string operation,
        Struct? key,
        Struct? before,
        Struct? after,
        Struct source,
        IReadOnlyDictionary<string, object?> offset,
        Struct? transaction = null)
    {
        var now = NowUs;
        var value = new Struct(table.Envelope)
        {
            ["before"] = before,
            ["after"] = after,
            ["source"] = source,
            ["transaction"] = transaction,
            ["op"] = operation,
            ["ts_ms"] = now / 1000,
            ["ts_us"] = now,
            ["ts_ns"] = now * 1000,
        };
        return new SourceRecord(Partition, offset, table.Topic, table.Envelope, value, key?.Schema, key);
    }

    public SourceRecord CreateTombstone(CapturedTable table, Struct key, IReadOnlyDictionary<string, object?> offset) =>
        new(Partition, offset, table.Topic, ValueSchema: null, Value: null, key.Schema, key);

    public SourceRecord CreateRefreshStep(
        string topic, RefreshStep step, IReadOnlyDictionary<string, object?> offset) =>
        SourceRecord.OfRefresh(Partition, offset, topic, step);

    public SourceRecord CreateHeartbeat(IReadOnlyDictionary<string, object?> offset) => new(
        Partition, offset, settings.HeartbeatTopic, Heartbeat, new Struct(Heartbeat) { ["ts_ms"] = NowUs / 1000 },
        HeartbeatKey, new Struct(HeartbeatKey) { ["serverName"] = settings.Prefix });

    /// <summary>The field <c>source</c>, with the values that every database has. The caller adds its own.</summary>
    /// <param name="snapshot">
    /// The row's place in a snapshot, such as <c>first</c> or <c>last</c>; <c>false</c> for changes.
    /// </param>
    public Struct SourceOf(Schema schema, string connector, string database, string snapshot, long timeUs) =>
        new(schema)
        {
            ["version"] = Version,
            ["connector"] = connector,
            ["name"] = settings.Prefix,
            ["ts_ms"] = timeUs / 1000,
            ["snapshot"] = snapshot,
            ["db"] = database,
            ["ts_us"] = timeUs,
            ["ts_ns"] = timeUs * 1000,
        };

    private static Dictionary<string, object?> CreatePartition(ChangeSettings settings)
    {
        var partition = new Dictionary<string, object?> { [Server] = settings.Prefix };
        if (settings.NamedDatabase is { } database)
        {
            partition[Database] = database;
        }

        return partition;
    }
}
