using System.Buffers.Binary;

namespace Milena.Storage;

/// <summary>Sparse map from offsets to positions in a segment.</summary>
/// <remarks>
/// An entry, big-endian:
/// <code>
/// byte 0   int32   offset, relative to the segment's base offset
/// byte 4   int32   position of the batch that holds it
/// </code>
/// </remarks>
internal sealed class OffsetIndex(IDisk disk, string path, long baseOffset) : IDisposable
{
    public const int EntryBytes = 8;
    private readonly IndexFile _entries = new(disk, path, EntryBytes, keyBytes: sizeof(int));

    public IndexFile File => _entries;
    public int Count => _entries.Count;

    /// <summary>
    /// Opens a sealed index and checks that its last entry fits the segment. False if the index must be rebuilt.
    /// </summary>
    public bool TryOpen(int segmentBytes)
    {
        if (!_entries.TryOpenSealed())
        {
            return false;
        }

        if (Count == 0)
        {
            return true;
        }

        var (offset, position) = ReadEntry(Count - 1);
        var fitsSegment = offset >= baseOffset && position >= 0 && position < segmentBytes;
        if (!fitsSegment)
        {
            return false;
        }

        return Count == 1 || ReadEntry(0).Offset < offset;
    }

    /// <param name="lastOffset">Last offset of the batch at <paramref name="position"/>.</param>
    public void Append(long lastOffset, int position)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        BinaryPrimitives.WriteInt32BigEndian(entry, checked((int)(lastOffset - baseOffset)));
        BinaryPrimitives.WriteInt32BigEndian(entry[4..], position);
        _entries.Append(entry);
    }

    public (long Offset, int Position) ReadEntry(int index)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        _ = _entries.Read(index, entry);
        return ParseEntry(entry);
    }

    /// <summary>
    /// The entry of the largest offset that is not above <paramref name="offset"/>; the segment's start when there is
    /// none.
    /// </summary>
    public (long Offset, int Position) Floor(long offset)
    {
        FloorIndex(offset, out var entry);
        return entry;
    }

    /// <summary>Like <see cref="Floor"/>, with the entry's number: -1 when there is none.</summary>
    public int FloorIndex(long offset, out (long Offset, int Position) found)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        var index = _entries.Floor(offset - baseOffset, entry);
        found = index < 0 ? (baseOffset, 0) : ParseEntry(entry);
        return index;
    }

    public IEnumerable<(long Offset, int Position)> Entries() => _entries.Entries(ParseEntry);

    /// <summary>
    /// The largest indexed batch position that is not above <paramref name="position"/>; 0 if there is none.
    /// </summary>
    public int FloorPosition(int position)
    {
        var low = 0;
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (ReadEntry(middle).Position <= position)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }
        return low == 0 ? 0 : ReadEntry(low - 1).Position;
    }

    /// <summary>Drops the entries of <paramref name="offset"/> and above.</summary>
    public void TruncateTo(long offset)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        var lastKeptIndex = _entries.Floor(offset - 1 - baseOffset, entry);
        _entries.Truncate(lastKeptIndex + 1);
    }

    public void Dispose() => _entries.Dispose();

    private (long Offset, int Position) ParseEntry(ReadOnlySpan<byte> entry) =>
        (baseOffset + BinaryPrimitives.ReadInt32BigEndian(entry), BinaryPrimitives.ReadInt32BigEndian(entry[4..]));
}
