using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>
/// The latest record for each key of a table's topic, held in memory and kept up to date. Thread-safe.
/// </summary>
/// <remarks>A lookup sees every record that was written before it started.</remarks>
internal sealed class FollowedTable : IAsyncDisposable
{
    private const int TimestampBytes = sizeof(long);

    /// <summary>The estimated memory overhead of a record or header, in addition to its data.</summary>
    private const int EntryOverheadBytes = 160;

    private static readonly TimeSpan MaxWindowedAge = TimeSpan.FromHours(6);

    private readonly MemoryAccount _memory;
    private readonly int _windowLength;
    private readonly Task<TopicFollower<byte[]>> _opening;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();

    /// <summary>The records of a table without windows, by key.</summary>
    private Dictionary<byte[], StoredRecord> _records = new(RecordKeyComparer.Instance);

    /// <summary>The records of a windowed table: by key without its window, then in window order.</summary>
    private Dictionary<byte[], SortedDictionary<byte[], StoredRecord>> _windows = new(RecordKeyComparer.Instance);
    private Task<IReadOnlyDictionary<TopicPartition, long>>? _queuedEndOffsetsRequest;
    private Task _runningEndOffsetsRequest = Task.CompletedTask;
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _lastLookupAt = Stopwatch.GetTimestamp();
    private int _waitingLookups;
    private SqlException? _outOfMemoryError;

    /// <param name="memory">
    /// The memory budget. If the table exceeds it, the copy stops updating and lookups fail.
    /// </param>
    /// <param name="cuts">Null unless the topic is a view's. All lookups must then run through it.</param>
    public FollowedTable(
        MilenaClient client, string topic, WindowClause? window, ServiceMemory memory, CutReads? cuts = null)
    {
        Cuts = cuts;
        _memory = new MemoryAccount(memory, $"To be queried, the table in the topic {topic}") { IsLongLived = true };
        _windowLength = window switch
        {
            null => 0,
            { Kind: "SESSION" } => 2 * TimestampBytes,
            _ => TimestampBytes,
        };
        _opening = OpenFollowerAsync(client, topic);
    }

    /// <summary>
    /// Whether this copy must be reloaded, either because an error stopped it or because it is old enough to hold
    /// expired windows. Age is used because a consumer is not notified when retention deletes records.
    /// </summary>
    public bool IsStale => HasFollowerEnded || MayHoldExpiredWindows;

    /// <summary>
    /// Describes the records that were skipped because their key is null or too short to contain a window; null if
    /// there are none.
    /// </summary>
    public KeylessRecords? Keyless { get; private set; }

    public CutReads? Cuts { get; }

    /// <summary>The time since the last lookup.</summary>
    public TimeSpan IdleFor
    {
        get
        {
            var isInUse = Volatile.Read(ref _waitingLookups) > 0;
            return isInUse ? TimeSpan.Zero : Stopwatch.GetElapsedTime(Volatile.Read(ref _lastLookupAt));
        }
    }

    private bool HasFollowerEnded => _opening is { IsCompletedSuccessfully: true, Result.Ended.IsCompleted: true };

    private bool MayHoldExpiredWindows => _windowLength > 0 && Stopwatch.GetElapsedTime(_startedAt) > MaxWindowedAge;

    /// <summary>Returns the record for a key or, in a windowed table, one record per window.</summary>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is gone.</exception>
    /// <exception cref="TopicReplacedException">The topic was recreated, so this copy must be replaced.</exception>
    public async Task<IReadOnlyList<StoredRecord>> FindAsync(byte[] key, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        lock (_lock)
        {
            ThrowIfTooLarge();
            if (_records.TryGetValue(key, out var record))
            {
                return [record];
            }

            return _windows.TryGetValue(key, out var windows) ? [.. windows.Values] : [];
        }
    }

    /// <summary>All records, in the order of their keys' bytes.</summary>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is gone.</exception>
    /// <exception cref="TopicReplacedException">The topic was recreated, so this copy must be replaced.</exception>
    public async Task<IReadOnlyList<StoredRecord>> ReadAllAsync(CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        List<StoredRecord> all;
        lock (_lock)
        {
            ThrowIfTooLarge();
            var count = _records.Count + _windows.Values.Sum(windows => windows.Count);
            all = new List<StoredRecord>(count);
            all.AddRange(_records.Values);
            all.AddRange(_windows.Values.SelectMany(key => key.Values));
        }

        all.Sort((left, right) => RecordKeyComparer.Instance.Compare(left.Key, right.Key));
        return all;
    }

    /// <summary>The number of records.</summary>
    /// <inheritdoc cref="ReadAllAsync" path="/exception"/>
    public async Task<long> CountAsync(CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        lock (_lock)
        {
            return _records.Count + _windows.Values.Sum(windows => (long)windows.Count);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await ((Task)_opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_opening.IsCompletedSuccessfully)
        {
            var follower = await _opening;
            await follower.DisposeAsync();
        }

        _memory.Dispose();
    }

    private static long EstimateSize(StoredRecord record)
    {
        if (record.Key is null)
        {
            return 0;
        }

        var headerBytes = record.Headers!.Sum(
            header => EntryOverheadBytes + (2L * header.Key.Length) + (header.Value?.Length ?? 0));
        return EntryOverheadBytes + record.Key.Length + record.Value!.Length + headerBytes;
    }

    /// <summary>Stores a record under a key, or removes the key if the record has no value.</summary>
    /// <returns>The change in memory use, in bytes.</returns>
    private static long PutOrRemove(
        IDictionary<byte[], StoredRecord> entries, byte[] key, ConsumedRecord<byte[], byte[]> record)
    {
        entries.TryGetValue(key, out var before);
        if (record.Value is null)
        {
            entries.Remove(key);
            return -EstimateSize(before);
        }

        var stored = record.ToStoredRecord();
        entries[key] = stored;
        return EstimateSize(stored) - EstimateSize(before);
    }

    private async Task<TopicFollower<byte[]>> OpenFollowerAsync(MilenaClient client, string topic)
    {
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: _stopping.Token);
        var following = new FollowOptions<byte[]>(topic, ApplyRecord)
        {
            Scheduler = ServiceThreads.Scheduler,
            Limit = Cuts?.Limit,
        };
        return new TopicFollower<byte[]>(client, following, found.Id, found.Partitions.Count);
    }

    /// <summary>Waits until every record written before the call has been read.</summary>
    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        Interlocked.Increment(ref _waitingLookups);
        try
        {
            var follower = await _opening.WaitAsync(cancellation);
            var endOffsets = await QueueEndOffsetsRequestAsync(follower).WaitAsync(cancellation);
            await follower.WaitAsync(endOffsets, cancellation);
        }
        finally
        {
            Volatile.Write(ref _lastLookupAt, Stopwatch.GetTimestamp());
            Interlocked.Decrement(ref _waitingLookups);
        }
    }

    /// <summary>
    /// Fetches the end offsets. Concurrent lookups share the next request, but never one that has already started,
    /// because its result could miss records written before the lookup.
    /// </summary>
    private Task<IReadOnlyDictionary<TopicPartition, long>> QueueEndOffsetsRequestAsync(TopicFollower<byte[]> follower)
    {
        lock (_lock)
        {
            _queuedEndOffsetsRequest ??= Task.Run(() => FetchEndOffsetsAsync(follower, _runningEndOffsetsRequest));
            return _queuedEndOffsetsRequest;
        }
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> FetchEndOffsetsAsync(
        TopicFollower<byte[]> follower, Task previousRequest)
    {
        await previousRequest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _runningEndOffsetsRequest = _queuedEndOffsetsRequest!;
            _queuedEndOffsetsRequest = null;
        }

        await follower.VerifyTopicIdAsync(_stopping.Token);
        return Cuts?.Limit.Ends
            ?? await follower.GetEndOffsetsAsync(pastOpenTransactions: false, _stopping.Token);
    }

    private void ApplyRecord(ConsumedRecord<byte[], byte[]> record)
    {
        lock (_lock)
        {
            try
            {
                _memory.Add(StoreRecord(record));
            }
            catch (SqlException e)
            {
                _outOfMemoryError = e;
                _records = new(RecordKeyComparer.Instance);
                _windows = new(RecordKeyComparer.Instance);
                _memory.Dispose();
                throw;
            }
        }
    }

    private void ThrowIfTooLarge()
    {
        if (_outOfMemoryError is { } error)
        {
            throw new SqlException(error.Message, error) { State = error.State };
        }
    }

    /// <returns>The change in memory use, in bytes.</returns>
    private long StoreRecord(ConsumedRecord<byte[], byte[]> record)
    {
        if (record.Key is null || record.Key.Length < _windowLength)
        {
            Keyless = new KeylessRecords((Keyless?.Count ?? 0) + 1, record.Partition, record.Offset);
            return 0;
        }

        if (_windowLength == 0)
        {
            return PutOrRemove(_records, record.Key, record);
        }

        var key = record.Key[..^_windowLength];
        if (!_windows.TryGetValue(key, out var windows))
        {
            windows = new SortedDictionary<byte[], StoredRecord>(RecordKeyComparer.Instance);
            _windows[key] = windows;
        }

        var addedBytes = PutOrRemove(windows, record.Key[^_windowLength..], record);
        if (windows.Count == 0)
        {
            _windows.Remove(key);
        }

        return addedBytes;
    }
}
