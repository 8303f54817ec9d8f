using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Platform;
using RocksDbSharp;

namespace Milena.Streams.Disk;

/// <summary>
/// Keeps state that does not fit into memory in RocksDB. If a folder is given, the state also survives restarts.
/// </summary>
public sealed partial class RocksDisk : IStateDisk
{
    /// <summary>
    /// How much of a store's name its folder shows. On Windows, native code may be limited to paths of 260 characters.
    /// </summary>
    private const int MaxNameLength = 32;

    private readonly string _folder;

    /// <summary>Deletes the databases that killed processes have left in the folder.</summary>
    /// <param name="folder">
    /// The parent of the database folders, one for each store that needs the disk. Several processes may share it.
    /// Null to use a subfolder of the system's temporary folder.
    /// </param>
    public RocksDisk(string? folder = null)
    {
        Folder = folder;
        _folder = folder ?? Path.Combine(Path.GetTempPath(), "milena-streams");
        if (Directory.Exists(_folder))
        {
            foreach (var path in Directory.EnumerateDirectories(_folder)
                .Where(path => DatabaseFolderPattern.IsMatch(path)))
            {
                DeleteIfAbandoned(path);
            }
        }
    }

    /// <inheritdoc/>
    public string? Folder { get; }

    /// <summary>Matches the process id and the GUID at the end of a database folder's name.</summary>
    [GeneratedRegex(@"-\d+-[0-9a-f]{32}$")]
    private static partial Regex DatabaseFolderPattern { get; }

    /// <inheritdoc/>
    public IDiskMap Open(string name) => new Map(CreateDatabasePath(name), savedPath: null);

    /// <inheritdoc/>
    public IDiskMap Reopen(string name, string path) => new Map(CreateDatabasePath(name), path);

    private string CreateDatabasePath(string name)
    {
        var label = FileNames.ToPortable(name[..Math.Min(name.Length, MaxNameLength)]);
        return Path.Combine(_folder, $"{label}-{Environment.ProcessId}-{Guid.NewGuid():N}");
    }

    /// <summary>
    /// Deletes a database unless a process has it open. An open database is locked, and the operating system releases
    /// the lock when the process ends.
    /// </summary>
    private static void DeleteIfAbandoned(string path)
    {
        // RocksDB writes CURRENT after it has taken the lock. If the file is missing, a process may be about to open
        // this database.
        if (!File.Exists(Path.Combine(path, "CURRENT")))
        {
            return;
        }

        var options = new DbOptions();
        Native.Instance.rocksdb_destroy_db(options.Handle, path, out var error);
        GC.KeepAlive(options);
        if (error != IntPtr.Zero)
        {
            Native.Instance.rocksdb_free(error);
            return;
        }

        // Destroying the database does not delete a table file that was written but not yet ingested.
        DeleteFolder(path);
    }

    private static void DeleteFolder(string path)
    {
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (DirectoryNotFoundException)
        {
            // Map.Keep has moved the folder, or RocksDB or another process has deleted it as abandoned.
        }
    }

    private sealed class Map : IDiskMap
    {
        /// <summary>
        /// A small write buffer, because stores use the disk only when memory is full. RocksDB's default is 64 MB per
        /// store.
        /// </summary>
        private const ulong WriteBufferBytes = 8 << 20;

        /// <summary>
        /// The fewest sorted changes that get a table file of their own, which is synced to the disk.
        /// </summary>
        private const int MinChangesPerFile = 10_000;

        /// <summary>
        /// The share of a write buffer for its Bloom filter, which saves the search for a key that is not in it.
        /// </summary>
        private const double WriteBufferFilterRatio = 0.02;

        private const int BloomFilterBitsPerKey = 10;

        /// <summary>
        /// One cache for the process, since stores keep their recent entries themselves. RocksDB's default is 32 MB per
        /// store.
        /// </summary>
        private static readonly Cache BlockCache = Cache.CreateLru(32 << 20);

        private readonly string _path;
        private readonly RocksDb _database;

        /// <summary>
        /// The open iterators. They must be disposed before the database, or the process crashes. Also the lock for the
        /// iterators and the database.
        /// </summary>
        private readonly HashSet<Iterator> _iterators = [];
        private readonly WriteOptions _writeWithoutWal = new WriteOptions().DisableWal(1);
        private bool _isClosed;

        /// <param name="savedPath">The folder of a saved database to reopen; null to create an empty one.</param>
        public Map(string path, string? savedPath)
        {
            _path = path;
            if (savedPath is null)
            {
                Directory.CreateDirectory(path);
            }
            else
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                Directory.Move(savedPath, path);
            }

            var options = new DbOptions()
                .SetCreateIfMissing(savedPath is null)
                .SetWriteBufferSize(WriteBufferBytes)
                .SetBlockBasedTableFactory(CreateTableOptions());
            // Do not flush on close: the files are deleted anyway, unless Keep has already flushed them.
            Native.Instance.rocksdb_options_set_avoid_flush_during_shutdown(options.Handle, 1);
            Native.Instance.rocksdb_options_set_memtable_prefix_bloom_size_ratio(
                options.Handle, WriteBufferFilterRatio);
            Native.Instance.rocksdb_options_set_memtable_whole_key_filtering(options.Handle, 1);
            _database = RocksDb.Open(options, path);
        }

        public long Count =>
            long.Parse(_database.GetProperty("rocksdb.estimate-num-keys"), CultureInfo.InvariantCulture);

        public byte[]? Get(ReadOnlySpan<byte> key) => _database.Get(key);

        public void Write(IEnumerable<KeyValuePair<byte[], byte[]?>> changes)
        {
            using var batch = new WriteBatch();
            ForEachChange(changes, (key, value) =>
            {
                if (value is null)
                {
                    batch.Delete(key);
                }
                else
                {
                    batch.Put(key, value);
                }
            });

            _database.Write(batch, _writeWithoutWal);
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

            // A new name each time: the database may keep the file by a hard link, so it must never be written again.
            var path = Path.Combine(_path, $"sorted-{Guid.NewGuid():N}");
            using (var file = new SstFileWriter(
                new EnvOptions(), new ColumnFamilyOptions().SetBlockBasedTableFactory(CreateTableOptions())))
            {
                file.Open(path);
                ForEachChange(changes, (key, value) =>
                {
                    if (value is null)
                    {
                        file.Delete(key);
                    }
                    else
                    {
                        file.Put(key, value);
                    }
                });

                file.Finish();
            }

            var ingestOptions = new IngestExternalFileOptions().SetMoveFiles(true);
            _database.IngestExternalFiles([path], ingestOptions);
            GC.KeepAlive(ingestOptions);
        }

        public IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to) =>
            ScanRange(from, to, isReverse: false);

        public IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from, byte[]? to) =>
            ScanRange(to, from, isReverse: true);

        /// <summary>Flushes and closes the database, and moves it to a folder from which it can be reopened.</summary>
        public void Keep(string path)
        {
            _database.Flush(new FlushOptions().SetWaitForFlush(true));
            CloseDatabase();
            Directory.Move(_path, path);
        }

        public void Dispose()
        {
            CloseDatabase();
            DeleteFolder(_path);
        }

        /// <param name="write">Must not use the key and value arrays after it returns.</param>
        private static void ForEachChange(
            IEnumerable<KeyValuePair<byte[], byte[]?>> changes, Action<byte[], byte[]?> write)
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

        private static BlockBasedTableOptions CreateTableOptions() =>
            new BlockBasedTableOptions()
                .SetBlockCache(BlockCache)
                .SetFilterPolicy(BloomFilterPolicy.Create(BloomFilterBitsPerKey, false));

        private void CloseDatabase()
        {
            lock (_iterators)
            {
                if (_isClosed)
                {
                    return;
                }

                _isClosed = true;
                foreach (var iterator in _iterators)
                {
                    iterator.Dispose();
                }

                _iterators.Clear();
                _database.Dispose();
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

        private Iterator OpenIterator(byte[]? first, bool isReverse)
        {
            lock (_iterators)
            {
                ThrowIfClosed();
                var iterator = _database.NewIterator();
                _iterators.Add(iterator);
                if (first is null)
                {
                    return isReverse ? iterator.SeekToLast() : iterator.SeekToFirst();
                }

                return isReverse ? iterator.SeekForPrev(first) : iterator.Seek(first);
            }
        }

        private KeyValuePair<byte[], byte[]>? ReadNextEntry(Iterator iterator, byte[]? last, bool isReverse)
        {
            lock (_iterators)
            {
                ThrowIfClosed();
                if (!iterator.Valid())
                {
                    // An iterator that cannot read a block looks like one at its end. This call throws the error, if
                    // there is one.
                    Native.Instance.rocksdb_iter_get_error(iterator.Handle);
                    return null;
                }

                var entry = KeyValuePair.Create(iterator.Key(), iterator.Value());
                if (isReverse)
                {
                    iterator.Prev();
                }
                else
                {
                    iterator.Next();
                }

                if (last is null)
                {
                    return entry;
                }

                var order = entry.Key.AsSpan().SequenceCompareTo(last);
                var isPastLastKey = isReverse ? order < 0 : order > 0;
                return isPastLastKey ? null : entry;
            }
        }

        private void CloseIterator(Iterator iterator)
        {
            lock (_iterators)
            {
                if (_iterators.Remove(iterator))
                {
                    iterator.Dispose();
                }
            }
        }

        private void ThrowIfClosed()
        {
            if (_isClosed)
            {
                throw new StreamsException(
                    "The task whose state is read here has ended. Ask again: another task, perhaps of another instance, has the state now.");
            }
        }
    }
}
