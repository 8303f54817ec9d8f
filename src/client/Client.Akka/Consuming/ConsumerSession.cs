using System.Collections.Concurrent;
using Akka.Event;
using Akka.Streams;
using Akka.Streams.Supervision;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client.Akka;

/// <summary>
/// Runs the consumer of one source: buffers fetched records in inboxes, handles rebalances, commits offsets, and
/// finally leaves the group.
/// </summary>
/// <remarks>
/// Shutdown order: the source stops emitting; the emitted records are processed, within
/// <see cref="ConsumerSettings{TKey, TValue}.StopTimeout"/>; they are committed; the consumer leaves its group. After a
/// failure, the second step is skipped.
/// </remarks>
internal sealed class ConsumerSession<TKey, TValue> : ILeaseCommitter, IDrainableControl
{
    /// <summary>
    /// How long reading waits for space in the inbox before it pauses the partitions. Rebalances are delayed meanwhile.
    /// </summary>
    private static readonly TimeSpan MaxCapacityWait = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a rebalance waits for a stream that shows no sign of work on its revoked records.</summary>
    private static readonly TimeSpan MaxIdleWait = TimeSpan.FromSeconds(5);

    private readonly ConsumerSettings<TKey, TValue> _settings;
    private readonly Subscription _subscription;
    private readonly bool _isCommittable;
    private readonly Consumer<TKey, TValue> _consumer;
    private readonly ConcurrentDictionary<TopicPartition, (PartitionLease Lease, RecordInbox<TKey, TValue> Inbox)> _leases = [];
    private readonly CommitPattern _commitPattern = new();
    private readonly SemaphoreSlim _commitLock = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _shutdownRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RecordInbox<TKey, TValue>? _sharedInbox;
    private Action<PartitionLease, RecordInbox<TKey, TValue>> _onPartitionOpened = static (_, _) => { };
    private Action<Exception?> _stopSource = static _ => { };
    private Decider _decider = Deciders.StoppingDecider;
    private ILoggingAdapter _log = NoLogger.Instance;
    private readonly Lock _startLock = new();
    private Task _readLoop = Task.CompletedTask;
    private bool _isStopRequested;
    private volatile bool _isEnding;
    private volatile bool _isDraining;
    private volatile bool _isAbandoned;

    /// <param name="isCommittable">Whether the stream commits the records that it has processed.</param>
    /// <param name="isPartitioned">Whether each partition has an inbox of its own.</param>
    public ConsumerSession(
        ConsumerSettings<TKey, TValue> settings, Subscription subscription, bool isCommittable, bool isPartitioned)
    {
        if (isCommittable && settings.Group is null)
        {
            throw new ArgumentException(
                "A source without a group has nowhere to commit to: give the settings a group, or use a plain source.",
                nameof(settings));
        }

        _settings = settings;
        _subscription = subscription;
        _isCommittable = isCommittable;
        _sharedInbox = isPartitioned ? null : CreateInbox();
        _consumer = settings.Client.CreateConsumer(
            settings.Group,
            settings.Options with { AutoCommitInterval = TimeSpan.Zero },
            settings.Keys,
            settings.Values);
    }

    public Task IsShutdown => _closed.Task;

    public string? Group => _settings.Group;

    /// <summary>The inbox that all partitions share.</summary>
    public RecordInbox<TKey, TValue> Inbox =>
        _sharedInbox ?? throw new InvalidOperationException("Each partition has an inbox of its own.");

    /// <param name="attributes">Provide the supervision strategy for records that cannot be read.</param>
    /// <param name="opened">Called for each partition that is assigned to this source.</param>
    /// <param name="stop">Ends the source: with an error, or null to complete it.</param>
    public void Start(
        Attributes attributes,
        ILoggingAdapter log,
        Action<PartitionLease, RecordInbox<TKey, TValue>> opened,
        Action<Exception?> stop)
    {
        lock (_startLock)
        {
            _decider = attributes.GetDecider();
            _log = log;
            _onPartitionOpened = opened;
            _stopSource = stop;
            _readLoop = SupervisedLoop.Ends(Fail).Start(ReadAsync, _stopping.Token);
            if (_isStopRequested)
            {
                stop(null);
            }
        }
    }

    /// <summary>Call it when the source emits no more records.</summary>
    /// <param name="failure">The error that ended the source; null after a normal end.</param>
    public void End(Exception? failure)
    {
        _isEnding = true;
        _ended.TrySetResult();
        _ = CloseAsync(failure);
    }

    public void BeginDrain() => _isDraining = _settings.ExplicitStopTimeout is null;

    public Task StopAsync()
    {
        lock (_startLock)
        {
            _isStopRequested = true;
            _stopSource(null);
        }

        return _ended.Task;
    }

    public Task ShutdownAsync()
    {
        _shutdownRequested.TrySetResult();
        _ = StopAsync();
        return _closed.Task;
    }

    public async Task CommitAsync(IReadOnlyCollection<PartitionLease> leases, CancellationToken cancellation)
    {
        await _commitLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var offsets = leases
                .Where(IsHeld)
                .Select(lease => (Lease: lease, Offset: lease.Uncommitted))
                .Where(entry => entry.Offset is not null)
                .ToDictionary(entry => entry.Lease, entry => entry.Offset!.Value);
            if (offsets.Count > 0)
            {
                await _consumer.CommitAsync(
                    offsets.ToDictionary(offset => offset.Key.Partition, offset => offset.Value), cancellation)
                    .ConfigureAwait(false);
                foreach (var (lease, offset) in offsets)
                {
                    lease.MarkCommitted(offset.Offset);
                }
            }
        }
        catch (CommitFailedException e)
        {
            // Do not fail the stream: the member that now owns the partitions reads the records again.
            _log.Warning("Group {0}: {1}", _settings.Group, e.Message);
        }
        finally
        {
            _commitLock.Release();
        }
    }

    public async Task<IDisposable> HoldAsync()
    {
        await _commitLock.WaitAsync().ConfigureAwait(false);
        return new Hold(_commitLock);
    }

    public bool IsHeld(PartitionLease lease) =>
        !_isAbandoned && _leases.TryGetValue(lease.Partition, out var holder) && holder.Lease == lease;

    public void Abandon(Exception error)
    {
        _isAbandoned = true;
        Fail(error);
    }

    public Task AddToAsync(Transaction transaction, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets) =>
        transaction.AddPositionsAsync(_consumer, offsets);

    private async Task ReadAsync()
    {
        await SubscribeAsync().ConfigureAwait(false);
        while (true)
        {
            try
            {
                var batch = await _consumer.NextBatchAsync(_stopping.Token).ConfigureAwait(false);
                await DeliverAsync(batch).ConfigureAwait(false);
            }
            catch (UnreadableRecordException e) when (_decider(e) != Directive.Stop)
            {
                _log.Warning("A record is left out: {0}", e.Message);
                if (e.Code == ErrorCode.CorruptMessage)
                {
                    _consumer.Seek(e.Partition, e.NextOffset);
                }
            }
        }
    }

    private void Fail(Exception error)
    {
        // Ignore errors during the shutdown, because the source has already ended.
        if (!_stopping.IsCancellationRequested)
        {
            _stopSource(error);
        }
    }

    private async Task SubscribeAsync()
    {
        var callbacks = new RebalanceCallbacks
        {
            Assigned = OnPartitionsAssignedAsync,
            Revoked = partitions => OnPartitionsRevokedAsync(partitions, isLost: false),
            Lost = partitions => OnPartitionsRevokedAsync(partitions, isLost: true)
        };
        if (_subscription.Partitions is { } partitions)
        {
            _consumer.Assign(partitions.Keys);
            foreach (var (partition, offset) in partitions)
            {
                if (offset is { } startOffset)
                {
                    _consumer.Seek(partition, startOffset);
                }
            }

            await OnPartitionsAssignedAsync([.. partitions.Keys]).ConfigureAwait(false);
        }
        else if (_subscription.Pattern is { } pattern)
        {
            _consumer.Subscribe(pattern, callbacks);
        }
        else
        {
            _consumer.Subscribe(_subscription.Names, callbacks);
        }
    }

    private async Task DeliverAsync(IReadOnlyList<ConsumedRecord<TKey, TValue>> batch)
    {
        ConsumedRecord<TKey, TValue>[] records = [.. batch];
        // Split the batch into runs of consecutive records from the same partition.
        var end = 0;
        while (end < records.Length)
        {
            var start = end;
            var first = records[start];
            while (end < records.Length
                && records[end].Partition == first.Partition
                && records[end].Topic == first.Topic)
            {
                end++;
            }

            if (_leases.TryGetValue(first.TopicPartition, out var holder))
            {
                NoteSplitRecord(holder.Lease);
                holder.Inbox.Add(
                    holder.Lease, new ArraySegment<ConsumedRecord<TKey, TValue>>(records, start, end - start));
                if (_sharedInbox is null)
                {
                    // Pause only this partition; the others continue.
                    holder.Inbox.PauseIfFull();
                }
            }
        }

        if (_sharedInbox is not null)
        {
            await _sharedInbox.WaitForCapacityAsync(MaxCapacityWait, _stopping.Token).ConfigureAwait(false);
            _sharedInbox.PauseIfFull();
        }
    }

    private void NoteSplitRecord(PartitionLease lease)
    {
        if (_settings.IsTransactional
            && _consumer.FindStartCommit(lease.Partition) is { Metadata: SplitRecord.CommitMetadata } start)
        {
            // The wait is short, because it also delays the program once it is corrected.
            var wait = _settings.ExplicitRevokeTimeout is { Ticks: >= 0 } finite ? finite : MaxIdleWait;
            lease.SplitRecord ??= new SplitRecord(start.Offset, wait);
        }
    }

    private async Task OnPartitionsAssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        if (_subscription.OffsetsOnAssign is { } getStartOffsets)
        {
            foreach (var (partition, offset) in await getStartOffsets(partitions).ConfigureAwait(false))
            {
                _consumer.Seek(partition, offset);
            }
        }

        foreach (var partition in partitions)
        {
            var lease = new PartitionLease(partition, this, _commitPattern);
            var inbox = _sharedInbox ?? CreateInbox();
            _leases[partition] = (lease, inbox);
            inbox.Open(lease);
            if (_isEnding)
            {
                inbox.End(null);
            }

            _onPartitionOpened(lease, inbox);
        }
    }

    private async Task OnPartitionsRevokedAsync(IReadOnlyCollection<TopicPartition> partitions, bool isLost)
    {
        var revokedLeases = partitions.Select(partition => _leases.GetValueOrDefault(partition))
            .Where(holder => holder.Lease is not null)
            .ToList();
        var allProcessed = Task.WhenAll(revokedLeases.Select(holder => holder.Lease.End()));
        foreach (var (lease, inbox) in revokedLeases)
        {
            inbox.Close(lease);
            if (_sharedInbox is null)
            {
                // A completed source would no longer see whether its stream is busy.
                inbox.EndAtNextDemand();
            }
        }

        if (_isCommittable && !isLost)
        {
            var leases = revokedLeases.ConvertAll(holder => holder.Lease);
            if (_isDraining || !_isEnding)
            {
                await WaitForRevokedRecordsAsync(leases, allProcessed).ConfigureAwait(false);
            }

            await CommitQuietlyAsync(leases).ConfigureAwait(false);
        }

        if (_sharedInbox is null)
        {
            revokedLeases.ForEach(holder => holder.Inbox.End(null));
        }

        // Wait for any commit in progress, even if the partitions were lost. Otherwise the consumer could rejoin
        // first, and the group would then accept the stale offsets of that commit.
        using (await HoldAsync().ConfigureAwait(false))
        {
            revokedLeases.ForEach(holder => _leases.TryRemove(holder.Lease.Partition, out _));
        }

        if (_subscription.OnRevoke is { } onRevoke)
        {
            await onRevoke(partitions).ConfigureAwait(false);
        }
    }

    private async Task WaitForRevokedRecordsAsync(List<PartitionLease> leases, Task allProcessed)
    {
        var finished = Task.WhenAny(allProcessed, _shutdownRequested.Task);
        await WaitAtMostAsync(finished, _settings.RevokeTimeout).ConfigureAwait(false);
        if (finished.IsCompleted || _settings.ExplicitRevokeTimeout is not null)
        {
            return;
        }

        if (_isDraining || _settings.IsTransactional || _commitPattern.ExpectsOffsets(leases))
        {
            // The group would remove a member that takes the whole interval, and refuse its commit.
            var timeout = _settings.Options.MaxPollInterval / 2;
            _log.Info(
                "Group {0}: a rebalance waits up to {1} for records in flight. RevokeTimeout sets another limit.",
                _settings.Group,
                timeout);
            await WaitWhileStreamWorksAsync(leases, WaitAtMostAsync(finished, timeout)).ConfigureAwait(false);
        }
    }

    private async Task WaitWhileStreamWorksAsync(List<PartitionLease> leases, Task finished)
    {
        while (!finished.IsCompleted)
        {
            var wasBusy = leases.Exists(lease => lease.IsStreamBusy);
            var offsetsBefore = leases.ConvertAll(lease => lease.ProcessedEndOffset);
            await WaitAtMostAsync(finished, MaxIdleWait).ConfigureAwait(false);
            var hasAdvanced = !leases.Select(lease => lease.ProcessedEndOffset).SequenceEqual(offsetsBefore);
            if (!wasBusy && !hasAdvanced && !_isDraining)
            {
                return;
            }
        }
    }

    private async Task CloseAsync(Exception? failure)
    {
        try
        {
            var allProcessed = Task.WhenAll(_leases.Values.Select(holder => holder.Lease.End()));
            foreach (var (_, inbox) in _leases.Values)
            {
                inbox.End(failure);
            }

            if (_isCommittable)
            {
                if (failure is null)
                {
                    await WaitForLastRecordsAsync(allProcessed).ConfigureAwait(false);
                }

                // A revocation must not wait for the same records again.
                _shutdownRequested.TrySetResult();

                // Commit here, because manually assigned partitions are not revoked when the consumer leaves.
                await CommitQuietlyAsync([.. _leases.Values.Select(holder => holder.Lease)]).ConfigureAwait(false);
            }

            await _stopping.CancelAsync().ConfigureAwait(false);
            await _readLoop.ConfigureAwait(false);
            await _consumer.DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _log.Warning("Group {0}: a source has not left in order: {1}", _settings.Group, e.Message);
        }
        finally
        {
            _closed.TrySetResult();
        }
    }

    /// <summary>
    /// A drain reports the end of its stream, so it may take as long as a handler of a plain consumer. Otherwise a
    /// record that the stream has dropped looks like one in flight, and the wait must be short.
    /// </summary>
    private Task WaitForLastRecordsAsync(Task allProcessed)
    {
        var timeout = _isDraining ? _settings.Options.MaxPollInterval : _settings.StopTimeout;
        return WaitAtMostAsync(Task.WhenAny(allProcessed, _shutdownRequested.Task), timeout);
    }

    private async Task CommitQuietlyAsync(IReadOnlyCollection<PartitionLease> leases)
    {
        try
        {
            await CommitAsync(leases, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClientException or ObjectDisposedException or OperationCanceledException)
        {
            _log.Warning(
                "Group {0}: offsets are not committed, and their records will be read again: {1}",
                _settings.Group,
                e.Message);
        }
    }

    private RecordInbox<TKey, TValue> CreateInbox() => new(_settings.Options.MaxBatchRecords, SetPaused);

    private void SetPaused(IEnumerable<TopicPartition> partitions, bool isPaused)
    {
        foreach (var partition in partitions)
        {
            try
            {
                if (isPaused)
                {
                    _consumer.Pause(partition);
                }
                else
                {
                    _consumer.Resume(partition);
                }
            }
            catch (InvalidOperationException)
            {
                // The partition has just been revoked.
            }
        }
    }

    private Task WaitAtMostAsync(Task task, TimeSpan timeout) =>
        Task.WhenAny(task, Task.Delay(timeout, _settings.Client.Options.Time));

    private sealed class Hold(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }
}
