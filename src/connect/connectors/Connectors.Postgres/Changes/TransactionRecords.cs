using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>Counts the changes of one transaction, and creates its BEGIN and END records.</summary>
internal sealed class TransactionRecords(CaptureSettings settings, Envelope envelope, uint transaction, ulong lsn, long timeUs)
{
    private static readonly Schema KeySchema =
        Schema.OfStruct("io.debezium.connector.common.TransactionMetadataKey", new Field("id", Schema.String)) with { Version = 1 };

    private static readonly Schema Collection = Schema.OfStruct(
        "event.collection", new Field("data_collection", Schema.String), new Field("event_count", Schema.Int64)) with
    {
        Version = 1,
        IsOptional = true
    };

    private static readonly Schema ValueSchema = Schema.OfStruct(
        "io.debezium.connector.common.TransactionMetadataValue",
        new Field("status", Schema.String),
        new Field("id", Schema.String),
        new Field("event_count", Schema.Int64.Optional()),
        new Field("data_collections", Schema.OfArray(Collection).Optional()),
        new Field("ts_ms", Schema.Int64)) with
    { Version = 1 };

    private readonly Dictionary<string, long> _counts = [];
    private readonly string _id = string.Create(CultureInfo.InvariantCulture, $"{transaction}:{lsn}");

    public long Count { get; private set; }

    /// <summary>Counts a change, and returns its place in the transaction.</summary>
    public Struct Next(CapturedTable table)
    {
        var name = $"{table.SchemaName}.{table.Name}";
        _counts[name] = _counts.GetValueOrDefault(name) + 1;
        return new Struct(Envelope.TransactionBlock) { ["id"] = _id, ["total_order"] = ++Count, ["data_collection_order"] = _counts[name] };
    }

    public SourceRecord Begin(Position position) => Write("BEGIN", position, null, null);

    public SourceRecord End(Position position) =>
        Write(
            "END", position, Count,
            _counts.Select(one => (object?)new Struct(Collection) { ["data_collection"] = one.Key, ["event_count"] = one.Value }).ToArray());

    private SourceRecord Write(string status, Position position, long? count, object?[]? collections) => new(
        envelope.Partition,
        position.ToOffset(),
        $"{settings.Prefix}.transaction",
        ValueSchema,
        new Struct(ValueSchema)
        {
            ["status"] = status,
            ["id"] = _id,
            ["event_count"] = count,
            ["data_collections"] = collections,
            ["ts_ms"] = timeUs / 1000
        },
        KeySchema,
        new Struct(KeySchema) { ["id"] = _id });
}
