using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>The latest record for each key of a table's topic, held in memory and kept up to date. Thread-safe.</summary>
/// <remarks>A lookup sees every record that was written before it started.</remarks>
/// <param name="window">The window of the keys; null if they have none.</param>
internal sealed class FollowedTable : IAsyncDisposable
{
    private const int BytesOfTime = sizeof(long);

    private static readonly TimeSpan Renewal = TimeSpan.FromHours(6);

    private readonly MilenaClient _client;
    private readonly string _topic;
    private readonly int _windowLength;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();

    /// <summary>The records of a table without windows, by key.</summary>
    private readonly Dictionary<byte[], StoredRecord> _records = new(ByteOrder.Instance);

    /// <summary>The records of a windowed table: by key without its window, then in window order.</summary>
    private readonly Dictionary<byte[], SortedDictionary<byte[], StoredRecord>> _windows = new(ByteOrder.Instance);
    private readonly Dictionary<TopicPartition, long> _positions = [];
    private Guid _topicId;
    private readonly Task _following;
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task<IReadOnlyDictionary<TopicPartition, long>>? _waiting;
    private Task _looking = Task.CompletedTask;
    private readonly long _begunAt = Stopwatch.GetTimestamp();
    private long _askedAt = Stopwatch.GetTimestamp();

    public FollowedTable(MilenaClient client, string topic, WindowClause? window)
    {
        (_client, _topic) = (client, topic);
        _windowLength = window is null ? 0 : window.Kind == "SESSION" ? 2 * BytesOfTime : BytesOfTime;
        _consumer = client.CreateConsumer<byte[], byte[]>(null, QueryOptions.Reading);
        _following = SupervisedLoop.Ends(Fail).Start(FollowAsync, _stopping.Token);
    }

    /// <summary>Whether this copy may hold windows that the topic no longer has. A consumer is not notified when retention deletes them.</summary>
    public bool IsStale => _windowLength > 0 && Stopwatch.GetElapsedTime(_begunAt) > Renewal;

    /// <summary>The time since the last lookup.</summary>
    public TimeSpan IdleFor => Stopwatch.GetElapsedTime(Volatile.Read(ref _askedAt));

    /// <summary>The records of one key: several where it has windows.</summary>
    /// <exception cref="ClientException">The cluster does not answer, or the topic is gone.</exception>
    /// <exception cref="TopicChangedException">The topic has changed, and this copy must be replaced.</exception>
    public async Task<IReadOnlyList<StoredRecord>> FindAsync(byte[] key, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        lock (_lock)
        {
            return _records.TryGetValue(key, out var found) ? [found] : _windows.TryGetValue(key, out var windows) ? [.. windows.Values] : [];
        }
    }

    /// <summary>All records, in the order of their keys' bytes.</summary>
    /// <exception cref="ClientException">The cluster does not answer, or the topic is gone.</exception>
    /// <exception cref="TopicChangedException">The topic has changed, and this copy must be replaced.</exception>
    public async Task<IReadOnlyList<StoredRecord>> AllAsync(CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        List<StoredRecord> all;
        lock (_lock)
        {
            all = [.. _records.Values, .. _windows.Values.SelectMany(key => key.Values)];
        }

        all.Sort((one, other) => ByteOrder.Instance.Compare(one.Key, other.Key));
        return all;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _following;
        _opened.TrySetCanceled();
        _changed.TrySetCanceled();
        await _consumer.DisposeAsync();
    }

    /// <summary>Waits until every record written before the call has been read.</summary>
    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        Volatile.Write(ref _askedAt, Stopwatch.GetTimestamp());
        await _opened.Task.WaitAsync(cancellation);
        var ends = await EndsAsync().WaitAsync(cancellation);
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                changed = _changed.Task;
                if (ends.All(end => _positions[end.Key] >= end.Value))
                {
                    return;
                }
            }

            await changed.WaitAsync(cancellation);
        }
    }

    /// <summary>Fetches the end offsets. One request serves all lookups that arrived before it started.</summary>
    private Task<IReadOnlyDictionary<TopicPartition, long>> EndsAsync()
    {
        lock (_lock)
        {
            return _waiting ??= Task.Run(() => LookAsync(_looking));
        }
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> LookAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        IReadOnlyList<TopicPartition> partitions;
        lock (_lock)
        {
            (_looking, _waiting) = (_waiting!, null);
            partitions = [.. _positions.Keys];
        }

        // Check the id: the topic may have been deleted and created again since its records were read.
        var topic = await _client.Admin.DescribeTopicAsync(_topic, cancellation: _stopping.Token);
        return topic.Id == _topicId && topic.Partitions.Count == partitions.Count
            ? await _consumer.EndOffsetsAsync(partitions, _stopping.Token)
            : throw new TopicChangedException();
    }

    private async Task FollowAsync()
    {
        var topic = await _client.Admin.DescribeTopicAsync(_topic, cancellation: _stopping.Token);
        _topicId = topic.Id;
        var partitions = Enumerable.Range(0, topic.Partitions.Count).Select(partition => new TopicPartition(_topic, partition));
        foreach (var (partition, offset) in await _consumer.BeginningOffsetsAsync(partitions, _stopping.Token))
        {
            _positions[partition] = offset;
        }

        _consumer.Assign(_positions);
        _opened.SetResult();
        while (true)
        {
            var records = await _consumer.NextOrNoneAsync(_stopping.Token);
            lock (_lock)
            {
                foreach (var record in records)
                {
                    Take(record);
                }

                foreach (var partition in _consumer.Assignment)
                {
                    _positions[partition] = _consumer.Position(partition) ?? _positions[partition];
                }

                (var changed, _changed) = (_changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
                changed.SetResult();
            }
        }
    }

    /// <summary>Passes the error to the lookups that are waiting, and to later ones.</summary>
    private void Fail(Exception error)
    {
        lock (_lock)
        {
            _opened.TrySetException(error);
            _changed.TrySetException(error);
        }
    }

    private void Take(ConsumedRecord<byte[], byte[]> record)
    {
        if (record.Key is null || record.Key.Length < _windowLength)
        {
            return;
        }

        if (_windowLength == 0)
        {
            if (record.Value is null)
            {
                _records.Remove(record.Key);
            }
            else
            {
                _records[record.Key] = record.Stored();
            }

            return;
        }

        var (key, window) = (record.Key[..^_windowLength], record.Key[^_windowLength..]);
        if (record.Value is not null)
        {
            if (!_windows.TryGetValue(key, out var windows))
            {
                _windows[key] = windows = new SortedDictionary<byte[], StoredRecord>(ByteOrder.Instance);
            }

            windows[window] = record.Stored();
        }
        else if (_windows.TryGetValue(key, out var windows) && windows.Remove(window) && windows.Count == 0)
        {
            _windows.Remove(key);
        }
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

/// <summary>The topic was recreated, or has more partitions.</summary>
internal sealed class TopicChangedException : Exception;
