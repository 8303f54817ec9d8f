using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>
/// Applies the committed records of one topic from its beginning on, and lets callers wait for offsets. Thread-safe.
/// </summary>
/// <remarks>
/// A follower is bound to one topic id. If the topic is recreated, the follower stops with a
/// <see cref="TopicReplacedException"/>. The error that stopped it is thrown to all current and future waiters.
/// </remarks>
internal sealed class TopicFollower<TKey> : IAsyncDisposable
{
    /// <summary>Batches are large, because each one costs a request for the topic's id.</summary>
    private static readonly ConsumerOptions ReaderOptions = new() { ReadCommitted = true, MaxBatchRecords = 10_000 };

    /// <summary>A fetch that waits for one partition delays the next one, whose limit has moved meanwhile.</summary>
    private static readonly ConsumerOptions LimitedReaderOptions =
        ReaderOptions with { MaxWait = TimeSpan.FromMilliseconds(10) };

    private readonly MilenaClient _client;
    private readonly FollowOptions<TKey> _options;
    private readonly Guid? _formerId;
    private readonly Consumer<TKey, byte[]> _consumer;
    private readonly CancellationTokenSource _ending = new();
    private readonly TaskCompletionSource<Exception> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private readonly Task _running;
    private volatile Dictionary<TopicPartition, long> _positions = [];
    private volatile TaskCompletionSource _positionsChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile int _partitionCount;

    /// <summary>
    /// The batch that is being applied, and the consumer's positions after it. Kept after an error, for the retry.
    /// </summary>
    private (IReadOnlyList<ConsumedRecord<TKey, byte[]>> Records, Dictionary<TopicPartition, long> Positions)? _pendingBatch;
    private int _appliedRecordCount;

    /// <param name="topicId">Empty in clusters without topic ids, where a recreated topic cannot be detected.</param>
    /// <param name="partitions">The current partition count. Partitions that are added later are read too.</param>
    /// <param name="formerId">The id of a deleted topic of this name, which lagging brokers may still report.</param>
    public TopicFollower(
        MilenaClient client, FollowOptions<TKey> following, Guid topicId, int partitions, Guid? formerId = null)
    {
        _client = client;
        _options = following;
        TopicId = topicId;
        _formerId = formerId;
        _consumer = client.CreateConsumer<TKey, byte[]>(
            options: following.Limit is null ? ReaderOptions : LimitedReaderOptions);
        EnsurePartitionCount(partitions);
        _running = CreateLoop().On(following.Scheduler).Start(FollowTopicAsync, _ending.Token);
    }

    public Guid TopicId { get; }

    /// <summary>Completes with the reason when the follower ends.</summary>
    public Task<Exception> Ended => _ended.Task;

    /// <summary>For each partition, the offset below which all records are applied.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Positions => _positions;

    private IEnumerable<TopicPartition> Partitions =>
        Enumerable.Range(0, _partitionCount).Select(index => new TopicPartition(_options.Topic, index));

    /// <summary>
    /// Asks the cluster whether the name still belongs to this topic, and how many partitions it has.
    /// </summary>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is missing or replaced.</exception>
    public async Task VerifyTopicIdAsync(CancellationToken cancellation)
    {
        var topic =
            await _client.Admin.DescribeTopicAsync(_options.Topic, cancellation: cancellation).ConfigureAwait(false);
        if (topic.Id == _formerId)
        {
            throw StateTopics.CreateNotPropagatedError(_options.Topic);
        }

        if (topic.Id != TopicId)
        {
            var replaced = new TopicReplacedException(_options.Topic);
            End(replaced);
            throw replaced;
        }

        EnsurePartitionCount(topic.Partitions.Count);
    }

    /// <summary>The end offsets that the partitions have now.</summary>
    /// <param name="pastOpenTransactions">
    /// True for the high watermarks, false for the last stable offsets. Records after an open transaction may already
    /// be committed, but they are not applied until that transaction ends.
    /// </param>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is replaced.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetEndOffsetsAsync(
        bool pastOpenTransactions, CancellationToken cancellation) =>
        RunUnlessEndedAsync(
            ending => _consumer.QueryOffsetsAsync(Partitions, OffsetQuery.End, !pastOpenTransactions, ending),
            cancellation);

    /// <summary>The log start offsets that the partitions have now.</summary>
    /// <inheritdoc cref="GetEndOffsetsAsync" path="/exception"/>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetStartOffsetsAsync(CancellationToken cancellation) =>
        RunUnlessEndedAsync(ending => _consumer.BeginningOffsetsAsync(Partitions, ending), cancellation);

    /// <summary>Completes when all records below these offsets are applied.</summary>
    /// <exception cref="TopicReplacedException">The topic is replaced.</exception>
    public async Task WaitAsync(IEnumerable<KeyValuePair<TopicPartition, long>> ends, CancellationToken cancellation)
    {
        foreach (var (partition, end) in ends)
        {
            EnsurePartitionCount(partition.Partition + 1);
            while (true)
            {
                // Take the signal before the check, so that no change is missed. Once the follower has ended, the
                // signal throws the reason.
                var changed = _positionsChanged.Task;
                if (!Ended.IsCompleted && _positions.GetValueOrDefault(partition, -1) >= end)
                {
                    break;
                }

                await changed.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Runs a call to the cluster, and fails it at once when this follower ends.</summary>
    public async Task<T> RunUnlessEndedAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancellation)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ending.Token);
        try
        {
            return await call(linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Ended.IsCompleted && !cancellation.IsCancellationRequested)
        {
            throw await Ended.ConfigureAwait(false);
        }
    }

    /// <summary>Stops reading, and fails the callers that wait. Only the first reason counts.</summary>
    public void End(Exception reason)
    {
        lock (_lock)
        {
            if (!_ended.TrySetResult(reason))
            {
                return;
            }

            _positionsChanged.SetException(reason);
            // There may be no caller to observe the error.
            _ = _positionsChanged.Task.Exception;
        }

        _ending.Cancel();
    }

    public async ValueTask DisposeAsync()
    {
        End(new OperationCanceledException($"The topic {_options.Topic} is no longer read."));
        await _running.ConfigureAwait(false);
        await _consumer.DisposeAsync().ConfigureAwait(false);
    }

    private SupervisedLoop CreateLoop()
    {
        if (_options.Failed is null)
        {
            return SupervisedLoop.Ends(End);
        }

        return _options.Retrying.Unless(e => e is TopicReplacedException, End);
    }

    private void EnsurePartitionCount(int partitions)
    {
        lock (_lock)
        {
            _partitionCount = _options.IsOrdered ? 1 : Math.Max(_partitionCount, partitions);
        }
    }

    private async Task FollowTopicAsync()
    {
        while (true)
        {
            _pendingBatch ??= await ReadBatchAsync().ConfigureAwait(ServiceThreads.IsCurrent);
            var (records, positions) = _pendingBatch.Value;
            if (records.Count > 0
                || positions.Any(position => _positions.GetValueOrDefault(position.Key, -1) != position.Value))
            {
                // The consumer reads by topic name, so it would also return records of a recreated topic. Ids are never
                // reused, so if the id still matches after the fetch, the records belong to the expected topic.
                await VerifyTopicIdAsync(_ending.Token).ConfigureAwait(ServiceThreads.IsCurrent);
                CheckTruncation(records, positions);
                ApplyRecords(records);
                PublishPositions(positions);
            }

            _pendingBatch = null;
            _appliedRecordCount = 0;
        }
    }

    private async Task<(IReadOnlyList<ConsumedRecord<TKey, byte[]>>, Dictionary<TopicPartition, long>)> ReadBatchAsync()
    {
        var limitMoved = _options.Limit?.NextChange();
        var ends = _options.Limit?.Ends;
        EnsurePartitionCount(ends?.Count ?? 0);
        if (_positions.Count < _partitionCount)
        {
            var startOffsets = await _consumer.BeginningOffsetsAsync(Partitions.Except(_positions.Keys), _ending.Token)
                .ConfigureAwait(false);
            var positions = _positions.Concat(startOffsets).ToDictionary();
            _consumer.Assign(positions);
            return ([], positions);
        }

        if (ends is not null)
        {
            return await ReadBatchBelowAsync(ends, limitMoved!).ConfigureAwait(false);
        }

        var records = await _consumer.PollAsync(_ending.Token).ConfigureAwait(false);
        return (records,
            _positions.ToDictionary(
                position => position.Key, position => _consumer.Position(position.Key) ?? position.Value));
    }

    private async Task<(IReadOnlyList<ConsumedRecord<TKey, byte[]>>, Dictionary<TopicPartition, long>)>
        ReadBatchBelowAsync(IReadOnlyDictionary<TopicPartition, long> ends, Task limitMoved)
    {
        var positions = _positions.ToDictionary();
        var behind = positions.Keys.Where(partition => positions[partition] < ends.GetValueOrDefault(partition))
            .ToList();
        _consumer.Pause(positions.Keys.Except(behind));
        if (behind.Count == 0)
        {
            await limitMoved.WaitAsync(_ending.Token).ConfigureAwait(false);
            return ([], positions);
        }

        _consumer.Resume(behind);
        var records = await _consumer.PollAsync(_ending.Token).ConfigureAwait(false);
        foreach (var partition in behind)
        {
            positions[partition] = _consumer.Position(partition) ?? positions[partition];
            if (positions[partition] > ends[partition])
            {
                positions[partition] = ends[partition];
                _consumer.Seek(partition, ends[partition]);
            }
        }

        return ([.. records.Where(record => record.Offset < ends[record.TopicPartition])], positions);
    }

    /// <summary>
    /// Detects log truncation after a power failure or an unclean election. It shows as a consumer position that has
    /// moved backwards.
    /// </summary>
    private void CheckTruncation(
        IReadOnlyList<ConsumedRecord<TKey, byte[]>> records, Dictionary<TopicPartition, long> positions)
    {
        var before = _positions;
        var hasMovedBack = positions.Any(position => position.Value < before.GetValueOrDefault(position.Key))
            || records.Skip(_appliedRecordCount)
                .Any(record => record.Offset < before.GetValueOrDefault(record.TopicPartition));
        if (!hasMovedBack)
        {
            return;
        }

        if (_options.Truncated is null)
        {
            throw new TopicReplacedException(_options.Topic, isTruncated: true);
        }

        _options.Truncated();
    }

    private void ApplyRecords(IReadOnlyList<ConsumedRecord<TKey, byte[]>> records)
    {
        try
        {
            for (; _appliedRecordCount < records.Count; _appliedRecordCount++)
            {
                _ending.Token.ThrowIfCancellationRequested();
                _options.Apply(records[_appliedRecordCount]);
            }
        }
        catch when (_appliedRecordCount > 0)
        {
            // Publish the progress so far, so that callers waiting for earlier records need not wait for the retry.
            var positions = new Dictionary<TopicPartition, long>(_positions);
            foreach (var record in records.Take(_appliedRecordCount))
            {
                positions[record.TopicPartition] = record.Offset + 1;
            }

            PublishPositions(positions);
            throw;
        }
    }

    private void PublishPositions(Dictionary<TopicPartition, long> positions)
    {
        _options.Moved?.Invoke(positions);
        lock (_lock)
        {
            if (!Ended.IsCompleted)
            {
                // Update the positions before replacing the signal. Waiters read them in the opposite order, and
                // therefore cannot miss a change.
                _positions = positions;
                var moved = _positionsChanged;
                _positionsChanged = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                moved.SetResult();
            }
        }
    }
}
