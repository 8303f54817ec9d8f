using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Milena.Storage;

/// <summary>
/// A file of fixed-size entries in ascending order of one field, the key. All indexes of a segment use it.
/// </summary>
/// <remarks>
/// The newest entries of an active segment (at most one block) are in memory; older entries are in the file. The newest
/// are written when the segment is sealed, flushed or closed; after a crash the index is rebuilt from the log. A lookup
/// does a binary search in the file until the remaining range fits into one block on the stack, and then reads that
/// block at once. There is one writer. Readers need no lock, because entries in memory never change: after a
/// truncation, readers keep the old array.
/// </remarks>
/// <param name="keyBytes">4 or 8: a big-endian integer.</param>
/// <param name="keyAt">The position of the key within an entry.</param>
/// <param name="mayBeMissing">Whether an index without entries needs no file.</param>
internal sealed class IndexFile(
    IDisk disk, string path, int entryBytes, int keyBytes, int keyAt = 0, bool mayBeMissing = false) : IDisposable
{
    private const int FirstCapacity = 8;
    private const int BlockBytes = 4096;

    /// <summary>The bytes after the last entry that mark the file as incomplete during a rebuild.</summary>
    private const int RebuildMarkerBytes = 1;

    private readonly int _maxEntriesInMemory = BlockBytes / entryBytes;
    private readonly LazyFile _file = new(disk, path, keepOpen: false);
    private readonly Lock _persistLock = new();
    private volatile Tail _tail = Tail.CreateSealed(0);
    private bool _writable;
    private int _persistedCount;

    // After a failed write, the file may hold a part of the entries that follow the persisted ones.
    private bool _mayHaveTornEnd;

    // True while a lost index is rebuilt. The file's length is then not a multiple of the entry size, so that after a
    // crash the next process does not mistake the partial index for a complete one.
    private bool _isBeingRebuilt;

    public int Count => _tail.Count;
    public string Path => _file.Path;
    public int SizeInBytes => Count * entryBytes;

    /// <summary>
    /// Takes the entry count from the file's length. False if the file is missing or does not hold a whole number of
    /// entries.
    /// </summary>
    public bool TryOpenSealed()
    {
        if (!disk.FileExists(Path))
        {
            return false;
        }

        var length = disk.FileLength(Path);
        _persistedCount = (int)(length / entryBytes);
        _tail = Tail.CreateSealed(_persistedCount);
        return length % entryBytes == 0;
    }

    /// <summary>Lets more entries be appended.</summary>
    public void MakeWritable()
    {
        if (_writable)
        {
            return;
        }

        _tail = ReadTail(Count);
        _writable = true;
    }

    /// <summary>Discards all entries, including those in the file, whose content may be invalid.</summary>
    /// <param name="rebuild">
    /// The segment already holds records. The index counts as incomplete until it is sealed or flushed.
    /// </param>
    public void MakeEmptyAndWritable(bool rebuild = false)
    {
        lock (_persistLock)
        {
            _tail = Tail.CreateSealed(0);
            _writable = true;
            _persistedCount = 0;
            _isBeingRebuilt = rebuild;

            // If an optional index file exists and is empty, it was truncated. That may not be durable yet, so the
            // file must count as written.
            var wasEmptied = rebuild && mayBeMissing && disk.FileExists(Path);
            if (wasEmptied || disk.FileLength(Path) > 0)
            {
                var length = rebuild ? RebuildMarkerBytes : 0;
                _file.SetLength(length);
            }
        }
    }

    public void Append(ReadOnlySpan<byte> entry)
    {
        var tail = _tail;
        var position = (tail.Count - tail.FirstIndex) * entryBytes;
        if (position == tail.Entries.Length)
        {
            position = EnsureCapacity(ref tail);
        }

        entry.CopyTo(tail.Entries.AsSpan(position));
        tail.Count++;
    }

    public void Truncate(int count)
    {
        if (count >= Count)
        {
            return;
        }

        lock (_persistLock)
        {
            // New entries go to a new array, so that a reader can finish with the old one.
            if (count > _tail.FirstIndex)
            {
                _tail = CopyTail(_tail, _tail.FirstIndex, count, capacity: count - _tail.FirstIndex);
            }
            else
            {
                _tail = ReadTail(count);
            }

            _writable = true;
            if (_persistedCount <= count && !_mayHaveTornEnd)
            {
                return;
            }

            _persistedCount = Math.Min(_persistedCount, count);
            _file.SetLength((long)_persistedCount * entryBytes);
        }
    }

    /// <summary>
    /// Reads entries from <paramref name="index"/> on: as many as fit, either from the file or from memory.
    /// </summary>
    /// <returns>
    /// The number of entries. An entry that a concurrent truncation removed reads as zeros, which mean the segment's
    /// start.
    /// </returns>
    public int Read(int index, Span<byte> entries)
    {
        var tail = _tail;
        var isInFile = index < tail.FirstIndex;
        var endIndex = isInFile ? tail.FirstIndex : tail.Count;
        var count = Math.Min(entries.Length / entryBytes, endIndex - index);
        if (count <= 0)
        {
            entries.Clear();
            return 0;
        }
        var destination = entries[..(count * entryBytes)];
        if (isInFile)
        {
            ReadEntriesFromFile(_file, index, destination);
        }
        else
        {
            tail.Entries.AsSpan((index - tail.FirstIndex) * entryBytes, destination.Length).CopyTo(destination);
        }

        return count;
    }

    /// <summary>Reads the entries that the index has now, a block at a time.</summary>
    public IEnumerable<T> Entries<T>(Func<ReadOnlySpan<byte>, T> parse)
    {
        var block = new byte[_maxEntriesInMemory * entryBytes];
        var count = Count;
        var index = 0;
        while (index < count)
        {
            var entriesRead = Math.Min(Read(index, block), count - index);
            if (entriesRead <= 0)
            {
                yield break;
            }

            for (var i = 0; i < entriesRead; i++)
            {
                yield return parse(block.AsSpan(i * entryBytes, entryBytes));
            }

            index += entriesRead;
        }
    }

    /// <summary>Finds the last entry whose key is not above <paramref name="key"/>.</summary>
    /// <param name="entry">Receives the entry; unchanged if there is none.</param>
    /// <returns>Its index; -1 when there is none.</returns>
    public int Floor(long key, Span<byte> entry)
    {
        var tail = _tail;
        var found = FindFloorInBlock(tail.Entries.AsSpan(0, (tail.Count - tail.FirstIndex) * entryBytes), key, entry);
        if (found >= 0)
        {
            return tail.FirstIndex + found;
        }

        if (tail.FirstIndex == 0)
        {
            return -1;
        }

        var file = _file.Hold();
        try
        {
            return FindFloorInFile(file, tail.FirstIndex, key, entry);
        }
        finally
        {
            _file.Release();
        }
    }

    /// <summary>
    /// Writes the entries that are not in the file yet; with <paramref name="sync"/>, makes them durable. May run
    /// concurrently with the writer, which never waits for the sync.
    /// </summary>
    public void Persist(bool sync) => Persist(sync, endsRebuild: true);

    /// <summary>
    /// Ends a rebuild, without a sync. An index without entries gets its file only when it is flushed or sealed.
    /// </summary>
    public void WriteRebuilt()
    {
        if (Count > 0 || disk.FileExists(Path))
        {
            Persist(sync: false);
        }
        else
        {
            _isBeingRebuilt = false;
        }
    }

    private void Persist(bool sync, bool endsRebuild)
    {
        lock (_persistLock)
        {
            var tail = _tail;
            var count = tail.Count;
            var fileLength = (long)count * entryBytes;

            // Create the file even without entries: a segment without an index would be read completely at the next
            // start.
            if (_persistedCount < count || IsRequiredFileMissing())
            {
                if (_isBeingRebuilt && !endsRebuild)
                {
                    _file.SetLength(fileLength + RebuildMarkerBytes);
                }

                _mayHaveTornEnd = true;
                var newEntriesStart = (_persistedCount - tail.FirstIndex) * entryBytes;
                var newEntries = tail.Entries.AsSpan(newEntriesStart, (count - _persistedCount) * entryBytes);
                _file.Write((long)_persistedCount * entryBytes, newEntries);
                _mayHaveTornEnd = false;
                _persistedCount = count;
            }
            if (_isBeingRebuilt && endsRebuild)
            {
                _isBeingRebuilt = false;
                if (disk.FileLength(Path) != fileLength)
                {
                    _file.SetLength(fileLength);
                }
            }
        }
        if (sync)
        {
            _file.SyncWritten();
        }
    }

    private bool IsRequiredFileMissing() => _writable && !mayBeMissing && !disk.FileExists(Path);

    /// <summary>Writes all entries to the file and frees their memory. No more entries can be appended.</summary>
    public void Seal()
    {
        Persist(sync: false);
        _tail = Tail.CreateSealed(Count);
        _writable = false;
    }

    public void Rename(string path) => _file.Rename(path);

    /// <inheritdoc cref="LazyFile.PreventReopen"/>
    public void PreventReopen() => _file.PreventReopen();

    public void Delete() => _file.Delete();

    public void Dispose() => _file.Dispose();

    /// <returns>The position of the next entry in the new tail's array.</returns>
    private int EnsureCapacity(ref Tail tail)
    {
        if (!_writable)
        {
            throw new InvalidOperationException($"The index '{Path}' is sealed.");
        }

        var entriesInMemory = tail.Count - tail.FirstIndex;
        var first = tail.FirstIndex;
        if (entriesInMemory >= _maxEntriesInMemory)
        {
            Persist(sync: false, endsRebuild: false);
            // Keep the newer half in memory, because most lookups are near the log's end.
            first = tail.Count - (_maxEntriesInMemory / 2);
        }

        var capacity = Math.Clamp(entriesInMemory * 2, FirstCapacity, _maxEntriesInMemory);
        tail = CopyTail(tail, first, tail.Count, capacity);
        _tail = tail;
        return (tail.Count - first) * entryBytes;
    }

    private Tail CopyTail(Tail tail, int first, int count, int capacity)
    {
        var entries = new byte[capacity * entryBytes];
        tail.Entries.AsSpan((first - tail.FirstIndex) * entryBytes, (count - first) * entryBytes).CopyTo(entries);
        return new Tail(first, entries, count);
    }

    private Tail ReadTail(int count)
    {
        var first = Math.Max(0, count - (_maxEntriesInMemory / 2));
        var entries = new byte[(count - first) * entryBytes];
        if (entries.Length > 0 && _file.Read((long)first * entryBytes, entries) != entries.Length)
        {
            throw new IOException($"The index '{Path}' is shorter than it was.");
        }
        return new Tail(first, entries, count);
    }

    private void ReadEntriesFromFile(IDiskFile file, int index, Span<byte> entries)
    {
        var bytesRead = file.Read((long)index * entryBytes, entries);
        entries[bytesRead..].Clear();
    }

    // Entries that a concurrent truncation removes read as zeros, as in Read.
    [SkipLocalsInit]
    private int FindFloorInFile(IDiskFile file, int count, long key, Span<byte> entry)
    {
        Span<byte> block = stackalloc byte[BlockBytes];
        int low = 0, high = count;
        while ((high - low) * entryBytes > BlockBytes)
        {
            var middle = (low + high) >>> 1;
            var probe = block[..entryBytes];
            ReadEntriesFromFile(file, middle, probe);
            if (ReadKey(probe) <= key)
            {
                low = middle;
            }
            else
            {
                high = middle;
            }
        }
        block = block[..((high - low) * entryBytes)];
        ReadEntriesFromFile(file, low, block);
        var found = FindFloorInBlock(block, key, entry);
        return found < 0 ? -1 : low + found;
    }

    private int FindFloorInBlock(ReadOnlySpan<byte> entries, long key, Span<byte> entry)
    {
        int low = 0, high = (entries.Length / entryBytes) - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (ReadKey(entries[(middle * entryBytes)..]) <= key)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }
        if (high >= 0)
        {
            entries.Slice(high * entryBytes, entryBytes).CopyTo(entry);
        }

        return high;
    }

    private long ReadKey(ReadOnlySpan<byte> entry)
    {
        if (keyBytes == sizeof(int))
        {
            return BinaryPrimitives.ReadInt32BigEndian(entry[keyAt..]);
        }

        return BinaryPrimitives.ReadInt64BigEndian(entry[keyAt..]);
    }

    /// <summary>The entries in memory. Those before number <paramref name="first"/> are in the file.</summary>
    private sealed class Tail(int first, byte[] entries, int count)
    {
        /// <summary>
        /// The number of all entries, including those in the file. It is raised after an entry is written, so that
        /// readers see only whole entries.
        /// </summary>
        public volatile int Count = count;

        public int FirstIndex => first;
        public byte[] Entries => entries;

        public static Tail CreateSealed(int count) => new(count, [], count);
    }
}
