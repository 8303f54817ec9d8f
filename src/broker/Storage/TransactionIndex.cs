using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>A transaction whose records a READ_COMMITTED reader has to skip.</summary>
/// <param name="LastOffset">The offset of its ABORT marker.</param>
/// <param name="LastStableOffset">
/// The last stable offset when the marker was written: no other transaction was open below it.
/// </param>
public readonly record struct AbortedTransaction(
    long ProducerId, long FirstOffset, long LastOffset, long LastStableOffset);

/// <summary>The aborted transactions whose marker lies in one segment, in the order of the markers.</summary>
/// <remarks>
/// An entry, big-endian:
/// <code>
/// byte  0   int16   version, 0
/// byte  2   int64   producer id
/// byte 10   int64   first offset
/// byte 18   int64   last offset
/// byte 26   int64   last stable offset
/// </code>
/// A segment without aborted transactions has no such file. A changed entry would show aborted records or hide
/// committed ones, and the format has no checksum. So a checksum of each entry stays in memory.
/// </remarks>
internal sealed class TransactionIndex(IDisk disk, string path) : IDisposable
{
    public const int EntryBytes = 34;
    private const int LastOffsetAt = 18;
    private const int EntriesPerRead = 64;
    private const int MinChecksumCapacity = 8;
    private const short Version = 0;
    private readonly IndexFile _entries =
        new(disk, path, EntryBytes, keyBytes: sizeof(long), keyAt: LastOffsetAt, mayBeMissing: true);

    // Each checksum is stored before the entry count is raised, so readers find a checksum for every entry.
    private volatile uint[] _checksums = [];
    private volatile bool _isDamaged;

    public IndexFile File => _entries;

    public bool IsDamaged => _isDamaged;

    /// <summary>The offset of the last marker; -1 if there is none.</summary>
    public long LastOffset
    {
        get
        {
            var count = _entries.Count;
            return count > 0 ? ReadEntry(count - 1).LastOffset : -1;
        }
    }

    /// <summary>
    /// A checksum of all entries. It is inverted for a damaged index, so that the next startup detects the damage too.
    /// </summary>
    public uint Checksum
    {
        get
        {
            var count = _entries.Count;
            var entryChecksums = _checksums.AsSpan(0, Math.Min(count, _checksums.Length));
            var checksum = Crc32C.Compute(MemoryMarshal.AsBytes(entryChecksums));
            return _isDamaged ? ~checksum : checksum;
        }
    }

    /// <summary>False if the file is damaged and must be rebuilt.</summary>
    public bool TryOpen()
    {
        if (!disk.FileExists(_entries.Path))
        {
            return true;
        }

        var hasWholeEntries = _entries.TryOpenSealed();
        _checksums = [.. _entries.Entries(Crc32C.Compute)];
        long previousOffset = -1;
        foreach (var (version, offset) in _entries.Entries(ParseVersionAndLastOffset))
        {
            if (version != Version || offset <= previousOffset)
            {
                return false;
            }

            previousOffset = offset;
        }
        return hasWholeEntries;
    }

    /// <summary>From now on <see cref="Find"/> fails.</summary>
    public void MarkDamaged() => _isDamaged = true;

    /// <summary>Reads the file again. False if it is damaged.</summary>
    public bool Verify() =>
        !_isDamaged && _entries.Entries(Crc32C.Compute).Index().All(entry => IsIntact(entry.Index, entry.Item));

    public IEnumerable<AbortedTransaction> Entries() => _entries.Entries(ParseEntry);

    public void Append(in AbortedTransaction aborted)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        BinaryPrimitives.WriteInt16BigEndian(entry, Version);
        BinaryPrimitives.WriteInt64BigEndian(entry[2..], aborted.ProducerId);
        BinaryPrimitives.WriteInt64BigEndian(entry[10..], aborted.FirstOffset);
        BinaryPrimitives.WriteInt64BigEndian(entry[LastOffsetAt..], aborted.LastOffset);
        BinaryPrimitives.WriteInt64BigEndian(entry[26..], aborted.LastStableOffset);
        var count = _entries.Count;
        var checksums = _checksums;
        if (count >= checksums.Length)
        {
            Array.Resize(ref checksums, Math.Max(MinChecksumCapacity, 2 * count));
        }

        checksums[count] = Crc32C.Compute(entry);
        _checksums = checksums;
        _entries.Append(entry);
    }

    /// <summary>Adds the transactions that a reader of these offsets has to skip to <paramref name="found"/>.</summary>
    /// <returns>False if later segments cannot hold more such transactions.</returns>
    /// <exception cref="InvalidDataException">
    /// An entry is damaged, or a concurrent truncation has removed it.
    /// </exception>
    public bool Find(long fromOffset, long toExclusive, ImmutableArray<AbortedTransaction>.Builder found)
    {
        if (_isDamaged)
        {
            throw CreateDamageException();
        }

        if (_entries.Count == 0)
        {
            return true;
        }

        Span<byte> entries = stackalloc byte[EntriesPerRead * EntryBytes];
        // Begin with the last entry below the range: if that one is intact, damage elsewhere has not misled the search.
        var index = Math.Max(0, _entries.Floor(fromOffset - 1, entries[..EntryBytes]));
        while (true)
        {
            var entriesRead = _entries.Read(index, entries);
            if (entriesRead <= 0)
            {
                return true;
            }

            for (var i = 0; i < entriesRead; i++)
            {
                var entry = entries.Slice(i * EntryBytes, EntryBytes);
                if (!IsIntact(index + i, Crc32C.Compute(entry)))
                {
                    throw CreateDamageException();
                }

                var aborted = ParseEntry(entry);
                if (aborted.LastOffset < fromOffset)
                {
                    continue;
                }

                if (aborted.FirstOffset < toExclusive)
                {
                    found.Add(aborted);
                }

                // No transaction was open below this last stable offset, so those with later markers begin above the
                // range.
                if (aborted.LastStableOffset >= toExclusive)
                {
                    return false;
                }
            }

            index += entriesRead;
        }
    }

    /// <summary>Drops the transactions whose marker is at <paramref name="offset"/> or above.</summary>
    public void TruncateTo(long offset)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        var lastKeptIndex = _entries.Floor(offset - 1, entry);
        _entries.Truncate(lastKeptIndex + 1);
    }

    public void Clear()
    {
        _entries.MakeEmptyAndWritable();
        _isDamaged = false;
    }

    public void Dispose() => _entries.Dispose();

    private bool IsIntact(int index, uint checksum)
    {
        var checksums = _checksums;
        return index < checksums.Length && checksums[index] == checksum;
    }

    private InvalidDataException CreateDamageException() => new($"The transaction index '{_entries.Path}' is damaged.");

    private AbortedTransaction ReadEntry(int index)
    {
        Span<byte> entry = stackalloc byte[EntryBytes];
        _ = _entries.Read(index, entry);
        return ParseEntry(entry);
    }

    private static (short Version, long LastOffset) ParseVersionAndLastOffset(ReadOnlySpan<byte> entry) =>
        (BinaryPrimitives.ReadInt16BigEndian(entry), ParseEntry(entry).LastOffset);

    private static AbortedTransaction ParseEntry(ReadOnlySpan<byte> entry) => new(
        ProducerId: BinaryPrimitives.ReadInt64BigEndian(entry[2..]),
        FirstOffset: BinaryPrimitives.ReadInt64BigEndian(entry[10..]),
        LastOffset: BinaryPrimitives.ReadInt64BigEndian(entry[LastOffsetAt..]),
        LastStableOffset: BinaryPrimitives.ReadInt64BigEndian(entry[26..]));
}
