using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>
/// Prefetches records of the assigned partitions while the application reads earlier ones.
/// </summary>
/// <remarks>
/// <para>
/// Each broker has one regular fetch in flight, which it may delay for up to <see cref="ConsumerOptions.MaxWait"/>.
/// Partitions that are resumed, repositioned or assigned during that time use "extra" fetches: requests with a short
/// wait on a second connection. The next regular fetch starts when both have completed, so it includes all partitions.
/// </para>
/// <para>
/// This class schedules the requests, and <see cref="PartitionFetch"/> sends them. The lock of this class guards all
/// positions. Background errors are either retried or thrown by <see cref="Take"/>.
/// </para>
/// </remarks>
internal sealed partial class Fetcher : IAsyncDisposable
{
    // The application reads one response while the next one is fetched.
    private const int MaxBufferedFetchesPerPartition = 2;

    /// <summary>A pseudo broker id for the group coordinator, from which committed offsets are fetched.</summary>
    private const int CoordinatorPseudoBroker = -2;
    private const int NoLeader = -1;

    private readonly ClusterLink _cluster;
    private readonly ConsumerOptions _options;
    private readonly Action _wakeReader;
    private readonly PartitionFetch _fetch;
    private readonly Lock _lock = new();
    private readonly LinkedList<FetchedRecords> _fetched = [];
    private readonly Queue<Failure> _failures = [];
    private readonly Dictionary<(int Broker, bool IsExtra), Task> _inFlight = [];
    private readonly Dictionary<int, int> _failedAttemptsByBroker = [];
    private readonly CancellationTokenSource _stopping;
    private readonly ILogger _logger;
    private Dictionary<TopicPartition, PartitionPosition> _positions = [];
    private long _lastFetchSequence;
    private bool _isFull;
    private long _nextRetryAt = long.MaxValue;

    /// <param name="committed">Fetches the group's committed offsets; null without a group.</param>
    /// <param name="news">Called when <see cref="Take"/> may have records or an error.</param>
    public Fetcher(
        ClusterLink cluster,
        ConsumerOptions options,
        int lane,
        Func<IReadOnlyCollection<TopicPartition>, CancellationToken, Task<OffsetCommitter.Found>>? committed,
        Action news)
    {
        _cluster = cluster;
        _options = options;
        _wakeReader = news;
        _stopping = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing);
        _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
        if (cluster.Options.Memory is { } budget)
        {
            Memory = new FetchMemory(budget);
            _stopping.Token.Register(Memory.Dispose);
        }

        _fetch = new PartitionFetch(cluster, options, lane, this, committed, _stopping.Token);
    }

    /// <summary>
    /// An error that is not retried automatically. Its partitions are not fetched until it has been thrown to the
    /// application.
    /// </summary>
    private sealed record Failure(IReadOnlyList<PartitionPosition> Positions, Exception Error);

    /// <summary>
    /// Notified when partitions are added or dropped, and when a response may have changed their positions or their
    /// lag.
    /// </summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Null unless the consumer belongs to a node's service.</summary>
    public FetchMemory? Memory { get; }

    public IReadOnlyCollection<PartitionPosition> Positions => Volatile.Read(ref _positions).Values;

    public PartitionPosition? Find(TopicPartition partition) =>
        Volatile.Read(ref _positions).GetValueOrDefault(partition);

    /// <summary>
    /// Adds positions. An existing position for the same partition is dropped, together with its fetched records.
    /// </summary>
    public void SetPositions(IEnumerable<PartitionPosition> positions) => UpdatePositions(changed =>
    {
        foreach (var position in positions)
        {
            if (changed.TryGetValue(position.Partition, out var before))
            {
                position.IsPaused = before.IsPaused;
                before.IsDropped = true;
            }

            changed[position.Partition] = position;
        }
    });

    /// <summary>Replaces a position, unless a seek or a revocation has dropped it meanwhile.</summary>
    public void Replace(PartitionPosition before, PartitionPosition after) => UpdatePositions(changed =>
    {
        if (!before.IsDropped)
        {
            after.IsPaused = before.IsPaused;
            before.IsDropped = true;
            changed[after.Partition] = after;
        }
    });

    /// <summary>Stops reading these partitions.</summary>
    public void Drop(IEnumerable<TopicPartition> partitions) => UpdatePositions(changed =>
    {
        foreach (var partition in partitions)
        {
            if (changed.Remove(partition, out var before))
            {
                before.IsDropped = true;
            }
        }
    });

    /// <summary>Takes the oldest fetched records of a partition that is not paused.</summary>
    /// <param name="tellsFailures">
    /// Whether to throw a pending failure. If false, the failure is left for a later call and null is returned, because
    /// returning records instead could delay the failure forever.
    /// </param>
    /// <exception cref="ClientException">A partition has an error that stops reading.</exception>
    public FetchedRecords? Take(bool tellsFailures)
    {
        lock (_lock)
        {
            if (!tellsFailures && _failures.Count > 0)
            {
                return null;
            }

            while (_failures.TryDequeue(out var failure))
            {
                if (failure.Positions.All(position => position.IsDropped))
                {
                    continue;
                }

                foreach (var position in failure.Positions)
                {
                    position.BackoffUntil = GetTimestampAfter(_cluster.Options.RetryBackoff);
                }

                SendFetches();
                throw failure.Error;
            }

            for (var next = _fetched.First; next is not null; next = next.Next)
            {
                if (!next.Value.Position.IsPaused)
                {
                    _fetched.Remove(next);
                    return next.Value;
                }
            }

            return null;
        }
    }

    /// <summary>
    /// Puts back the unread records of a partition that was paused. They are read first when it resumes.
    /// </summary>
    public void PutBack(FetchedRecords fetched)
    {
        lock (_lock)
        {
            if (!fetched.Position.IsDropped)
            {
                _fetched.AddFirst(fetched);
                return;
            }
        }

        fetched.Release();
    }

    /// <summary>Call it when the application has read all these records, or abandons the rest.</summary>
    public void ReleaseRecords(FetchedRecords fetched)
    {
        bool hasCapacity;
        Exception? deferredError = null;
        lock (_lock)
        {
            var wasAtLimit = fetched.Position.BufferedFetchCount >= MaxBufferedFetchesPerPartition;
            fetched.Position.BufferedFetchCount--;

            // Fetch only if a limit held this partition back. Otherwise its next fetch has already been sent.
            hasCapacity = wasAtLimit || fetched.Position.Stage != PositionStage.Known || _isFull;
            if (fetched.Position.BufferedFetchCount == 0)
            {
                deferredError = fetched.Position.ErrorAfterRecords;
                fetched.Position.ErrorAfterRecords = null;
            }
        }

        fetched.Release();
        if (deferredError is not null)
        {
            Fail([fetched.Position], deferredError);
        }

        if (hasCapacity)
        {
            SendFetches();
        }
    }

    /// <summary>Queues fetched records, unless their position was dropped meanwhile.</summary>
    /// <returns>False if the position was dropped. The caller must then release the records.</returns>
    public bool TryAdd(FetchedRecords fetched, long nextOffset, int leaderEpoch)
    {
        lock (_lock)
        {
            var position = fetched.Position;
            if (position.IsDropped)
            {
                return false;
            }

            position.FetchOffset = nextOffset;
            position.FetchedEpoch = leaderEpoch;
            position.LastFetchSequence = ++_lastFetchSequence;
            position.BufferedFetchCount++;
            _fetched.AddLast(fetched);
            return true;
        }
    }

    /// <summary>Changes positions under the fetcher's lock.</summary>
    public void RunLocked(Action change)
    {
        lock (_lock)
        {
            change();
        }
    }

    /// <summary>
    /// Like <see cref="Fail"/>, but defers the error until the application has read the buffered records. Otherwise an
    /// application that seeks past the error would lose those records.
    /// </summary>
    public void FailAfterRecords(PartitionPosition position, Exception error)
    {
        lock (_lock)
        {
            if (position.BufferedFetchCount > 0)
            {
                position.BackoffUntil = long.MaxValue;
                position.ErrorAfterRecords = error;
                return;
            }
        }

        Fail([position], error);
    }

    /// <summary>Queues an error for the application. The partitions are not fetched until it has been thrown.</summary>
    public void Fail(IReadOnlyList<PartitionPosition> positions, Exception error)
    {
        lock (_lock)
        {
            foreach (var position in positions)
            {
                position.BackoffUntil = long.MaxValue;
            }

            _failures.Enqueue(new Failure(positions, error));
        }

        _wakeReader();
    }

    /// <summary>
    /// Sends a fetch for the partitions that have none in flight, as far as there is space for the records.
    /// </summary>
    public void SendFetches()
    {
        lock (_lock)
        {
            var waitingBytes = _fetched.Where(records => !records.Position.IsPaused)
                .Sum(records => (long)records.Bytes);
            var mustSaveMemory = waitingBytes > 0 && Memory is { IsMemoryLow: true };
            _isFull = waitingBytes >= _options.MaxWaitingBytes || mustSaveMemory;
            if (_isFull || _stopping.IsCancellationRequested)
            {
                return;
            }

            foreach (var (broker, positions) in GroupFetchablePositionsByBroker())
            {
                positions.ForEach(position => position.IsRequested = true);
                positions.Sort((left, right) => left.LastFetchSequence.CompareTo(right.LastFetchSequence));
                var isExtra = _inFlight.ContainsKey((broker, IsExtra: false));
                _inFlight[(broker, isExtra)] = Task.Run(() => FetchFromBrokerAsync(broker, isExtra, positions));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task[] pendingRequests;
        lock (_lock)
        {
            _stopping.Cancel();
            pendingRequests = [.. _inFlight.Values];
        }

        await Task.WhenAll(pendingRequests).ConfigureAwait(false);
        Drop(_positions.Keys);
        _stopping.Dispose();
    }

    private void UpdatePositions(Action<Dictionary<TopicPartition, PartitionPosition>> change)
    {
        lock (_lock)
        {
            var changed = new Dictionary<TopicPartition, PartitionPosition>(_positions);
            change(changed);
            Volatile.Write(ref _positions, changed);
            for (var next = _fetched.First; next is not null;)
            {
                var node = next;
                next = next.Next;
                if (node.Value.Position.IsDropped)
                {
                    _fetched.Remove(node);
                    node.Value.Release();
                }
            }
        }

        Changed.Notify();
        SendFetches();
    }

    /// <summary>The partitions to fetch now, by broker, for brokers that can be asked.</summary>
    private Dictionary<int, List<PartitionPosition>> GroupFetchablePositionsByBroker()
    {
        var now = _cluster.Options.Time.GetTimestamp();
        var view = _cluster.View;
        var fetchable = new Dictionary<int, List<PartitionPosition>>();
        HashSet<int> skippedBrokers = [];
        foreach (var position in _positions.Values)
        {
            if (position.IsPaused || position.IsRequested)
            {
                continue;
            }

            var broker = SelectBroker(position, view, now);
            if (!CanSendTo(broker))
            {
                continue;
            }

            var mustDrainBeforeReset = position.BufferedFetchCount > 0 && position.Stage != PositionStage.Known;
            if (position.BufferedFetchCount >= MaxBufferedFetchesPerPartition || mustDrainBeforeReset)
            {
                // Skip the whole broker. A fetch without this partition could wait for records of other partitions,
                // while the application waits for this one.
                skippedBrokers.Add(broker);
            }
            else if (position.BackoffUntil <= now)
            {
                if (!fetchable.TryGetValue(broker, out var positions))
                {
                    positions = [];
                    fetchable[broker] = positions;
                }

                positions.Add(position);
            }
            else
            {
                ScheduleRetry(position.BackoffUntil);
            }
        }

        foreach (var broker in skippedBrokers)
        {
            fetchable.Remove(broker);
        }

        return fetchable;
    }

    /// <summary>
    /// A real broker can get a request unless an extra fetch is in flight. The pseudo brokers (coordinator and no
    /// leader) do not long-poll, so they need no extra fetches and get only one request at a time.
    /// </summary>
    private bool CanSendTo(int broker)
    {
        if (broker is CoordinatorPseudoBroker or NoLeader)
        {
            return !_inFlight.ContainsKey((broker, IsExtra: false));
        }

        return !_inFlight.ContainsKey((broker, IsExtra: true));
    }

    private static int SelectBroker(PartitionPosition position, ClusterView view, long now)
    {
        if (position.Stage == PositionStage.Committed)
        {
            return CoordinatorPseudoBroker;
        }

        var hasPreferredReplica = position.PreferredReplica >= 0 && position.PreferredReplicaExpiresAt > now;
        if (position.Stage == PositionStage.Known
            && hasPreferredReplica
            && view.Brokers.ContainsKey(position.PreferredReplica))
        {
            return position.PreferredReplica;
        }

        var topic = view.Topics.GetValueOrDefault(position.Partition.Topic);
        return topic?.Find(position.Partition.Partition)?.Leader ?? NoLeader;
    }

    private async Task FetchFromBrokerAsync(int broker, bool isExtra, List<PartitionPosition> positions)
    {
        var backoff = TimeSpan.Zero;
        try
        {
            var needsMetadata = broker == NoLeader;
            if (broker == CoordinatorPseudoBroker)
            {
                needsMetadata = await _fetch.FindCommittedAsync(positions).ConfigureAwait(false);
            }
            else if (broker != NoLeader)
            {
                needsMetadata = await _fetch.RequestAsync(broker, isExtra, positions).ConfigureAwait(false);
            }

            if (needsMetadata || _cluster.IsStale)
            {
                await _cluster.RefreshAsync(_stopping.Token).ConfigureAwait(false);
            }

            if (needsMetadata)
            {
                backoff = IncreaseBackoff(broker);
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The consumer was disposed.
        }
        catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
        {
            backoff = IncreaseBackoff(broker);
            Failed(_logger, broker, e.Message);
            await TryRefreshMetadataAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // Nothing awaits this task, so every error must be passed to the reader.
            Fail(positions, e);
        }

        CompleteRequest(broker, isExtra, positions, backoff);
    }

    private TimeSpan IncreaseBackoff(int broker)
    {
        lock (_lock)
        {
            var attempts = _failedAttemptsByBroker.GetValueOrDefault(broker) + 1;
            _failedAttemptsByBroker[broker] = attempts;
            return _cluster.Backoff.GetDelay(attempts);
        }
    }

    private long GetTimestampAfter(TimeSpan pause) =>
        _cluster.Options.Time.GetTimestamp() + (long)(pause.TotalSeconds * _cluster.Options.Time.TimestampFrequency);

    private void CompleteRequest(int broker, bool isExtra, List<PartitionPosition> positions, TimeSpan backoff)
    {
        lock (_lock)
        {
            long? retryAt = backoff > TimeSpan.Zero ? GetTimestampAfter(backoff) : null;
            foreach (var position in positions)
            {
                position.IsRequested = false;
                if (retryAt is { } timestamp)
                {
                    position.BackoffUntil = Math.Max(position.BackoffUntil, timestamp);
                    position.FailingSince = Math.Min(position.FailingSince, timestamp);
                }
                else
                {
                    position.FailingSince = long.MaxValue;
                }
            }

            if (backoff == TimeSpan.Zero)
            {
                _failedAttemptsByBroker.Remove(broker);
            }

            _inFlight.Remove((broker, isExtra));
        }

        Changed.Notify();
        _wakeReader();
        SendFetches();
    }

    /// <summary>Schedules another fetch for the end of the earliest backoff.</summary>
    private void ScheduleRetry(long timestamp)
    {
        if (timestamp < _nextRetryAt)
        {
            _nextRetryAt = timestamp;
            _ = RetryAtAsync(timestamp);
        }
    }

    private async Task RetryAtAsync(long timestamp)
    {
        var time = _cluster.Options.Time;
        // Add a millisecond: timers count whole milliseconds, and if this one fired too early, no further timer would
        // be set.
        var pause = time.GetElapsedTime(time.GetTimestamp(), timestamp) + TimeSpan.FromMilliseconds(1);
        if (pause < TimeSpan.Zero)
        {
            pause = TimeSpan.Zero;
        }

        await Task.Delay(pause, time, CancellationToken.None).ConfigureAwait(false);
        lock (_lock)
        {
            if (_nextRetryAt == timestamp)
            {
                _nextRetryAt = long.MaxValue;
            }
        }

        SendFetches();
    }

    private async Task TryRefreshMetadataAsync()
    {
        try
        {
            await _cluster.RefreshAsync(_stopping.Token).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException or ObjectDisposedException
                || Errors.IsLostConnection(e))
        {
            // The next fetch attempt reports the problem.
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "Broker {Broker} is asked again: {Reason}")]
    private static partial void Failed(ILogger logger, int broker, string reason);
}
