using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>The latest record for each key of a table's topic, held in memory and kept up to date. Thread-safe.</summary>
/// <remarks>A lookup sees every record that was written before it started.</remarks>
/// <param name="window">The window of the keys; null if they have none.</param>
internal sealed class FollowedTable : IAsyncDisposable
{
    private const int BytesOfTime = sizeof(long);

    /// <summary>What a record or header takes in memory besides its bytes.</summary>
    private const int BytesOfEntry = 160;

    private static readonly TimeSpan Renewal = TimeSpan.FromHours(6);

    private readonly MemoryAccount _memory;
    private readonly int _windowLength;
    private readonly Task<TopicFollower<byte[]>> _opening;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();

    /// <summary>The records of a table without windows, by key.</summary>
    private Dictionary<byte[], StoredRecord> _records = new(ByteOrder.Instance);

    /// <summary>The records of a windowed table: by key without its window, then in window order.</summary>
    private Dictionary<byte[], SortedDictionary<byte[], StoredRecord>> _windows = new(ByteOrder.Instance);
    private Task<IReadOnlyDictionary<TopicPartition, long>>? _waiting;
    private Task _looking = Task.CompletedTask;
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _askedAt = Stopwatch.GetTimestamp();
    private int _waitingLookups;
    private SqlException? _tooLarge;

    /// <param name="memory">A copy that does not fit into this budget ends, and its lookups fail.</param>
    public FollowedTable(MilenaClient client, string topic, WindowClause? window, ServiceMemory memory)
    {
        _memory = new MemoryAccount(memory, $"To be queried, the table in the topic {topic}") { IsLongLived = true };
        _windowLength = window switch
        {
            null => 0,
            { Kind: "SESSION" } => 2 * BytesOfTime,
            _ => BytesOfTime,
        };
        _opening = OpenAsync(client, topic);
    }

    /// <summary>
    /// Whether an error has ended this copy, or it may hold windows that the topic no longer has. A consumer is not notified when retention
    /// deletes them.
    /// </summary>
    public bool IsStale => HasFollowerEnded || MayHoldExpiredWindows;

    /// <summary>The records that are in no row, because they have no key or one without a window; null for none.</summary>
    public KeylessRecords? Keyless { get; private set; }

    /// <summary>The time since the last lookup.</summary>
    public TimeSpan IdleFor
    {
        get
        {
            var isInUse = Volatile.Read(ref _waitingLookups) > 0;
            return isInUse ? TimeSpan.Zero : Stopwatch.GetElapsedTime(Volatile.Read(ref _askedAt));
        }
    }

    private bool HasFollowerEnded => _opening is { IsCompletedSuccessfully: true, Result.Ended.IsCompleted: true };

    private bool MayHoldExpiredWindows => _windowLength > 0 && Stopwatch.GetElapsedTime(_startedAt) > Renewal;

    /// <summary>The records of one key: several where it has windows.</summary>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is gone.</exception>
    /// <exception cref="TopicReplacedException">Another topic has the name, and this copy must be replaced.</exception>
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
    /// <exception cref="TopicReplacedException">Another topic has the name, and this copy must be replaced.</exception>
    public async Task<IReadOnlyList<StoredRecord>> AllAsync(CancellationToken cancellation)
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

        all.Sort((left, right) => ByteOrder.Instance.Compare(left.Key, right.Key));
        return all;
    }

    /// <summary>The number of records.</summary>
    /// <inheritdoc cref="AllAsync" path="/exception"/>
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

    private static long SizeOf(StoredRecord record)
    {
        if (record.Key is null)
        {
            return 0;
        }

        var headerBytes = record.Headers!.Sum(
            header => BytesOfEntry + (2L * header.Key.Length) + (header.Value?.Length ?? 0));
        return BytesOfEntry + record.Key.Length + record.Value!.Length + headerBytes;
    }

    /// <summary>Stores a record under a key, or removes the key if the record has no value.</summary>
    /// <returns>How many bytes the entries have grown.</returns>
    private static long Put(IDictionary<byte[], StoredRecord> entries, byte[] key, ConsumedRecord<byte[], byte[]> record)
    {
        entries.TryGetValue(key, out var before);
        if (record.Value is null)
        {
            entries.Remove(key);
            return -SizeOf(before);
        }

        var stored = record.Stored();
        entries[key] = stored;
        return SizeOf(stored) - SizeOf(before);
    }

    private async Task<TopicFollower<byte[]>> OpenAsync(MilenaClient client, string topic)
    {
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: _stopping.Token);
        var following = new FollowOptions<byte[]>(topic, Apply) { Scheduler = ServiceThreads.Scheduler };
        return new TopicFollower<byte[]>(client, following, found.Id, found.Partitions.Count);
    }

    /// <summary>Waits until every record written before the call has been read.</summary>
    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        Interlocked.Increment(ref _waitingLookups);
        try
        {
            var follower = await _opening.WaitAsync(cancellation);
            var endOffsets = await EndsAsync(follower).WaitAsync(cancellation);
            await follower.WaitAsync(endOffsets, cancellation);
        }
        finally
        {
            Volatile.Write(ref _askedAt, Stopwatch.GetTimestamp());
            Interlocked.Decrement(ref _waitingLookups);
        }
    }

    /// <summary>Fetches the end offsets. One request serves all lookups that arrived before it started.</summary>
    private Task<IReadOnlyDictionary<TopicPartition, long>> EndsAsync(TopicFollower<byte[]> follower)
    {
        lock (_lock)
        {
            _waiting ??= Task.Run(() => CheckAsync(follower, _looking));
            return _waiting;
        }
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> CheckAsync(TopicFollower<byte[]> follower, Task previousRequest)
    {
        await previousRequest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _looking = _waiting!;
            _waiting = null;
        }

        await follower.ConfirmAsync(_stopping.Token);
        return await follower.EndsAsync(pastOpenTransactions: false, _stopping.Token);
    }

    private void Apply(ConsumedRecord<byte[], byte[]> record)
    {
        lock (_lock)
        {
            try
            {
                _memory.Add(Take(record));
            }
            catch (SqlException e)
            {
                _tooLarge = e;
                _records = new(ByteOrder.Instance);
                _windows = new(ByteOrder.Instance);
                _memory.Dispose();
                throw;
            }
        }
    }

    private void ThrowIfTooLarge()
    {
        if (_tooLarge is { } error)
        {
            throw new SqlException(error.Message, error) { State = error.State };
        }
    }

    /// <returns>How many bytes the copy has grown.</returns>
    private long Take(ConsumedRecord<byte[], byte[]> record)
    {
        if (record.Key is null || record.Key.Length < _windowLength)
        {
            Keyless = new KeylessRecords((Keyless?.Count ?? 0) + 1, record.Partition, record.Offset);
            return 0;
        }

        if (_windowLength == 0)
        {
            return Put(_records, record.Key, record);
        }

        var key = record.Key[..^_windowLength];
        if (!_windows.TryGetValue(key, out var windows))
        {
            windows = new SortedDictionary<byte[], StoredRecord>(ByteOrder.Instance);
            _windows[key] = windows;
        }

        var addedBytes = Put(windows, record.Key[^_windowLength..], record);
        if (windows.Count == 0)
        {
            _windows.Remove(key);
        }

        return addedBytes;
    }

    private sealed class ByteOrder : IEqualityComparer<byte[]>, IComparer<byte[]>
    {
        public static ByteOrder Instance { get; } = new();

        public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj)
        {
            var hash = default(HashCode);
            hash.AddBytes(obj);
            return hash.ToHashCode();
        }
    }
}
