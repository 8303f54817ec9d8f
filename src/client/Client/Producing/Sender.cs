using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>The producer's background loop. Decides which batches are due, and for which broker.</summary>
/// <remarks>
/// <see cref="TopicAccumulator"/> appends a record to a batch, this loop takes the batch from its
/// <see cref="PartitionQueue"/>, <see cref="ProduceDispatcher"/> sends it, and <see cref="BatchCompleter"/> completes
/// it or queues it again.
/// </remarks>
internal sealed partial class Sender : IAsyncDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The maximum linger time while the hosting node is low on memory. Writers then block after a few records, so
    /// waiting longer for a full batch would only stall them.
    /// </summary>
    private static readonly TimeSpan LowMemoryLinger = TimeSpan.FromMilliseconds(5);

    /// <summary>A broker that has just started or was cut off may briefly not know a partition.</summary>
    private static readonly TimeSpan MinMissingPartitionTimeout = TimeSpan.FromSeconds(1);

    private readonly ClusterLink _cluster;
    private readonly TimeSpan? _missingPartitionTimeout;
    private readonly TransactionalId? _transactions;
    private readonly LeaderRefresher _leaders;
    private readonly ProduceDispatcher _dispatcher;
    private readonly SenderSignal _signal = new();
    private readonly ConcurrentQueue<PartitionQueue> _wokenQueues = new();
    private readonly List<PartitionQueue> _activeQueues = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;
    private (long Id, short Epoch)? _producerId;
    private int _flushesInProgress;
    private ClusterView? _checkedView;
    private Dictionary<PartitionQueue, long> _missingSince = [];

    /// <param name="transactions">The transaction state; null if the producer is not transactional.</param>
    public Sender(ClusterLink cluster, ProducerOptions options, MemoryBudget memory, TransactionalId? transactions)
    {
        var logger = cluster.Options.Logs.CreateLogger("Milena.Client.Producer");
        _cluster = cluster;
        if (options.UnknownPartitionTimeout is { } timeout)
        {
            _missingPartitionTimeout = timeout < MinMissingPartitionTimeout ? MinMissingPartitionTimeout : timeout;
        }

        _transactions = transactions;
        _leaders = new LeaderRefresher(cluster, _signal, _stopping.Token);
        Completer = new BatchCompleter(cluster, options, memory, transactions, _leaders, logger);
        _dispatcher = new ProduceDispatcher(cluster, options, Completer, _leaders, _signal);
        _running = SupervisedLoop.Restarts((error, pause) => Failed(logger, error, pause))
            .Start(RunSendLoopAsync, _stopping.Token);
    }

    public BatchCompleter Completer { get; }

    /// <summary>Wakes the sender for a queue that has a new batch.</summary>
    public void Wake(PartitionQueue queue)
    {
        _wokenQueues.Enqueue(queue);
        _signal.Set();
        // The producer may have been disposed while the record was being appended.
        Completer.FailIfClosed(queue);
    }

    /// <summary>Disables lingering until <see cref="EndFlush"/>. Flushes may overlap.</summary>
    public void BeginFlush()
    {
        Interlocked.Increment(ref _flushesInProgress);
        _signal.Set();
    }

    public void EndFlush() => Interlocked.Decrement(ref _flushesInProgress);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        Completer.Close();
        foreach (var queue in _activeQueues.Concat(_wokenQueues).Distinct())
        {
            Completer.FailIfClosed(queue);
        }
    }

    private async Task RunSendLoopAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            _signal.Reset();
            if (_activeQueues.Count == 0)
            {
                _leaders.RepeatIfFailed();
            }

            ActivateWokenQueues();
            foreach (var queue in _activeQueues)
            {
                Completer.FailExpired(queue);
            }

            FailBatchesOfDeletedPartitions();
            var maySend = _activeQueues.Count == 0 || await TryPrepareSendingAsync().ConfigureAwait(false);
            var wait = _cluster.Options.RetryBackoff;
            if (maySend)
            {
                wait = SendDueBatches();
            }

            await _signal.WaitAsync(wait, _stopping.Token).ConfigureAwait(false);
        }
    }

    private void ActivateWokenQueues()
    {
        while (_wokenQueues.TryDequeue(out var queue))
        {
            if (!queue.IsActive)
            {
                _activeQueues.Add(queue);
                queue.IsActive = true;
            }
        }
    }

    /// <summary>
    /// Fails the batches of partitions that have been missing for too long. The check runs only when new metadata has
    /// arrived, so a cluster outage does not trigger it.
    /// </summary>
    private void FailBatchesOfDeletedPartitions()
    {
        var view = _cluster.View;
        if (_missingPartitionTimeout is null || ReferenceEquals(view, _checkedView))
        {
            return;
        }

        var time = _cluster.Options.Time;
        var previouslyMissing = _missingSince;
        _checkedView = view;
        _missingSince = [];
        foreach (var queue in _activeQueues)
        {
            if (!IsPartitionMissing(view, queue.Partition))
            {
                continue;
            }

            var since = previouslyMissing.GetValueOrDefault(queue, time.GetTimestamp());
            if (time.GetElapsedTime(since) >= _missingPartitionTimeout.Value)
            {
                Completer.FailWaiting(
                    [queue],
                    new ClientException(ErrorCode.UnknownTopicOrPartition, $"{queue.Partition} no longer exists."));
            }
            else
            {
                _missingSince[queue] = since;
            }
        }
    }

    private static bool IsPartitionMissing(ClusterView view, TopicPartition partition)
    {
        if (view.Topics.TryGetValue(partition.Topic, out var topic))
        {
            return topic.Find(partition.Partition) is null;
        }

        return view.Problems.GetValueOrDefault(partition.Topic) == ErrorCode.UnknownTopicOrPartition;
    }

    /// <summary>Refreshes the partition leaders and obtains a producer id, if necessary.</summary>
    /// <returns>False when nothing can be sent yet.</returns>
    private async Task<bool> TryPrepareSendingAsync()
    {
        try
        {
            await _leaders.TakeResult().ConfigureAwait(false);
            _leaders.StartIfDue();
            await BeginSequencesAsync().ConfigureAwait(false);
            return true;
        }
        catch (ClientException e) when (e.IsRetriable)
        {
            _leaders.RequestRefresh();
            Completer.LogOutage(e);
            return false;
        }
        catch (Exception e) when (!_stopping.IsCancellationRequested)
        {
            // The cluster refuses this producer, or the client was disposed first. Nothing can be sent, so fail the
            // waiting records to report it.
            var reason = e as ClientException
                ?? new ClientException(ErrorCode.UnsupportedVersion, $"No record can be sent: {e.Message}", e);
            Completer.FailWaiting(_activeQueues, reason);
            return false;
        }
    }

    /// <summary>
    /// Restarts the sequence numbers of the partitions that need it, with a producer id or epoch that they have not
    /// used yet. All other partitions keep their producer id and sequences.
    /// </summary>
    private async Task BeginSequencesAsync()
    {
        // Skip queues that are empty because their records have failed. Otherwise a record that is added later could
        // fail with the error of a producer id request that was sent before the record existed.
        var waiting = _activeQueues.FindAll(queue => queue.NeedsSequences && !queue.IsEmpty);
        if (waiting.Count == 0)
        {
            return;
        }

        (long Id, short Epoch)? producerId;
        if (_transactions is null)
        {
            producerId = await GetUnusedProducerIdAsync(waiting).ConfigureAwait(false);
        }
        else
        {
            producerId = _transactions.Identity;
        }

        if (producerId is null)
        {
            // No transaction is open. Sending these batches would open one that is never ended.
            Completer.FailWaiting(waiting, BatchCompleter.CreateTransactionEndedError());
            return;
        }

        foreach (var queue in waiting)
        {
            queue.BeginSequences(producerId.Value);
        }
    }

    /// <summary>The last producer id, or a new one if one of the queues has used it.</summary>
    private async ValueTask<(long Id, short Epoch)> GetUnusedProducerIdAsync(List<PartitionQueue> queues)
    {
        if (_producerId is { } last && !queues.Exists(queue => queue.Producer.Id == last.Id))
        {
            return last;
        }

        var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = int.MaxValue };
        using var result = await _cluster.QueryAnyAsync<InitProducerIdResponse>(
            ApiKey.InitProducerId, request, _stopping.Token)
            .ConfigureAwait(false);
        var response = result.Message;
        if (response.ErrorCode == ErrorCode.ClusterAuthorizationFailed)
        {
            // Brokers refuse a producer id if the client may not write to any topic. Their error names no topic, so add
            // the topics here.
            var topics = string.Join(", ", queues.Select(queue => $"'{queue.Partition.Topic}'").Distinct());
            throw new ClientException(
                response.ErrorCode, $"The client may not write to {topics}: the cluster gives it no producer id.");
        }

        if (response.ErrorCode != ErrorCode.None)
        {
            throw new ClientException(response.ErrorCode, $"The cluster gives no producer id: {response.ErrorCode}.");
        }

        _producerId = (response.ProducerId, response.ProducerEpoch);
        return _producerId.Value;
    }

    /// <returns>How long the loop may sleep unless it is signalled.</returns>
    private TimeSpan SendDueBatches()
    {
        var byLeader = new Dictionary<int, List<ReadyBatch>>();
        TimeSpan wait;
        try
        {
            wait = TakeDueBatches(byLeader);
        }
        finally
        {
            // Send even after an exception. A taken batch counts as in flight, and would otherwise never complete.
            foreach (var (leader, batches) in byLeader)
            {
                _dispatcher.Send(leader, batches);
            }
        }

        foreach (var queue in _activeQueues)
        {
            queue.IsActive = !queue.IsEmpty;
        }

        _activeQueues.RemoveAll(queue => !queue.IsActive);
        // If anything was sent, check again at once: the same partitions may have more batches.
        return byLeader.Count > 0 ? TimeSpan.Zero : wait;
    }

    /// <param name="byLeader">Receives the batches that may be sent now.</param>
    /// <returns>The time until the next batch is due.</returns>
    private TimeSpan TakeDueBatches(Dictionary<int, List<ReadyBatch>> byLeader)
    {
        var wait = _activeQueues.Count > 0 ? MaxWait : Timeout.InfiniteTimeSpan;
        TimeSpan? maxLinger = _cluster.Options.Memory is { IsShort: true } ? LowMemoryLinger : null;
        foreach (var queue in _activeQueues)
        {
            if (_leaders.FindLeader(queue.Partition) is not { } leader)
            {
                _leaders.RequestRefresh();
                wait = Min(wait, _cluster.Options.RetryBackoff);
                continue;
            }

            if (!_dispatcher.CanSendTo(leader))
            {
                continue;
            }

            queue.SetLeader(leader);
            var isFlushing = Volatile.Read(ref _flushesInProgress) > 0;
            var batch = queue.TakeDue(isFlushing, out var dueIn, maxLinger);
            if (batch is not null)
            {
                ref var batches = ref CollectionsMarshal.GetValueRefOrAddDefault(byLeader, leader, out _);
                batches ??= [];
                batches.Add(new ReadyBatch(queue, batch));
            }
            else if (dueIn != Timeout.InfiniteTimeSpan)
            {
                wait = Min(wait, dueIn);
            }
        }

        return wait;
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    [LoggerMessage(Level = LogLevel.Error, Message = "Sending has failed, and goes on in {Pause}")]
    private static partial void Failed(ILogger logger, Exception error, TimeSpan pause);
}

/// <summary>Wakes the sender's loop. Several signals between two iterations are coalesced into one.</summary>
internal sealed class SenderSignal
{
    private readonly SemaphoreSlim _semaphore = new(0);
    private int _isSet;

    public void Set()
    {
        if (Interlocked.Exchange(ref _isSet, 1) == 0)
        {
            _semaphore.Release();
        }
    }

    /// <summary>Call it at the start of each iteration, so that a signal during the iteration causes another.</summary>
    /// <remarks>
    /// This needs a full fence. With only a volatile write, the loop's reads could be reordered before the write, and
    /// miss work for which <see cref="Set"/> did not signal because the flag was still set.
    /// </remarks>
    public void Reset() => Interlocked.Exchange(ref _isSet, 0);

    public Task WaitAsync(TimeSpan timeout, CancellationToken cancellation) =>
        _semaphore.WaitAsync(timeout, cancellation);
}
