namespace Milena.Connectors.Changes;

/// <summary>
/// Makes the records of one transaction: its changes with their tombstones, and BEGIN and END where they are wanted.
/// </summary>
/// <remarks>
/// Each method takes the offset from before the change. The caller gives the new offset to the last record of a change.
/// </remarks>
internal sealed class TransactionRecords(ChangeSettings settings, Envelope envelope, string id, long timeUs)
{
    private static readonly Schema KeySchema =
        Schema.OfStruct("io.debezium.connector.common.TransactionMetadataKey", new Field("id", Schema.String)) with
        {
            Version = 1,
        };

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
    private long _count;

    public IReadOnlyList<SourceRecord> Insert(
        CapturedTable table, string?[] values, Struct source, IReadOnlyDictionary<string, object?> offset) =>
        CreateChangeRecords(table, "c", table.KeyOf(values), before: null, table.RowOf(values), source, offset);

    /// <summary>A changed key becomes a delete and a create, each with the other key in a header.</summary>
    /// <param name="old">The old row, or at least its key; null if the server has sent neither.</param>
    /// <param name="fullOldRow">The old row, if the server has sent all of it.</param>
    public IReadOnlyList<SourceRecord> Update(
        CapturedTable table,
        string?[]? old,
        string?[]? fullOldRow,
        string?[] values,
        Struct source,
        IReadOnlyDictionary<string, object?> offset)
    {
        var before = fullOldRow is null ? null : table.RowOf(fullOldRow);
        var row = table.RowOf(values);
        var key = table.KeyOf(values);
        var oldKey = old is null || key is null ? null : table.KeyOf(old);
        if (oldKey is null || oldKey.Equals(key))
        {
            return CreateChangeRecords(table, "u", key, before, row, source, offset);
        }

        return
        [
            .. Delete(table, old!, source, offset, new Header("__debezium.newkey", key!.Schema, key)),
            .. CreateChangeRecords(
                table, "c", key, null, row, source, offset, new Header("__debezium.oldkey", key.Schema, oldKey)),
        ];
    }

    public IReadOnlyList<SourceRecord> Delete(
        CapturedTable table,
        string?[] values,
        Struct source,
        IReadOnlyDictionary<string, object?> offset,
        params IReadOnlyList<Header> headers)
    {
        var key = table.KeyOf(values);
        var deleted = CreateChangeRecords(table, "d", key, table.RowOf(values), after: null, source, offset, headers);
        if (key is null || !settings.HasTombstones)
        {
            return deleted;
        }

        return [.. deleted, envelope.CreateTombstone(table, key, offset)];
    }

    public IReadOnlyList<SourceRecord> Truncate(
        CapturedTable table, Struct source, IReadOnlyDictionary<string, object?> offset)
    {
        if (!settings.SyncsTables || table.KeySchema is null)
        {
            return CreateChangeRecords(table, "t", key: null, before: null, after: null, source, offset);
        }

        return
        [
            envelope.CreateRefreshStep(table.Topic, RefreshStep.Begin, offset),
            envelope.CreateRefreshStep(table.Topic, RefreshStep.End, offset),
        ];
    }

    /// <param name="offset">The offset after the transaction.</param>
    /// <returns>Null if the transaction had no BEGIN record.</returns>
    public SourceRecord? End(IReadOnlyDictionary<string, object?> offset)
    {
        if (_count == 0)
        {
            return null;
        }

        var collections = _counts.Select(
            count => new Struct(Collection) { ["data_collection"] = count.Key, ["event_count"] = count.Value });
        return CreateBoundaryRecord("END", offset, _count, [.. collections]);
    }

    private IReadOnlyList<SourceRecord> CreateChangeRecords(
        CapturedTable table,
        string operation,
        Struct? key,
        Struct? before,
        Struct? after,
        Struct source,
        IReadOnlyDictionary<string, object?> offset,
        params IReadOnlyList<Header> headers)
    {
        var transactionBlock = settings.HasTransactions ? CountChange(table) : null;
        var change = envelope.CreateChange(table, operation, key, before, after, source, offset, transactionBlock) with
        {
            Headers = headers,
        };
        var needsBegin = _count == 1;
        return needsBegin ? [CreateBoundaryRecord("BEGIN", offset, count: null, collections: null), change] : [change];
    }

    /// <summary>Counts a change, and returns its place in the transaction.</summary>
    private Struct CountChange(CapturedTable table)
    {
        var name = settings.FullNameOf(table.SchemaName, table.Name);
        _counts[name] = _counts.GetValueOrDefault(name) + 1;
        return new Struct(Envelope.TransactionBlock)
        {
            ["id"] = id,
            ["total_order"] = ++_count,
            ["data_collection_order"] = _counts[name],
        };
    }

    private SourceRecord CreateBoundaryRecord(
        string status, IReadOnlyDictionary<string, object?> offset, long? count, object?[]? collections) => new(
        envelope.Partition,
        offset,
        $"{settings.Prefix}.transaction",
        ValueSchema,
        new Struct(ValueSchema)
        {
            ["status"] = status,
            ["id"] = id,
            ["event_count"] = count,
            ["data_collections"] = collections,
            ["ts_ms"] = timeUs / 1000
        },
        KeySchema,
        new Struct(KeySchema) { ["id"] = id });
}
