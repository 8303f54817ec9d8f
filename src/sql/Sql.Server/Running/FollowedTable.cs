using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>The last record of each key of a table's topic, in memory and kept up to date. Safe for several threads.</summary>
/// <remarks>An answer has all that was written before the question.</remarks>
/// <param name="window">Of the keys; null where they have none.</param>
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

    /// <summary>Of keys without windows.</summary>
    private readonly Dictionary<byte[], StoredRecord> _records = new(ByteOrder.Instance);

    /// <summary>Of keys with windows: by key alone, and then in the order of the windows.</summary>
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

    /// <summary>Whether it has windows that the topic may no longer have: nothing tells when they expire there.</summary>
    public bool IsStale => _windowLength > 0 && Stopwatch.GetElapsedTime(_begunAt) > Renewal;

    /// <summary>Since the last question.</summary>
    public TimeSpan IdleFor => Stopwatch.GetElapsedTime(Volatile.Read(ref _askedAt));

    /// <summary>The records of one key: several where it has windows.</summary>
    /// <exception cref="ClientException">The cluster does not answer, or the topic is gone.</exception>
    /// <exception cref="TopicChangedException">This is of no more use.</exception>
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
    /// <exception cref="TopicChangedException">This is of no more use.</exception>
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

    /// <summary>Waits until all is read that was written before the call.</summary>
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

    /// <summary>One look at the ends serves all questions that came before it began.</summary>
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

        // What was read may be of a topic that was deleted since, and a new one has taken its name.
        var topic = await _client.Admin.DescribeTopicAsync(_topic, cancellation: _stopping.Token);
        return topic.Id == _topicId && topic.Partitions.Count == partitions.Count ? await _consumer.EndOffsetsAsync(partitions, _stopping.Token) : throw new TopicChangedException();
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

    /// <summary>Questions that wait, and the next one, hear of it.</summary>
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

/// <summary>The topic was made anew, or has more partitions.</summary>
internal sealed class TopicChangedException : Exception;
