using Milena.Platform;

namespace Milena.Streams.Disk;

/// <summary>One database.</summary>
internal sealed class RocksMap : IDiskMap
{
    /// <summary>The fewest sorted changes that get a table file of their own, which is synced to the disk.</summary>
    private const int MinChangesPerFile = 10_000;

    private readonly string _path;
    private readonly WriteBuffers _writeBuffers;

    /// <summary>Guards all native calls, because a call on a closed database would crash the process.</summary>
    private readonly Lock _lock = new();

    /// <summary>The open iterators. They must be destroyed before the database.</summary>
    private readonly HashSet<nint> _iterators = [];
    private nint _database;

    /// <param name="savedPath">The folder of a saved database to reopen; null to create an empty one.</param>
    public RocksMap(string path, string? savedPath, WriteBuffers writeBuffers)
    {
        _path = path;
        _writeBuffers = writeBuffers;
        var options = savedPath is null ? RocksOptions.ForNewDatabase : RocksOptions.ForSavedDatabase;
        if (savedPath is null)
        {
            Directory.CreateDirectory(path);
        }
        else
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            Directory.Move(savedPath, path);
        }

        nint error = 0;
        _database = RocksApi.Open(options, path, ref error);
        if (error != 0)
        {
            DeleteFolder(path);
        }

        RocksApi.ThrowIfFailed(error);
    }

    public long Count
    {
        get
        {
            lock (_lock)
            {
                var status = RocksApi.GetProperty(Database, "rocksdb.estimate-num-keys", out var count);
                if (status != 0)
                {
                    throw new IOException($"{_path} cannot estimate its keys.");
                }

                return (long)count;
            }
        }
    }

    private nint Database
    {
        get
        {
            ThrowIfClosed();
            return _database;
        }
    }

    /// <summary>Leaves what cannot be deleted now to the next <see cref="RocksDisk"/> in this folder.</summary>
    public static void DeleteFolder(string path)
    {
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder may be gone already. If it is not, its task must still go on to close its other stores.
        }
    }

    public unsafe byte[]? Get(ReadOnlySpan<byte> key)
    {
        NativeHeap.TrimIfDue();
        lock (_lock)
        {
            nint error = 0;
            var slice = RocksApi.Get(Database, RocksOptions.ForReads, key, (nuint)key.Length, ref error);
            RocksApi.ThrowIfFailed(error);
            if (slice == 0)
            {
                return null;
            }

            try
            {
                return CopyBytes(RocksApi.ReadSlice(slice, out var length), length);
            }
            finally
            {
                RocksApi.DestroySlice(slice);
            }
        }
    }

    public void Write(IEnumerable<KeyValuePair<byte[], byte[]?>> changes)
    {
        NativeHeap.TrimIfDue();
        long bytes;
        lock (_lock)
        {
            using var batch = new RocksBatch(Database);
            ForEachChange(changes, batch.Add);
            batch.Write();
            bytes = batch.WrittenBytes;
        }

        _writeBuffers.RecordWrite(this, bytes)?.BeginFlush();
    }

    /// <summary>
    /// Writes a table file for RocksDB to ingest, which saves the work of the write buffer and most compactions.
    /// </summary>
    public void WriteSorted(IReadOnlyCollection<KeyValuePair<byte[], byte[]?>> changes)
    {
        if (changes.Count < MinChangesPerFile)
        {
            Write(changes);
            return;
        }

        NativeHeap.TrimIfDue();

        // A new name each time: the database may keep the file by a hard link, so it must never be written again.
        var path = Path.Combine(_path, $"sorted-{Guid.NewGuid():N}");
        WriteTableFile(path, changes);
        lock (_lock)
        {
            nint error = 0;
            RocksApi.IngestFiles(Database, [path], 1, RocksOptions.ForIngestion, ref error);
            RocksApi.ThrowIfFailed(error);
        }
    }

    public IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to) =>
        ScanRange(from, to, isReverse: false);

    public IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from, byte[]? to) =>
        ScanRange(to, from, isReverse: true);

    /// <summary>Flushes and closes the database, and moves it to a folder from which it can be reopened.</summary>
    public void Keep(string path)
    {
        lock (_lock)
        {
            nint error = 0;
            RocksApi.Flush(Database, RocksOptions.ForAwaitedFlush, ref error);
            RocksApi.ThrowIfFailed(error);
            CloseDatabase();
        }

        Directory.Move(_path, path);
    }

    public void Dispose()
    {
        CloseDatabase();
        DeleteFolder(_path);
    }

    private static unsafe byte[] CopyBytes(byte* start, nuint length) =>
        new ReadOnlySpan<byte>(start, (int)length).ToArray();

    /// <param name="write">Must not use the key and value arrays after it returns.</param>
    private static void ForEachChange(IEnumerable<KeyValuePair<byte[], byte[]?>> changes, Action<byte[], byte[]?> write)
    {
        if (changes is SortedEntries packed)
        {
            packed.ForEach(write);
            return;
        }

        foreach (var (key, value) in changes)
        {
            write(key, value);
        }
    }

    private static void WriteTableFile(string path, IEnumerable<KeyValuePair<byte[], byte[]?>> changes)
    {
        var writer = RocksApi.CreateFileWriter(RocksOptions.ForFiles, RocksOptions.ForNewDatabase);
        try
        {
            nint error = 0;
            RocksApi.OpenFile(writer, path, ref error);
            RocksApi.ThrowIfFailed(error);
            ForEachChange(changes, (key, value) => AppendToTableFile(writer, key, value));
            RocksApi.FinishFile(writer, ref error);
            RocksApi.ThrowIfFailed(error);
        }
        finally
        {
            RocksApi.DestroyFileWriter(writer);
        }
    }

    private static void AppendToTableFile(nint writer, byte[] key, byte[]? value)
    {
        nint error = 0;
        if (value is null)
        {
            RocksApi.DeleteInFile(writer, key, (nuint)key.Length, ref error);
        }
        else
        {
            RocksApi.PutInFile(writer, key, (nuint)key.Length, value, (nuint)value.Length, ref error);
        }

        RocksApi.ThrowIfFailed(error);
    }

    private static void Seek(nint iterator, byte[]? first, bool isReverse)
    {
        switch (first, isReverse)
        {
            case (null, false):
                RocksApi.SeekFirst(iterator);
                break;
            case (null, true):
                RocksApi.SeekLast(iterator);
                break;
            case ({ } key, false):
                RocksApi.SeekAtOrAfter(iterator, key, (nuint)key.Length);
                break;
            case ({ } key, true):
                RocksApi.SeekAtOrBefore(iterator, key, (nuint)key.Length);
                break;
        }
    }

    /// <summary>Another map's writer may call this, so the database may have been closed since.</summary>
    private void BeginFlush()
    {
        lock (_lock)
        {
            if (_database != 0)
            {
                nint error = 0;
                RocksApi.Flush(_database, RocksOptions.ForBackgroundFlush, ref error);

                // A database that cannot flush refuses its next write, so its own writer gets this error.
                RocksApi.Free(error);
            }
        }
    }

    private void CloseDatabase()
    {
        _writeBuffers.Forget(this);
        lock (_lock)
        {
            if (_database == 0)
            {
                return;
            }

            foreach (var iterator in _iterators)
            {
                RocksApi.DestroyIterator(iterator);
            }

            _iterators.Clear();
            RocksApi.Close(_database);
            _database = 0;
        }
    }

    private IEnumerable<KeyValuePair<byte[], byte[]>> ScanRange(byte[]? first, byte[]? last, bool isReverse)
    {
        var iterator = OpenIterator(first, isReverse);
        try
        {
            while (ReadNextEntry(iterator, last, isReverse) is { } entry)
            {
                yield return entry;
            }
        }
        finally
        {
            CloseIterator(iterator);
        }
    }

    private nint OpenIterator(byte[]? first, bool isReverse)
    {
        NativeHeap.TrimIfDue();
        lock (_lock)
        {
            var iterator = RocksApi.CreateIterator(Database, RocksOptions.ForReads);
            _iterators.Add(iterator);
            Seek(iterator, first, isReverse);
            return iterator;
        }
    }

    private unsafe KeyValuePair<byte[], byte[]>? ReadNextEntry(nint iterator, byte[]? last, bool isReverse)
    {
        lock (_lock)
        {
            ThrowIfClosed();
            if (RocksApi.HasEntry(iterator) == 0)
            {
                // An iterator that cannot read a block looks like one at its end.
                nint error = 0;
                RocksApi.GetIteratorError(iterator, ref error);
                RocksApi.ThrowIfFailed(error);
                return null;
            }

            var key = CopyBytes(RocksApi.ReadKey(iterator, out var keyLength), keyLength);
            var order = last is null ? 0 : key.AsSpan().SequenceCompareTo(last);
            var isPastLastKey = isReverse ? order < 0 : order > 0;
            if (isPastLastKey)
            {
                return null;
            }

            var value = CopyBytes(RocksApi.ReadValue(iterator, out var valueLength), valueLength);
            if (isReverse)
            {
                RocksApi.MovePrevious(iterator);
            }
            else
            {
                RocksApi.MoveNext(iterator);
            }

            return KeyValuePair.Create(key, value);
        }
    }

    private void CloseIterator(nint iterator)
    {
        lock (_lock)
        {
            if (_iterators.Remove(iterator))
            {
                RocksApi.DestroyIterator(iterator);
            }
        }
    }

    private void ThrowIfClosed()
    {
        if (_database == 0)
        {
            throw new StreamsException(
                "The task whose state is read here has ended. Ask again: another task, perhaps of another instance, has the state now.");
        }
    }
}
