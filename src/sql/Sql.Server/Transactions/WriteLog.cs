using Microsoft.Win32.SafeHandles;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Transactions;

/// <summary>The records of an open transaction, in memory or, once they are many, in a file. Thread-safe.</summary>
/// <remarks>
/// The log only grows, until a rollback to a savepoint truncates it. So its length at some moment identifies what the
/// transaction had written by then. The keys of a topic are indexed from the first lookup on.
/// </remarks>
/// <param name="directory">Where the file is created; null to keep all records in memory.</param>
internal sealed class WriteLog(MemoryAccount memory, string? directory) : IDisposable
{
    private const long SpillBytes = 1 << 20;
    private const long MaxBytesInMemory = 64 << 20;
    private const long MaxBytesOnDisk = 4L << 30;
    private const int FileBufferBytes = 16 << 10;

    /// <summary>A growing buffer has up to twice the bytes that it holds.</summary>
    private const int BufferGrowth = 2;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _firstPositions = [];
    private readonly Dictionary<string, KeyPositions> _indexes = [];
    private Stream _stream = new MemoryStream();
    private SafeFileHandle? _file;
    private BinaryReader? _reader;
    private BinaryWriter? _writer;
    private long _reservedBytes;
    private bool _isDisposed;

    public long Length { get; private set; }

    public IReadOnlyList<string> Topics
    {
        get
        {
            lock (_lock)
            {
                return [.. _firstPositions.Keys];
            }
        }
    }

    /// <exception cref="SqlException">The transaction is too large for its limit, the memory or the disk.</exception>
    /// <exception cref="Http.RejectedException">The record is too large.</exception>
    public void Append(PendingRecord record)
    {
        RecordSize.Check("row", record.Bytes);
        var maxBytes = directory is null ? MaxBytesInMemory : MaxBytesOnDisk;
        if (Length + record.Bytes > maxBytes)
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded, $"a transaction may write {maxBytes >> 20} MiB. Commit more often.");
        }

        lock (_lock)
        {
            var index = record.Key is null ? null : _indexes.GetValueOrDefault(record.Topic);
            var end = WriteAtEnd(record);
            ReserveMemory(end, moreKeys: index is null ? 0 : 1);
            index?.Add(record.Key!, Length);
            _firstPositions.TryAdd(record.Topic, Length);
            Length = end;
        }
    }

    /// <summary>Whether a record of the topic lies below this length.</summary>
    public bool HasRecords(string topic, long length)
    {
        lock (_lock)
        {
            return _firstPositions.TryGetValue(topic, out var position) && position < length;
        }
    }

    /// <summary>Reads the records below a length, in the order in which they were appended.</summary>
    public IEnumerable<PendingRecord> Read(long length) => Read(0, length);

    /// <summary>Finds the last record of a key below a length.</summary>
    public PendingRecord? FindLatest(Source table, byte[] key, long length)
    {
        lock (_lock)
        {
            if (!HasRecords(table.Topic, length))
            {
                return null;
            }

            var index = GetOrBuildIndex(table);
            return index.FindCandidates(key)
                .Where(position => position < length)
                .Select(position => ReadAt(position, out _))
                .FirstOrDefault(record => index.Comparer.Equals(record.Key, key));
        }
    }

    /// <summary>Forgets the records from this length on. No reader may still use them.</summary>
    public void Truncate(long length)
    {
        lock (_lock)
        {
            foreach (var record in Read(length, Length).Where(record => record.Key is not null))
            {
                _indexes.GetValueOrDefault(record.Topic)?.RemoveFrom(record.Key!, length);
            }

            foreach (var (topic, _) in _firstPositions.Where(first => first.Value >= length))
            {
                _firstPositions.Remove(topic);
            }

            Length = length;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            memory.Add(-_reservedBytes);
            _reservedBytes = 0;
            _indexes.Clear();

            // Closing only the handle drops the buffered bytes, which a full disk could not take.
            _file?.Dispose();
        }
    }

    private IEnumerable<PendingRecord> Read(long from, long end)
    {
        var position = from;
        while (position < end)
        {
            yield return ReadAt(position, out position);
        }
    }

    private PendingRecord ReadAt(long position, out long next)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                throw SqlError.Of(
                    SqlError.ObjectNotInPrerequisiteState,
                    "the uncommitted rows that this cursor reads are gone; declare it again");
            }

            try
            {
                _reader ??= new BinaryReader(_stream);
                SeekTo(position);
                var record = PendingRecord.Read(_reader);
                next = _stream.Position;
                return record;
            }
            catch (IOException e)
            {
                throw CreateDiskError(e);
            }
        }
    }

    /// <returns>The position after the record.</returns>
    private long WriteAtEnd(PendingRecord record)
    {
        try
        {
            if (_stream is MemoryStream buffer && directory is not null && Length + record.Bytes > SpillBytes)
            {
                MoveToFile(buffer, directory);
            }

            _writer ??= new BinaryWriter(_stream);
            SeekTo(Length);
            record.Write(_writer);
            return _stream.Position;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CreateDiskError(e);
        }
    }

    private void SeekTo(long position)
    {
        // Even a seek to the current position flushes a file's buffer.
        if (_stream.Position != position)
        {
            _stream.Position = position;
        }
    }

    private void MoveToFile(MemoryStream buffer, string folder)
    {
        Directory.CreateDirectory(folder);
        var path = Path.Combine(folder, $"transaction-{Guid.NewGuid():N}");
        _file?.Dispose();
        _file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete);

        // A file without a name is gone when the process ends, also after a kill.
        File.Delete(path);
        var file = new FileStream(_file, FileAccess.ReadWrite, FileBufferBytes);
        file.Write(buffer.GetBuffer().AsSpan(0, (int)Length));
        _stream = file;
        _reader = null;
        _writer = null;
    }

    private KeyPositions GetOrBuildIndex(Source table)
    {
        var topic = table.Topic;
        if (_indexes.TryGetValue(topic, out var index))
        {
            return index;
        }

        index = new KeyPositions(new TableKeyComparer(table));
        foreach (var record in Read(_firstPositions[topic], Length))
        {
            if (record.Topic == topic && record.Key is { } key)
            {
                ReserveMemory(Length, moreKeys: index.Count + 1);
                index.Add(key, record.Position);
            }
        }

        _indexes[topic] = index;
        return index;
    }

    private void ReserveMemory(long length, long moreKeys)
    {
        var bytes = _stream is MemoryStream ? BufferGrowth * length : 0;
        bytes += Sizes.Entry * (moreKeys + _indexes.Values.Sum(index => index.Count));
        memory.Add(bytes - _reservedBytes);
        _reservedBytes = bytes;
    }

    private static SqlException CreateDiskError(Exception cause) =>
        new("the node cannot keep the rows of the transaction on its disk; commit more often", cause)
        {
            State = SqlError.DiskFull,
        };

    /// <summary>The positions of a topic's records by the hashes of their keys, so that no key is in memory.</summary>
    private sealed class KeyPositions(TableKeyComparer comparer)
    {
        private readonly Dictionary<int, long> _latest = [];

        /// <summary>For each position, the previous one with the same hash.</summary>
        private readonly Dictionary<long, long> _previous = [];

        public TableKeyComparer Comparer => comparer;

        public long Count => _latest.Count + _previous.Count;

        public void Add(byte[] key, long position)
        {
            var hash = comparer.GetHashCode(key);
            if (_latest.TryGetValue(hash, out var previous))
            {
                _previous[position] = previous;
            }

            _latest[hash] = position;
        }

        /// <returns>The latest first.</returns>
        public IEnumerable<long> FindCandidates(byte[] key)
        {
            var isFound = _latest.TryGetValue(comparer.GetHashCode(key), out var position);
            while (isFound)
            {
                yield return position;
                isFound = _previous.TryGetValue(position, out position);
            }
        }

        /// <summary>Removes the key's candidates from a position on.</summary>
        public void RemoveFrom(byte[] key, long from)
        {
            var hash = comparer.GetHashCode(key);
            while (_latest.TryGetValue(hash, out var position) && position >= from)
            {
                if (_previous.Remove(position, out var previous))
                {
                    _latest[hash] = previous;
                }
                else
                {
                    _latest.Remove(hash);
                }
            }
        }
    }
}
