using System.Buffers;

namespace Milena.Streams;

/// <summary>The latest record of a key in one partition, as <see cref="KeyEntry"/> stores it.</summary>
internal readonly ref struct PartitionRecord
{
    public int Partition { get; init; }

    public long TimestampMs { get; init; }

    public bool HasRow { get; init; }

    public ReadOnlySpan<byte> Row { get; init; }

    /// <summary>The <see cref="ITaskNote.Epoch"/> in which reading the record failed; null if it did not.</summary>
    public long? UnreadableInEpoch { get; init; }

    public bool IsTombstone => !HasRow && UnreadableInEpoch is null;

    /// <summary>Whether <see cref="RecordKey"/> is stored, because the entry's key does not contain it.</summary>
    public bool HasRecordKey { get; init; }

    public ReadOnlySpan<byte> RecordKey { get; init; }
}

/// <summary>The stored form of one key of <see cref="LatestRows{T}"/>.</summary>
/// <remarks>
/// The store key is a zero byte and the normalized key. The value has one record for each partition that has the key,
/// mostly just one, encoded by <see cref="StateBytes"/>:
/// <code>
/// partition  timestamp  flags  record key, if flag 2 is set  row, if flag 1 is set  epoch, if flag 4 is set
/// </code>
/// </remarks>
internal static class KeyEntry
{
    private const byte Prefix = 0;
    private const int RowFlag = 1, RecordKeyFlag = 2, UnreadableFlag = 4;

    public static void WriteKey(ArrayBufferWriter<byte> destination, ReadOnlySpan<byte> key)
    {
        destination.Write([Prefix]);
        RelationStore.WriteKeyPart(destination, key);
    }

    public static void WriteRecord(ArrayBufferWriter<byte> destination, scoped in PartitionRecord record)
    {
        var flags = (record.HasRow ? RowFlag : 0) | (record.HasRecordKey ? RecordKeyFlag : 0);
        flags |= record.UnreadableInEpoch is null ? 0 : UnreadableFlag;
        StateBytes.WriteNumber(destination, record.Partition);
        StateBytes.WriteNumber(destination, record.TimestampMs);
        StateBytes.WriteNumber(destination, flags);
        if (record.HasRecordKey)
        {
            StateBytes.WriteBytes(destination, record.RecordKey);
        }

        if (record.HasRow)
        {
            StateBytes.WriteBytes(destination, record.Row);
        }

        if (record.UnreadableInEpoch is { } epoch)
        {
            StateBytes.WriteNumber(destination, epoch);
        }
    }

    public static PartitionRecord ReadRecord(scoped ref ReadOnlySpan<byte> entry)
    {
        var partition = (int)StateBytes.ReadNumber(ref entry);
        var timestampMs = StateBytes.ReadNumber(ref entry);
        var flags = StateBytes.ReadNumber(ref entry);
        var hasRecordKey = (flags & RecordKeyFlag) != 0;
        var hasRow = (flags & RowFlag) != 0;
        var recordKey = hasRecordKey ? StateBytes.ReadBytes(ref entry) : default;
        var row = hasRow ? StateBytes.ReadBytes(ref entry) : default;
        long? epoch = (flags & UnreadableFlag) != 0 ? StateBytes.ReadNumber(ref entry) : null;
        return new PartitionRecord
        {
            Partition = partition,
            TimestampMs = timestampMs,
            HasRecordKey = hasRecordKey,
            RecordKey = recordKey,
            HasRow = hasRow,
            Row = row,
            UnreadableInEpoch = epoch,
        };
    }

    /// <summary>The record with the highest timestamp, and then partition. An empty entry gives no row.</summary>
    public static PartitionRecord FindWinner(ReadOnlySpan<byte> entry)
    {
        var winner = new PartitionRecord { TimestampMs = long.MinValue };
        while (!entry.IsEmpty)
        {
            var record = ReadRecord(ref entry);
            if ((record.TimestampMs, record.Partition).CompareTo((winner.TimestampMs, winner.Partition)) > 0)
            {
                winner = record;
            }
        }

        return winner;
    }

    public static bool HasOnlyTombstones(ReadOnlySpan<byte> entry)
    {
        while (!entry.IsEmpty)
        {
            if (!ReadRecord(ref entry).IsTombstone)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Lists the partition and record key of all stored records but tombstones, also of losers.</summary>
    public static IEnumerable<(int Partition, byte[] Key)> ListRecordKeys(RelationStore store) =>
        store.ScanKeysUpTo([Prefix + 1])
            .Where(storeKey => storeKey[0] == Prefix)
            .SelectMany(storeKey => ReadRecordKeys(store, storeKey));

    private static List<(int Partition, byte[] Key)> ReadRecordKeys(RelationStore store, byte[] storeKey)
    {
        var found = new List<(int Partition, byte[] Key)>();
        ReadOnlySpan<byte> rest = storeKey.AsSpan(1);
        var key = RelationStore.ReadKeyPart(ref rest);
        var isLaterChunk = !rest.IsEmpty;
        if (isLaterChunk || !store.TryRead(storeKey, out var entry))
        {
            return found;
        }

        while (!entry.IsEmpty)
        {
            var record = ReadRecord(ref entry);
            if (!record.IsTombstone)
            {
                found.Add((record.Partition, record.HasRecordKey ? record.RecordKey.ToArray() : key.ToArray()));
            }
        }

        return found;
    }
}
