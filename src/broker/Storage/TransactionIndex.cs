using System.Buffers.Binary;
using System.Collections.Immutable;

namespace Milena.Storage;

/// <summary>A transaction whose records a READ_COMMITTED reader has to skip.</summary>
/// <param name="LastOffset">The offset of its ABORT marker.</param>
/// <param name="LastStableOffset">The last stable offset when the marker was written: no other transaction was open below it.</param>
public readonly record struct AbortedTransaction(long ProducerId, long FirstOffset, long LastOffset, long LastStableOffset);

/// <summary>The aborted transactions whose marker lies in one segment, in the order of the markers: int16 version 0 and four int64 each.</summary>
/// <remarks>A segment without aborted transactions has no such file.</remarks>
internal sealed class TransactionIndex(IDisk disk, string path) : IDisposable
{
    public const int EntryBytes = 34;
    private const int LastOffsetAt = 18;
    private const int EntriesAtOnce = 64;
    private const short Version = 0;
    private readonly IndexFile _entries = new(disk, path, EntryBytes, keyBytes: sizeof(long), keyAt: LastOffsetAt, mayBeMissing: true);

    public IndexFile File => _entries;

    /// <summary>The offset of the last marker; -1 if there is none.</summary>
    public long LastOffset => _entries.Count is var count and > 0 ? At(count - 1).LastOffset : -1;

    /// <summary>False if the file is damaged and must be rebuilt.</summary>
    public bool TryOpen()
    {
        if (!disk.FileExists(_entries.Path)) return true;
        if (!_entries.TryOpenSealed()) return false;
        Span<byte> entries = stackalloc byte[EntriesAtOnce * EntryBytes];
        long last = -1;
        for (int at = 0, read; (read = _entries.Read(at, entries)) > 0; at += read)
        {
            for (var i = 0; i < read; i++)
            {
                var entry = entries.Slice(i * EntryBytes, EntryBytes);
                var offset = Parse(entry).LastOffset;
                if (BinaryPrimitives.ReadInt16BigEndian(entry) != Version || offset <= last) return false;
                last = offset;
            }
        }
        return true;
    }

    public void Append(in AbortedTransaction aborted)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        BinaryPrimitives.WriteInt16BigEndian(entry, Version);
        BinaryPrimitives.WriteInt64BigEndian(entry[2..], aborted.ProducerId);
        BinaryPrimitives.WriteInt64BigEndian(entry[10..], aborted.FirstOffset);
        BinaryPrimitives.WriteInt64BigEndian(entry[LastOffsetAt..], aborted.LastOffset);
        BinaryPrimitives.WriteInt64BigEndian(entry[26..], aborted.LastStableOffset);
        _entries.Append(entry);
    }

    /// <summary>Adds the transactions that a reader of these offsets has to skip to <paramref name="found"/>.</summary>
    /// <returns>False if later segments cannot hold more such transactions.</returns>
    public bool Find(long fromOffset, long toExclusive, ImmutableArray<AbortedTransaction>.Builder found)
    {
        if (_entries.Count == 0) return true;
        Span<byte> entries = stackalloc byte[EntriesAtOnce * EntryBytes];
        var first = _entries.Floor(fromOffset - 1, entries[..EntryBytes]) + 1;
        for (int at = first, read; (read = _entries.Read(at, entries)) > 0; at += read)
        {
            for (var i = 0; i < read; i++)
            {
                var aborted = Parse(entries.Slice(i * EntryBytes, EntryBytes));
                // A marker is never at offset 0. These are the zeros of an entry that a concurrent truncation has removed.
                if (aborted.LastOffset == 0) return false;
                if (aborted.FirstOffset < toExclusive) found.Add(aborted);
                // No transaction was open below this last stable offset, so those with later markers begin above the range.
                if (aborted.LastStableOffset >= toExclusive) return false;
            }
        }
        return true;
    }

    /// <summary>Drops the transactions whose marker is at <paramref name="offset"/> or above.</summary>
    public void TruncateTo(long offset)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        _entries.Truncate(_entries.Floor(offset - 1, entry) + 1);
    }

    public void Dispose() => _entries.Dispose();

    private AbortedTransaction At(int index)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        _ = _entries.Read(index, entry);
        return Parse(entry);
    }

    private static AbortedTransaction Parse(ReadOnlySpan<byte> entry) => new(
        BinaryPrimitives.ReadInt64BigEndian(entry[2..]),
        BinaryPrimitives.ReadInt64BigEndian(entry[10..]),
        BinaryPrimitives.ReadInt64BigEndian(entry[LastOffsetAt..]),
        BinaryPrimitives.ReadInt64BigEndian(entry[26..]));
}
