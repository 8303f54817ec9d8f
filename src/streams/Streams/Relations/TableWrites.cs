using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Describes how the records of a topic become the rows of a table.</summary>
/// <param name="Partitions">The number of tasks that read the topic.</param>
/// <param name="Store">The name of the store by which <see cref="MissedTombstones"/> repairs the table.</param>
internal sealed record TableLayout<T>(string Topic, int Partitions, string Store, ISerde<T> Rows)
{
    /// <summary>Creates a function for one task, which returns equal bytes for keys that count as equal.</summary>
    public Func<Func<byte[], byte[]>> CreateKeyNormalizer { get; init; } = () => key => key;

    /// <summary>Whether a value stands for a record that cannot be read.</summary>
    public Func<T, bool> IsUnreadable { get; init; } = _ => false;

    /// <summary>False if another step reads the same table, and counts its unreadable records.</summary>
    public bool CountsUnreadable { get; init; } = true;

    /// <summary>Whether the topic's only writer keeps each key in one partition.</summary>
    public bool HasOneWriter { get; init; }
}

/// <summary>The numbers are written to repartition topics.</summary>
internal enum TableWriteKind
{
    Tombstone = 0,
    Row = 1,

    /// <summary>The partition no longer has any record of the key.</summary>
    Purge = 2,
    Unreadable = 3,
}

/// <summary>One record of a table's topic.</summary>
/// <param name="Key">The normalized key.</param>
/// <param name="TimestampMs">The record's own timestamp, whatever the event time of its row is.</param>
/// <param name="Row">None unless the kind is <see cref="TableWriteKind.Row"/>.</param>
internal readonly record struct TableWrite<T>(
    byte[] Key, byte[] RecordKey, int Partition, long TimestampMs, TableWriteKind Kind, Maybe<T> Row);

/// <summary>Converts each record of a table's topic to a <see cref="TableWrite{T}"/>.</summary>
internal sealed class TableWrites<T>(RowOutput<TableWrite<T>> output, TableLayout<T> table)
    : RelationSource<byte[], T, TableWrite<T>>(output)
{
    private readonly Func<byte[], byte[]> _normalizeKey = table.CreateKeyNormalizer();
    private TaskContext _context = null!;

    public override void Open(TaskContext context) => _context = context;

    protected override void Take(in Record<byte[], T> record)
    {
        if (!record.HasKey)
        {
            _context.Drop(DroppedRecords.NoTableKey);
            return;
        }

        var partition = _context.Source!.Value.Partition.Partition;
        var kind = GetKind(record);
        var row = kind == TableWriteKind.Row ? record.MaybeValue : default;
        var write = new TableWrite<T>(
            _normalizeKey(record.Key), record.Key, partition, _context.SourceTimestampMs, kind, row);
        Output.Change(write, 1);
    }

    private TableWriteKind GetKind(in Record<byte[], T> record)
    {
        if (record.HasValue)
        {
            return table.IsUnreadable(record.Value) ? TableWriteKind.Unreadable : TableWriteKind.Row;
        }

        var isPurged = ReferenceEquals(record.Headers, MissedTombstones.PurgeHeaders);
        return isPurged ? TableWriteKind.Purge : TableWriteKind.Tombstone;
    }
}

/// <summary>The format of writes in a repartition topic.</summary>
/// <remarks>
/// The fields, encoded by <see cref="StateBytes"/>: key, record key, partition, timestamp, kind. A row takes the rest.
/// </remarks>
internal sealed class TableWriteSerde<T>(ISerde<T> rows) : ISerde<TableWrite<T>>
{
    public void Write(TableWrite<T> value, IBufferWriter<byte> destination)
    {
        StateBytes.WriteBytes(destination, value.Key);
        StateBytes.WriteBytes(destination, value.RecordKey);
        StateBytes.WriteNumber(destination, value.Partition);
        StateBytes.WriteNumber(destination, value.TimestampMs);
        StateBytes.WriteNumber(destination, (long)value.Kind);
        if (value.Row.Has)
        {
            rows.Write(value.Row.Value, destination);
        }
    }

    public TableWrite<T> Read(ReadOnlySpan<byte> bytes)
    {
        var key = StateBytes.ReadBytes(ref bytes).ToArray();
        var recordKey = StateBytes.ReadBytes(ref bytes).ToArray();
        var partition = (int)StateBytes.ReadNumber(ref bytes);
        var timestampMs = StateBytes.ReadNumber(ref bytes);
        var kind = (TableWriteKind)StateBytes.ReadNumber(ref bytes);
        var row = kind == TableWriteKind.Row ? new Maybe<T>(rows.Read(bytes)) : default;
        return new TableWrite<T>(key, recordKey, partition, timestampMs, kind, row);
    }
}

public sealed partial class KStream<TKey, TValue>
{
    /// <summary>Reads records whose keys are bytes as a table: see <see cref="LatestRows{T}"/>.</summary>
    internal KRelation<TValue> ToLatestRows(TableLayout<TValue> table)
    {
        var writes = new RelationNode(_builder, _node, _sources, table.Partitions).AddStep<TableWrite<TValue>>(
            "WRITES", output => new TableWrites<TValue>(output, table));
        var store = table.Store;
        if (table.Partitions > 1)
        {
            // The rows are in other tasks, and a repair needs the keys in the task that reads their partition.
            var keys = new Materialized<TKey, byte[]> { Name = store, Keys = Keys, Values = Serdes.For<byte[]>() };
            MapValues(value => value is null ? null! : new byte[1]).ToTable(keys);
            store = null;
        }

        var rows = writes.RepartitionByKey(CreateGroupKey, new TableWriteSerde<TValue>(table.Rows))
            .AddStatefulStep<TValue>(
                "LATEST", (output, name) => new LatestRows<TValue>(output, name, table), store: store);
        return new KRelation<TValue>(rows, table.Rows, isAppendOnly: false);

        static GroupKey<TableWrite<TValue>> CreateGroupKey() =>
            new((write, destination) => destination.Write(write.Key), ClosesAtMs: null);
    }
}
