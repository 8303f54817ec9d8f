using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Holds the records of a stream join that have no partner yet, until their window closes.</summary>
/// <remarks>
/// The format is that of Kafka Streams. Numbers are big-endian.
/// <code>
/// key    int64  timestamp
///        byte   side: 1 for the stream on which the join was called, 0 for the other
///        bytes  the record's key
/// value  byte   1
///        int32  number of elements
///        for each element:
///          int32  length of the next two fields
///          byte   side
///          bytes  the record's value
/// </code>
/// </remarks>
internal sealed class UnmatchedStore<TKey>(string name, ISerde<TKey> keys, Changelog? changelog, SortedMap entries)
    : IManagedStore
{
    private const int SideOffset = sizeof(long);
    private const int KeyOffset = SideOffset + sizeof(byte);
    private const int CountOffset = sizeof(byte);
    private const int ElementsOffset = CountOffset + sizeof(int);
    private const int ElementHeaderBytes = sizeof(int) + sizeof(byte);
    private const byte ThisSide = 1;
    private const byte OtherSide = 0;

    private static readonly byte[] EmptyList = [1, 0, 0, 0, 0];

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);

    public string Name => name;

    /// <summary>The highest timestamp that either side of the join has seen.</summary>
    public long LatestMs { get; set; } = -1;

    /// <summary>
    /// The timestamp that schedules the next search. New records cause no search while a record with this timestamp
    /// can still find a partner.
    /// </summary>
    public long NextSearchMs { get; private set; } = long.MaxValue;

    private IEnumerable<Waiting> WaitingRecords =>
        entries.EnumerateUnlocked().Select(pair => new Waiting(pair.Key, pair.Value));

    public void Add(TKey key, long timestampMs, bool isThis, ReadOnlySpan<byte> value, long recordTimeMs)
    {
        NextSearchMs = Math.Min(NextSearchMs, timestampMs);
        var storeKey = CreateStoreKey(key, timestampMs, isThis);
        var list = AppendElement(entries.Get(storeKey) ?? EmptyList, storeKey[SideOffset], value);
        entries.Put(storeKey, list);
        changelog?.Write(storeKey, list, recordTimeMs);
    }

    /// <summary>Removes the records that have found a partner.</summary>
    public void Remove(TKey key, long timestampMs, bool isThis, long recordTimeMs)
    {
        var storeKey = CreateStoreKey(key, timestampMs, isThis);
        if (entries.Get(storeKey) is not null)
        {
            Remove(storeKey, recordTimeMs);
        }
    }

    public void Remove(byte[] storeKey, long recordTimeMs)
    {
        entries.Remove(storeKey);
        changelog?.Write(storeKey, null, recordTimeMs);
    }

    /// <summary>The records that can no longer get a partner. The caller may remove each as it goes.</summary>
    /// <param name="thisMs">
    /// How long after a record's time a partner may come, for the side on which the join was called.
    /// </param>
    /// <param name="otherMs">As <paramref name="thisMs"/>, for the other side.</param>
    public IEnumerable<Unmatched<TKey>> FindClosed(long nowMs, long thisMs, long otherMs)
    {
        var shorterWaitMs = Math.Min(thisMs, otherMs);
        if (nowMs <= shorterWaitMs)
        {
            return [];
        }

        // Entries are sorted by time, and those of this time and later are open on either side.
        var firstOpen = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(firstOpen, nowMs - shorterWaitMs);
        return entries.Scan(from: null, firstOpen)
            .Select(pair => new Waiting(pair.Key, pair.Value))
            .Where(entry => entry.IsClosed(nowMs, thisMs, otherMs))
            .Select(ReadUnmatched);
    }

    /// <summary>Sets <see cref="NextSearchMs"/>. The parameters are those of <see cref="FindClosed"/>.</summary>
    public void ScheduleNextSearch(long nowMs, long thisMs, long otherMs) =>
        NextSearchMs = FindNextSearchMs(WaitingRecords, entry => entry.IsClosed(nowMs, thisMs, otherMs));

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        if (value is null)
        {
            entries.Remove(key);
        }
        else
        {
            entries.Put(key, value);
            NextSearchMs = Math.Min(NextSearchMs, BinaryPrimitives.ReadInt64BigEndian(key));
        }
    }

    public void Close() => entries.Close();

    /// <summary>
    /// Scans the records until it has seen an open record of each side, and returns the timestamp of the next record.
    /// If the scan ends first, returns the last record's timestamp. Any time from the oldest open record on would give
    /// the same join results. This choice emits them at the same moment as Kafka Streams does, and examines each record
    /// only a few times.
    /// </summary>
    private static long FindNextSearchMs(IEnumerable<Waiting> waiting, Func<Waiting, bool> isClosed)
    {
        var openSides = new HashSet<bool>();
        var lastMs = long.MaxValue;
        foreach (var record in waiting.SelectMany(entry => Enumerable.Repeat(entry, entry.Count)))
        {
            if (openSides.Count == 2)
            {
                return record.TimestampMs;
            }

            lastMs = record.TimestampMs;
            if (!isClosed(record))
            {
                openSides.Add(record.IsThis);
            }
        }

        return lastMs;
    }

    private static byte[] AppendElement(byte[] list, byte side, ReadOnlySpan<byte> value)
    {
        var extended = new byte[list.Length + ElementHeaderBytes + value.Length];
        list.CopyTo(extended, 0);
        var count = BinaryPrimitives.ReadInt32BigEndian(list.AsSpan(CountOffset));
        BinaryPrimitives.WriteInt32BigEndian(extended.AsSpan(CountOffset), count + 1);

        var element = extended.AsSpan(list.Length);
        BinaryPrimitives.WriteInt32BigEndian(element, sizeof(byte) + value.Length);
        element[sizeof(int)] = side;
        value.CopyTo(element[ElementHeaderBytes..]);
        return extended;
    }

    private static List<byte[]> ReadValues(byte[] list)
    {
        var values = new List<byte[]>();
        var rest = list.AsSpan(ElementsOffset);
        while (rest.Length > 0)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(rest);
            values.Add(rest.Slice(ElementHeaderBytes, length - sizeof(byte)).ToArray());
            rest = rest[(sizeof(int) + length)..];
        }

        return values;
    }

    private Unmatched<TKey> ReadUnmatched(Waiting entry) => new(
        entry.Key, _keys.Read(entry.Key.AsSpan(KeyOffset)), entry.TimestampMs, entry.IsThis, ReadValues(entry.List));

    private byte[] CreateStoreKey(TKey key, long timestampMs, bool isThis)
    {
        using var bytes = _keys.Write(key);
        var storeKey = new byte[KeyOffset + bytes.Span.Length];
        BinaryPrimitives.WriteInt64BigEndian(storeKey, timestampMs);
        storeKey[SideOffset] = isThis ? ThisSide : OtherSide;
        bytes.Span.CopyTo(storeKey.AsSpan(KeyOffset));
        return storeKey;
    }

    /// <summary>The records of one key, time and side, as stored.</summary>
    private readonly record struct Waiting(byte[] Key, byte[] List)
    {
        public long TimestampMs => BinaryPrimitives.ReadInt64BigEndian(Key);
        public bool IsThis => Key[SideOffset] == ThisSide;
        public int Count => BinaryPrimitives.ReadInt32BigEndian(List.AsSpan(CountOffset));

        public bool IsClosed(long nowMs, long thisMs, long otherMs)
        {
            var waitMs = IsThis ? thisMs : otherMs;
            return TimestampMs + waitMs < nowMs;
        }
    }
}

/// <summary>Records of one key, time and side that stay without a partner.</summary>
/// <param name="Entry">The key by which they are removed from the store.</param>
internal sealed record Unmatched<TKey>(
    byte[] Entry, TKey Key, long TimestampMs, bool IsThis, IReadOnlyList<byte[]> Values);
