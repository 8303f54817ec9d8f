using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>The batch that a record was added to, and its index there.</summary>
internal readonly record struct Appended(ProducerBatch Batch, short Index);

/// <summary>
/// Adds a topic's records to their batches in call order, even if some must wait for metadata or buffer space. Only a
/// record whose partition is missing is overtaken, by those for other partitions.
/// </summary>
internal sealed class TopicAccumulator(
    string topic, ClusterLink cluster, ProducerOptions options, MemoryBudget memory, Sender sender)
{
    private readonly ConcurrentDictionary<int, PartitionQueue> _queues = new();
    private readonly StickyPartition _sticky = new();
    private readonly ParkedAppends _parked = new();
    private readonly Lock _lock = new();
    private Task _lastAppend = Task.CompletedTask;

    /// <summary>
    /// When the last successful refresh for an unknown partition began. It needs no lock, because an outdated
    /// value only causes another refresh.
    /// </summary>
    private long _refreshedAt = long.MinValue;

    /// <summary>The metadata in which <see cref="_topicView"/> was looked up. The lock guards both.</summary>
    private ClusterView? _clusterView;
    private TopicView? _topicView;

    public string Topic => topic;

    public IEnumerable<PartitionQueue> Queues => _queues.Values;

    private Func<int, PartitionQueue?> FindQueue => field ??= _queues.GetValueOrDefault;

    /// <returns>
    /// False when the record has to wait: then pass it to <see cref="AppendAsync(OwnedRecord, CancellationToken)"/>.
    /// </returns>
    /// <exception cref="ClientException">
    /// The partition is negative, or the partitioner has chosen one that the topic does not have.
    /// </exception>
    public bool TryAppend(in OutgoingRecord record, out Appended appended)
    {
        ProducerBatch? closed;
        lock (_lock)
        {
            if (!_lastAppend.IsCompleted || FindTopicView() is not { } view)
            {
                appended = default;
                return false;
            }

            var isPartitionUnknown = record.Partition is { } partition && partition >= view.Partitions.Length;
            var couldOvertake = _parked.HasPendingBelow(view.Partitions.Length);
            if (isPartitionUnknown || couldOvertake || !memory.TryTake(record.Bytes))
            {
                appended = default;
                return false;
            }

            appended = AppendToPartitionQueue(record, view, out closed);
        }

        CompressClosedBatch(closed);
        return true;
    }

    public Task<Appended> AppendAsync(OwnedRecord record, CancellationToken cancellation) =>
        AppendAsync(Task.FromResult(record), cancellation);

    /// <param name="record">The record keeps its position in call order, however long this task takes.</param>
    public Task<Appended> AppendAsync(Task<OwnedRecord> record, CancellationToken cancellation)
    {
        var calledAt = cluster.Options.Time.GetTimestamp();
        lock (_lock)
        {
            var appending = AppendAfterAsync(_lastAppend, record, calledAt, cancellation);
            _lastAppend = appending;
            // Cancellation ends only the caller's wait. The task itself still waits for the earlier calls, which keeps
            // the order.
            return appending.Unwrap().WaitAsync(cancellation);
        }
    }

    /// <summary>
    /// Adds records of one key to a single batch. They may overtake records of earlier calls that are still waiting.
    /// </summary>
    /// <returns>The batch and index of the last record.</returns>
    public async Task<Appended> AppendRunAsync(List<OwnedRecord> run, CancellationToken cancellation)
    {
        var view =
            await cluster.GetTopicAsync(topic, cancellation, cluster.Options.Time.GetTimestamp()).ConfigureAwait(false);
        PartitionQueue queue;
        lock (_lock)
        {
            queue = _queues.GetOrAdd(ChoosePartition(run[0].AsOutgoing(), view), CreatePartitionQueue);
        }

        var bytes = run.Sum(record => record.AsOutgoing().Bytes);
        await memory.TakeAsync(bytes, cancellation).ConfigureAwait(false);
        var last = queue.AppendRun(run, bytes);
        sender.Wake(queue);
        return last;
    }

    /// <summary>Completes when the records of all earlier calls were added to batches or have failed.</summary>
    public async Task WhenAppendedAsync(CancellationToken cancellation)
    {
        Task last;
        lock (_lock)
        {
            last = _lastAppend;
        }

        await last.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await WhenParkedEndedBelow(int.MaxValue).WaitAsync(cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }

    private TopicView? FindTopicView()
    {
        var current = cluster.View;
        if (!ReferenceEquals(current, _clusterView))
        {
            _topicView = current.Topics.GetValueOrDefault(topic);
            _clusterView = current;
        }

        return _topicView;
    }

    private Task WhenParkedEndedBelow(int partitionCount)
    {
        lock (_lock)
        {
            return _parked.WhenEndedBelow(partitionCount);
        }
    }

    /// <returns>Completes when the next record may follow. The inner task is pending for a parked record.</returns>
    private async Task<Task<Appended>> AppendAfterAsync(
        Task previousAppend, Task<OwnedRecord> pendingRecord, long calledAt, CancellationToken cancellation)
    {
        await previousAppend.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        try
        {
            cancellation.ThrowIfCancellationRequested();
            var record = await pendingRecord.ConfigureAwait(false);
            var view = await cluster.GetTopicAsync(topic, cancellation, calledAt).ConfigureAwait(false);
            if (record.Partition is { } partition && partition >= view.Partitions.Length)
            {
                return ParkRecord(record, partition, calledAt, cancellation);
            }

            // Parked records come first in a partition that has appeared meanwhile.
            await WhenParkedEndedBelow(view.Partitions.Length).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Task.FromResult(await AppendWithMemoryAsync(record, view, cancellation).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            sender.Completer.FailTransaction(e);
            throw;
        }
    }

    private Task<Appended> ParkRecord(OwnedRecord record, int partition, long calledAt, CancellationToken cancellation)
    {
        lock (_lock)
        {
            return _parked.Add(partition, AppendParkedAsync);
        }

        async Task<Appended> AppendParkedAsync(Task previousAppend)
        {
            await previousAppend.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            try
            {
                cancellation.ThrowIfCancellationRequested();
                var view = await WaitForPartitionAsync(partition, calledAt, cancellation).ConfigureAwait(false);
                return await AppendWithMemoryAsync(record, view, cancellation).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                sender.Completer.FailTransaction(e);
                throw;
            }
        }
    }

    private async ValueTask<Appended> AppendWithMemoryAsync(
        OwnedRecord record, TopicView view, CancellationToken cancellation)
    {
        await memory.TakeAsync(record.AsOutgoing().Bytes, cancellation).ConfigureAwait(false);
        if (sender.Completer.IsDropping)
        {
            // Drop the record now. Otherwise it would hold memory that later records wait for, until the cluster
            // responds.
            memory.Return(record.AsOutgoing().Bytes);
            throw BatchCompleter.CreateTransactionEndedError();
        }

        var appended = AppendToPartitionQueue(record.AsOutgoing(), view, out var closed);
        CompressClosedBatch(closed);
        return appended;
    }

    /// <summary>
    /// Refreshes the metadata until the topic has the partition, which may have been added since the last refresh.
    /// </summary>
    /// <param name="calledAt">
    /// The timeout counts from here, so the timeouts of records that wait in a row do not add up.
    /// </param>
    /// <exception cref="ClientException">
    /// The partition is still unknown after the timeout, or the metadata cannot be refreshed.
    /// </exception>
    private async Task<TopicView> WaitForPartitionAsync(int partition, long calledAt, CancellationToken cancellation)
    {
        // Read this before the view, which would otherwise lack a refresh that ends in between for another partition.
        var isRefreshedSinceCall = Volatile.Read(ref _refreshedAt) > calledAt;
        var view = await cluster.GetTopicAsync(topic, cancellation, calledAt).ConfigureAwait(false);
        if (partition < view.Partitions.Length)
        {
            return view;
        }

        var time = cluster.Options.Time;
        bool IsOverdue() =>
            time.GetElapsedTime(calledAt) >= (options.UnknownPartitionTimeout ?? cluster.Options.CallTimeout);
        if (isRefreshedSinceCall && IsOverdue())
        {
            // Another refresh is unnecessary: an earlier record has triggered one since this record was submitted.
            throw CreateUnknownPartitionError(view, partition);
        }

        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var startedAt = time.GetTimestamp();
                await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
                Volatile.Write(ref _refreshedAt, startedAt);
                view = await cluster.GetTopicAsync(topic, cancellation, calledAt).ConfigureAwait(false);
            }
            catch (ClientException e) when (e.IsRetriable && !IsOverdue())
            {
                // The next attempt may reach a broker.
            }

            if (partition < view.Partitions.Length)
            {
                return view;
            }

            if (IsOverdue())
            {
                throw CreateUnknownPartitionError(view, partition);
            }

            await cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
        }
    }

    // Compress on the caller's thread, so that several callers compress in parallel and the sender does not fall
    // behind.
    private void CompressClosedBatch(ProducerBatch? closed)
    {
        if (options.Compression != CompressionCodec.None)
        {
            closed?.Compress();
        }
    }

    /// <param name="closed">The batch that was closed because the record did not fit into it.</param>
    private Appended AppendToPartitionQueue(in OutgoingRecord record, TopicView view, out ProducerBatch? closed)
    {
        int partition;
        try
        {
            partition = ChoosePartition(record, view);
        }
        catch (Exception e)
        {
            // The partitioner is the application's, and may throw anything.
            memory.Return(record.Bytes);
            sender.Completer.FailTransaction(e);
            throw;
        }

        var queue = _queues.GetOrAdd(
            partition, static (partition, accumulator) => accumulator.CreatePartitionQueue(partition), this);
        var appended = queue.Append(record, out closed, out var isNewBatch);
        if (isNewBatch)
        {
            sender.Wake(queue);
        }

        return appended;
    }

    private int ChoosePartition(in OutgoingRecord record, TopicView view)
    {
        var count = view.Partitions.Length;
        var partition = record.Partition ?? ApplyPartitioner(record, view)
            ?? _sticky.GetPartitionForRecord(view, record.Bytes, FindQueue);
        if (partition < 0 || partition >= count)
        {
            throw CreateUnknownPartitionError(view, partition);
        }

        return partition;
    }

    private int? ApplyPartitioner(in OutgoingRecord record, TopicView view)
    {
        // The brokers would reject the key in any other partition.
        if (record.HasKey && view.KeyPartitioning != KeyPartitioning.None)
        {
            return view.FindPartitionOfKey(record.Key);
        }

        return options.Partitioner(topic, record.Key, record.HasKey, view.Partitions.Length);
    }

    private ClientException CreateUnknownPartitionError(TopicView view, int partition) => new(
        ErrorCode.UnknownTopicOrPartition,
        $"The topic '{topic}' has {view.Partitions.Length} partitions, and none with the number {partition}.");

    private PartitionQueue CreatePartitionQueue(int partition) =>
        new(new TopicPartition(topic, partition), options, cluster.Options.Time);
}
