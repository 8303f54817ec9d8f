using System.Buffers;

namespace Milena.Streams;

/// <summary>Keeps one row for each key of a table, whichever partitions have records of that key.</summary>
/// <remarks>
/// Within a partition, the later record wins. The latest records of the partitions then compete, tombstones too: the
/// higher timestamp wins, and at equal timestamps the higher partition. So the order in which partitions are read does
/// not matter. A losing record is kept, because the winner's successor may have a lower timestamp. A record that
/// cannot be read competes too, and the task's note counts it while it wins.
/// </remarks>
internal sealed class LatestRows<T>(RowOutput<T> output, string store, TableLayout<T> table)
    : RelationStep<TableWrite<T>, T>(output)
{
    private readonly SerdeBytes<T> _rows = new(table.Rows, "relation", isKey: false);
    private readonly ArrayBufferWriter<byte> _keyBuffer = new();
    private readonly ArrayBufferWriter<byte> _entryBuffer = new();
    private TaskContext _context = null!;
    private RelationStore _store = null!;
    private DeletedKeys _deletedKeys = null!;

    public override bool HoldsChanges => true;

    public override void Open(TaskContext context)
    {
        _context = context;
        _store = RelationStore.Open(context, store);
        _deletedKeys = new DeletedKeys(_store, context.Time);
    }

    public override void Change(TableWrite<T> row, long count)
    {
        if (_context.Id.Partition >= Output.Partitions)
        {
            throw RelationStore.CreatePartitionCountError(Output.Partitions);
        }

        _keyBuffer.ResetWrittenCount();
        KeyEntry.WriteKey(_keyBuffer, row.Key);
        _store.TryRead(_keyBuffer.WrittenSpan, out var oldEntry);
        var entry = ApplyWrite(oldEntry, row);
        StoreEntry(_keyBuffer.WrittenSpan, entry, oldEntry.Length);
        var oldWinner = KeyEntry.FindWinner(oldEntry);
        var winner = KeyEntry.FindWinner(entry);
        CountUnreadable(oldWinner, winner);
        EmitIfChanged(oldWinner, winner, row);
    }

    public override bool Flush()
    {
        _deletedKeys.Save();
        _deletedKeys.RemoveExpired();
        return false;
    }

    private static PartitionRecord AddRecordKey(PartitionRecord record, scoped in TableWrite<T> write)
    {
        var isInStoreKey = write.Key.Length <= RelationStore.MaxKeyPartBytes
            && write.Key.AsSpan().SequenceEqual(write.RecordKey);
        return record with { HasRecordKey = !isInStoreKey, RecordKey = write.RecordKey };
    }

    private ReadOnlySpan<byte> ApplyWrite(ReadOnlySpan<byte> oldEntry, in TableWrite<T> write)
    {
        _entryBuffer.ResetWrittenCount();
        while (!oldEntry.IsEmpty)
        {
            var record = KeyEntry.ReadRecord(ref oldEntry);
            if (record.Partition != write.Partition)
            {
                KeyEntry.WriteRecord(_entryBuffer, record);
            }
        }

        var written = new PartitionRecord { Partition = write.Partition, TimestampMs = write.TimestampMs };
        if (write.Row.Has)
        {
            using var row = _rows.Write(write.Row.Value);
            KeyEntry.WriteRecord(_entryBuffer, AddRecordKey(written, write) with { HasRow = true, Row = row.Span });
        }
        else if (write.Kind == TableWriteKind.Unreadable)
        {
            var epoch = _context.Note?.Epoch ?? 0;
            KeyEntry.WriteRecord(_entryBuffer, AddRecordKey(written, write) with { UnreadableInEpoch = epoch });
        }
        else if (write.Kind == TableWriteKind.Tombstone)
        {
            KeyEntry.WriteRecord(_entryBuffer, written);
        }

        return _entryBuffer.WrittenSpan;
    }

    private void StoreEntry(ReadOnlySpan<byte> key, ReadOnlySpan<byte> entry, int oldLength)
    {
        if (!KeyEntry.HasOnlyTombstones(entry))
        {
            _store.Write(key, entry, oldLength);
        }
        else if (!entry.IsEmpty && MayKeysBeSpread())
        {
            _store.Write(key, entry, oldLength);
            _deletedKeys.Add(key, KeyEntry.FindWinner(entry).TimestampMs);
        }
        else if (oldLength > 0)
        {
            _store.Remove(key, oldLength);
        }
    }

    /// <summary>Whether another partition may yet bring an older record of a key, which its tombstone beats.</summary>
    private bool MayKeysBeSpread()
    {
        if (table.HasOneWriter)
        {
            return false;
        }

        return table.Partitions > 1
            || _context.Queues.Any(queue => queue.Partition.Partition > 0 && queue.Partition.Topic == table.Topic);
    }

    private void CountUnreadable(PartitionRecord old, PartitionRecord current)
    {
        if (!table.CountsUnreadable || _context.Note is not { } note)
        {
            return;
        }

        var wasCounted = old.UnreadableInEpoch == note.Epoch;
        var isCounted = current.UnreadableInEpoch == note.Epoch;
        if (isCounted != wasCounted)
        {
            note.AddUnreadableKeys(isCounted ? 1 : -1);
        }
    }

    private void EmitIfChanged(PartitionRecord old, PartitionRecord current, in TableWrite<T> write)
    {
        if (old.HasRow && current.HasRow && old.Row.SequenceEqual(current.Row))
        {
            return;
        }

        if (old.HasRow)
        {
            Output.Change(_rows.Read(old.Row), -1);
        }

        if (current.HasRow)
        {
            Output.Change(current.Partition == write.Partition ? write.Row.Value : _rows.Read(current.Row), 1);
        }
    }
}
