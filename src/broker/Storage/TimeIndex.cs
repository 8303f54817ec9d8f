using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Sparse map from timestamps to offsets.</summary>
/// <remarks>
/// An entry, big-endian:
/// <code>
/// byte 0   int64   the largest timestamp so far
/// byte 8   int32   offset of the batch that has it, relative to the segment's base offset
/// </code>
/// </remarks>
internal sealed class TimeIndex(IDisk disk, string path, long baseOffset) : IDisposable
{
    public const int EntryBytes = 12;
    private readonly IndexFile _entries = new(disk, path, EntryBytes, keyBytes: sizeof(long));

    public IndexFile File => _entries;
    public int Count => _entries.Count;

    public bool TryOpen()
    {
        if (!_entries.TryOpenSealed())
        {
            return false;
        }

        if (Count == 0)
        {
            return true;
        }

        var (timestamp, offset) = ReadEntry(Count - 1);
        if (offset < baseOffset)
        {
            return false;
        }

        return Count == 1 || ReadEntry(0).Timestamp < timestamp;
    }

    /// <summary>
    /// Appends an entry only if its timestamp is later than the last entry's and its offset is not lower, so that both
    /// fields ascend.
    /// </summary>
    public void MaybeAppend(long timestamp, long offset)
    {
        if (Count > 0)
        {
            var last = ReadEntry(Count - 1);
            if (timestamp <= last.Timestamp || offset < last.Offset)
            {
                return;
            }
        }
        else if (timestamp < 0)
        {
            return;
        }
        Span<byte> entry = stackalloc byte[EntryBytes];
        BinaryPrimitives.WriteInt64BigEndian(entry, timestamp);
        BinaryPrimitives.WriteInt32BigEndian(entry[8..], checked((int)(offset - baseOffset)));
        _entries.Append(entry);
    }

    public (long Timestamp, long Offset) ReadEntry(int index)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        _ = _entries.Read(index, entry);
        return ParseEntry(entry);
    }

    /// <summary>
    /// The last entry, which is a sealed segment's largest timestamp; (-1, base offset) when there is none.
    /// </summary>
    public (long Timestamp, long Offset) Last
    {
        get
        {
            var count = Count;
            return count > 0 ? ReadEntry(count - 1) : (RecordBatchHeader.None, baseOffset);
        }
    }

    /// <summary>
    /// The entry from which to look for the first timestamp of at least <paramref name="timestamp"/>; null for the
    /// start.
    /// </summary>
    public (long Timestamp, long Offset)? Floor(long timestamp)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        var index = _entries.Floor(timestamp - 1, entry);
        return index < 0 ? null : ParseEntry(entry);
    }

    public IEnumerable<(long Timestamp, long Offset)> Entries() => _entries.Entries(ParseEntry);

    /// <summary>Drops the entries of <paramref name="offset"/> and above.</summary>
    public void TruncateTo(long offset)
    {
        var low = 0;
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (ReadEntry(middle).Offset < offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }
        _entries.Truncate(low);
    }

    public void Dispose() => _entries.Dispose();

    private (long Timestamp, long Offset) ParseEntry(ReadOnlySpan<byte> entry) =>
        (BinaryPrimitives.ReadInt64BigEndian(entry), baseOffset + BinaryPrimitives.ReadInt32BigEndian(entry[8..]));
}
