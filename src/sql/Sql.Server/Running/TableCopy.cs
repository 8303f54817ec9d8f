using System.Runtime.InteropServices;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>The <see cref="LatestRecords"/> of each key of a table's topic. Thread-safe.</summary>
/// <remarks>
/// The copy begins in memory, and moves to disk as a whole when the node's memory for state is full. Without a disk it
/// draws from the services' budget. After a lack of memory or a disk error, every call throws that error.
/// </remarks>
/// <param name="windowLength">The number of bytes of the window that ends each key.</param>
/// <param name="state">As <see cref="SqlOptions.SharedState"/>.</param>
internal sealed class TableCopy(string topic, int windowLength, ServiceMemory memory, StateMemory? state)
    : IDisposable, ISpillable
{
    private const string IoError = "58030";

    private readonly Lock _lock = new();
    private readonly MemoryAccount _budget =
        new(memory, $"To be queried, the table in the topic {topic}") { IsLongLived = true };

    private HeapRecords _heap = new(windowLength);
    private long _heapBytes;
    private DiskRecords? _disk;

    /// <summary>The log start offsets, by partition. Replaced as a whole, so that a snapshot can keep them.</summary>
    private Dictionary<int, long> _logStarts = [];

    /// <summary>An upper bound of the entries that are tombstones, or that the log no longer has.</summary>
    private long _deadCount;
    private volatile bool _hidesRows;
    private int _openSnapshots;
    private SqlException? _failure;
    private bool _isDisposed;
    private bool _isHolder;

    /// <summary>
    /// A tombstone has to be kept, because it also deletes older rows that other partitions deliver later. False saves
    /// that space in a topic that has each key in one partition.
    /// </summary>
    public bool KeepsTombstones { get; init; } = true;

    /// <summary>Returns equal bytes for keys that count as equal. It is called under the lock.</summary>
    public Func<byte[], byte[]> NormalizeKey { get; init; } = key => key;

    /// <summary>
    /// Describes the records that were skipped because their key is null or too short to contain a window; null if
    /// there are none.
    /// </summary>
    public KeylessRecords? Keyless { get; private set; }

    public long SpillableBytes => _heapBytes;

    /// <summary>An estimate of the number of keys, including deleted ones.</summary>
    public long Count
    {
        get
        {
            lock (_lock)
            {
                return _isDisposed ? 0 : _disk?.Count ?? _heap.Count;
            }
        }
    }

    /// <summary>
    /// Whether a new copy may be much smaller, or may show rows that this copy hides behind tombstones. A consumer does
    /// not learn when compaction removes a tombstone.
    /// </summary>
    public bool IsWorthReloading => _hidesRows || Volatile.Read(ref _deadCount) > Count / 2;

    /// <summary>Applies the next records of their partitions. A snapshot has all of them or none.</summary>
    /// <exception cref="SqlException">The memory or the disk has failed.</exception>
    public void Apply(params ReadOnlySpan<StoredRecord> records)
    {
        lock (_lock)
        {
            ThrowIfUnusable();
            try
            {
                foreach (var record in records)
                {
                    StoreRecord(record);
                    TakeMemoryFromOthersIfFull();
                    MoveToDiskIfFull();
                }
            }
            catch (Exception e) when (e is SqlException or StreamsException)
            {
                throw Fail(e);
            }
        }
    }

    public void TrySpill() => _lock.RunIfIdle(() =>
    {
        try
        {
            MoveToDiskIfFull();
        }
        catch (StreamsException e)
        {
            // The error belongs to the readers of this table, and not to the query that needs the memory.
            Fail(e);
        }
    });

    /// <summary>Hides the records that retention or DeleteRecords has removed from the log.</summary>
    public void DropBelow(IEnumerable<KeyValuePair<TopicPartition, long>> logStarts)
    {
        lock (_lock)
        {
            foreach (var ((_, partition), offset) in logStarts)
            {
                var isKnown = _logStarts.TryGetValue(partition, out var before);
                if (!isKnown || offset > before)
                {
                    _deadCount += isKnown ? offset - before : 0;
                    _logStarts = new Dictionary<int, long>(_logStarts) { [partition] = offset };
                }
            }
        }
    }

    /// <summary>Finds the records of a key in a table without windows; null if no partition has any.</summary>
    /// <inheritdoc cref="OpenSnapshot" path="/exception"/>
    public LatestRecords? FindLatest(byte[] key)
    {
        lock (_lock)
        {
            ThrowIfUnusable();
            try
            {
                var normalKey = NormalizeKey(key);
                var found = _disk?.Scan(normalKey) ?? _heap.Find(normalKey);
                return found.Select(latest => latest.Where(CreateLogFilter())).FirstOrDefault();
            }
            catch (StreamsException e)
            {
                throw Fail(e);
            }
        }
    }

    /// <param name="key">A key without its window; null for all keys.</param>
    /// <param name="reportHidden">Gets each row that a tombstone in another partition deletes.</param>
    /// <exception cref="SqlException">The memory or the disk has failed.</exception>
    /// <exception cref="OperationCanceledException">The copy is disposed.</exception>
    public TableSnapshot OpenSnapshot(byte[]? key, Action<StoredRecord>? reportHidden = null)
    {
        List<StoredRecord> rows;
        lock (_lock)
        {
            ThrowIfUnusable();
            var normalKey = key is null ? null : NormalizeKey(key);
            if (_disk is not null)
            {
                return OpenDiskSnapshot(_disk.Scan(normalKey).GetEnumerator(), reportHidden);
            }

            rows = new List<StoredRecord>(key is null ? _heap.Count : 1);
            var found = normalKey is null ? _heap.All : _heap.Find(normalKey);
            rows.AddRange(SelectRows(found, CreateLogFilter(), reportHidden));
        }

        // Comparing the keys alone avoids copying two records for each comparison.
        var keys = CollectionsMarshal.AsSpan(rows.ConvertAll(row => row.Key));
        keys.Sort(CollectionsMarshal.AsSpan(rows), RecordKeyComparer.Instance.Compare);
        return new TableSnapshot(rows);
    }

    /// <summary>The files stay until the open snapshots are disposed too.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            ReleaseHeap();
            CloseUnusedDisk();
        }
    }

    private static SqlException CreateDiskError(Exception error) => new(error.Message, error) { State = IoError };

    private static IEnumerable<LatestRecords> ReadRemaining(IEnumerator<LatestRecords> scan, bool hasCurrent)
    {
        while (hasCurrent)
        {
            yield return scan.Current;
            try
            {
                hasCurrent = scan.MoveNext();
            }
            catch (StreamsException e)
            {
                throw CreateDiskError(e);
            }
        }
    }

    private TableSnapshot OpenDiskSnapshot(IEnumerator<LatestRecords> scan, Action<StoredRecord>? reportHidden)
    {
        bool hasFirst;
        try
        {
            // The first step takes the snapshot, so it must run under the lock.
            hasFirst = scan.MoveNext();
        }
        catch (StreamsException e)
        {
            throw Fail(e);
        }

        _openSnapshots++;
        return new TableSnapshot(SelectRows(ReadRemaining(scan, hasFirst), CreateLogFilter(), reportHidden), Release);

        void Release()
        {
            lock (_lock)
            {
                scan.Dispose();
                _openSnapshots--;
                CloseUnusedDisk();
            }
        }
    }

    private Func<StoredRecord, bool> CreateLogFilter()
    {
        var logStarts = _logStarts;
        return record => record.Offset >= logStarts.GetValueOrDefault(record.Partition);
    }

    private IEnumerable<StoredRecord> SelectRows(
        IEnumerable<LatestRecords> keys, Func<StoredRecord, bool> isInLog, Action<StoredRecord>? reportHidden)
    {
        foreach (var stored in keys)
        {
            if (stored.Where(isInLog) is not { } latest)
            {
                continue;
            }

            if (latest.Winner.Value is not null)
            {
                yield return latest.Winner;
                continue;
            }

            foreach (var hidden in latest.Losers.Where(record => record.Value is not null))
            {
                _hidesRows = true;
                reportHidden?.Invoke(hidden);
            }
        }
    }

    private void StoreRecord(in StoredRecord record)
    {
        if (record.Key is null || record.Key.Length < windowLength)
        {
            Keyless = new KeylessRecords((Keyless?.Count ?? 0) + 1, record.Partition, record.Offset);
        }
        else if (record.Value is not null)
        {
            PutRecord(record);
        }
        else if (KeepsTombstones)
        {
            _deadCount++;
            PutRecord(record with { Headers = null });
        }
        else if (_disk is not null)
        {
            _disk.Remove(NormalizeKey(record.Key), record.Partition);
        }
        else
        {
            AddHeapBytes(_heap.Remove(NormalizeKey(record.Key), record.Partition));
        }
    }

    private void PutRecord(in StoredRecord record)
    {
        var key = NormalizeKey(record.Key!);
        if (_disk is not null)
        {
            _disk.Put(key, record);
        }
        else
        {
            AddHeapBytes(_heap.Put(key, record));
        }
    }

    private void AddHeapBytes(long bytes)
    {
        if (state is null)
        {
            _budget.Add(bytes);
        }
        else
        {
            BecomeHolder(state);
            state.Add(bytes);
        }

        _heapBytes += bytes;
    }

    private void BecomeHolder(StateMemory shared)
    {
        if (!_isHolder)
        {
            shared.Budget.AddHolder(this);
            _isHolder = true;
        }
    }

    /// <summary>A copy never returns from the disk, so a small one lets larger state go there first.</summary>
    private void TakeMemoryFromOthersIfFull()
    {
        if (state is { IsFull: true } && _heapBytes > state.MinSpillBytes)
        {
            state.Budget.SpillLargerHolder(_heapBytes);
        }
    }

    private void MoveToDiskIfFull()
    {
        if (state is not { IsFull: true } || _heapBytes <= state.MinSpillBytes)
        {
            return;
        }

        _disk = new DiskRecords(state.OpenDisk($"table-{topic}"), windowLength);
        foreach (var (key, record) in _heap.ListRecords())
        {
            _disk.Put(key, record);
        }

        ReleaseHeap();
    }

    private void ReleaseHeap()
    {
        state?.Budget.RemoveHolder(this);
        state?.Add(-_heapBytes);
        _budget.Dispose();
        _heapBytes = 0;
        _heap = new HeapRecords(windowLength);
    }

    private void CloseUnusedDisk()
    {
        if (_isDisposed && _openSnapshots == 0)
        {
            _disk?.Dispose();
            _disk = null;
        }
    }

    private SqlException Fail(Exception error)
    {
        _failure = error as SqlException ?? CreateDiskError(error);
        ReleaseHeap();
        return _failure;
    }

    private void ThrowIfUnusable()
    {
        if (_failure is { } error)
        {
            throw new SqlException(error.Message, error) { State = error.State };
        }

        if (_isDisposed)
        {
            throw new OperationCanceledException($"The copy of the table in the topic {topic} was released.");
        }
    }
}
