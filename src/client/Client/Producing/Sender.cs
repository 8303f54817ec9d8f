using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>Sends due batches to their partition leaders, several per request, and retries after temporary errors.</summary>
internal sealed partial class Sender : IAsyncDisposable
{
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromSeconds(1);

    private readonly ClusterLink _cluster;
    private readonly ProducerOptions _options;
    private readonly MemoryBudget _memory;
    private readonly ILogger _logger;
    private readonly ConcurrentQueue<PartitionQueue> _woken = new();
    private readonly List<PartitionQueue> _active = [];
    private readonly ConcurrentDictionary<int, int> _underWay = new();

    /// <summary>
    /// Counts the requests that wait for a connection, by broker. No later request is sent meanwhile, because it could overtake them.
    /// </summary>
    private readonly ConcurrentDictionary<int, int> _opening = new();
    private readonly SemaphoreSlim _signal = new(0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;
    private (long Id, short Epoch)? _identity;
    private int _signalled;
    private int _hurrying;
    private volatile bool _needsRefresh;

    /// <summary>Whether the log has said that records wait. The next written batch ends the outage.</summary>
    private volatile bool _hasWarned;
    private Task? _refreshing;
    private long? _refreshedAt;
    private volatile bool _hasEnded;
    private ClientException? _postFailure;
    private readonly ConcurrentDictionary<string, bool> _failedTopics = new();
    private readonly TransactionalId? _transactions;

    /// <param name="transactions">Null if the producer has none.</param>
    public Sender(ClusterLink cluster, ProducerOptions options, MemoryBudget memory, TransactionalId? transactions)
    {
        (_cluster, _options, _memory, _transactions) = (cluster, options, memory, transactions);
        _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Producer");
        _running = SupervisedLoop.GoesOn((error, pause) => Failed(_logger, error, pause)).Start(RunAsync, _stopping.Token);
    }

    /// <summary>Whether what is not written yet is to be dropped, because its transaction ends without it.</summary>
    public bool IsDropping => _transactions is { IsDropping: true };

    /// <summary>Wakes the sender for a queue that has a new batch.</summary>
    public void Look(PartitionQueue queue)
    {
        _woken.Enqueue(queue);
        Signal();
        if (_hasEnded)
        {
            // The record came while the producer was disposed.
            FailWaiting(queue, Closed());
        }
    }

    /// <summary>Returns and clears the first failure of a posted record.</summary>
    public ClientException? TakePostFailure() => Interlocked.Exchange(ref _postFailure, null);

    /// <summary>Whether a posted record for the topic has ever failed.</summary>
    public bool HasFailedToPost(string topic) => _failedTopics.ContainsKey(topic);

    /// <summary>Disables lingering until the result is disposed.</summary>
    public IDisposable Hurry()
    {
        Interlocked.Increment(ref _hurrying);
        Signal();
        return new Hurrying(this);
    }

    /// <summary>Fails the batches that wait to be sent. Batches in flight fail when their response arrives, unless they were written.</summary>
    public void Drop(IEnumerable<PartitionQueue> queues, ClientException reason)
    {
        foreach (var queue in queues)
        {
            FailWaiting(queue, reason);
        }
    }

    public void LogLost(ClientException reason) => Lost(_logger, reason.Message);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _hasEnded = true;
        foreach (var queue in _active.Concat(_woken).Distinct())
        {
            FailWaiting(queue, Closed());
        }
    }

    /// <summary>Call it when a record could not be added to a batch. Fails its transaction, which would be incomplete.</summary>
    public void NoteRefusal(Exception reason) => _transactions?.Fail(reason);

    public static ClientException Ended() => new(ErrorCode.TransactionAbortable, "The record's transaction ended before the record was written.");

    private static ClientException Closed() => new(ErrorCode.RequestTimedOut, "The client was closed before the record was acknowledged.");

    private void Signal()
    {
        if (Interlocked.Exchange(ref _signalled, 1) == 0)
        {
            _signal.Release();
        }
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            Volatile.Write(ref _signalled, 0);
            while (_woken.TryDequeue(out var woken))
            {
                if (!woken.IsActive)
                {
                    _active.Add(woken);
                    woken.IsActive = true;
                }
            }

            var wait = await PrepareAsync().ConfigureAwait(false) ? SendDue() : _cluster.Options.RetryBackoff;
            await _signal.WaitAsync(wait, _stopping.Token).ConfigureAwait(false);
        }
    }

    /// <returns>False when nothing can be sent yet.</returns>
    private async Task<bool> PrepareAsync()
    {
        FailExpired();
        if (_active.Count == 0)
        {
            return true;
        }

        try
        {
            if (_refreshing is { IsCompleted: true } refreshed)
            {
                _refreshing = null;
                await refreshed.ConfigureAwait(false);
            }

            if (_refreshing is null && (_needsRefresh || _cluster.IsStale))
            {
                _needsRefresh = false;
                _refreshing = RefreshAsync();
            }

            await BeginSequencesAsync().ConfigureAwait(false);
            return true;
        }
        catch (ClientException e) when (e.IsRetriable)
        {
            _needsRefresh = true;
            if (!_hasWarned)
            {
                _hasWarned = true;
                NotReady(_logger, e.Message);
            }

            return false;
        }
        catch (Exception e) when (!_stopping.IsCancellationRequested)
        {
            // The cluster refuses this producer, or the client was disposed first. Nothing can be sent, so fail the waiting records to report it.
            var reason = e as ClientException ?? new ClientException(ErrorCode.UnsupportedVersion, $"No record can be sent: {e.Message}", e);
            _active.ForEach(queue => FailWaiting(queue, reason));
            return false;
        }
    }

    /// <summary>
    /// Refreshes the partition leaders. Runs concurrently with sending, so that an unresponsive broker does not delay the other brokers.
    /// </summary>
    /// <remarks>
    /// A response without a leader causes another refresh, so refreshes are at least <see cref="ClientOptions.RetryBackoff"/> apart.
    /// </remarks>
    private async Task RefreshAsync()
    {
        var time = _cluster.Options.Time;
        try
        {
            if (_refreshedAt is { } last && _cluster.Options.RetryBackoff - time.GetElapsedTime(last) is { Ticks: > 0 } left)
            {
                await Task.Delay(left, time, _stopping.Token).ConfigureAwait(false);
            }

            await _cluster.RefreshAsync(_stopping.Token).ConfigureAwait(false);
        }
        finally
        {
            _refreshedAt = time.GetTimestamp();
            Signal();
        }
    }

    /// <summary>Gives sequences to the partitions that need new ones, with a producer id that these have not seen. The others keep theirs.</summary>
    private async Task BeginSequencesAsync()
    {
        var waiting = _active.Where(queue => queue.NeedsSequences).ToList();
        if (waiting.Count == 0)
        {
            return;
        }

        if (_transactions is not null)
        {
            if (_transactions.Identity is { } transaction)
            {
                waiting.ForEach(queue => queue.BeginSequences(transaction));
            }
            else
            {
                // No transaction is open. Sending these batches would open one that is never ended.
                waiting.ForEach(queue => FailWaiting(queue, Ended()));
            }

            return;
        }

        if (_identity is not { } producer || waiting.Exists(queue => queue.Producer.Id == producer.Id))
        {
            var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = int.MaxValue };
            using var answer = await _cluster.AskAnyAsync<InitProducerIdResponse>(
                ApiKey.InitProducerId, request, _stopping.Token).ConfigureAwait(false);
            if (answer.Message.ErrorCode != ErrorCode.None)
            {
                // Brokers refuse a producer id if the client may not write to any topic. Their error names no topic, so add the topics here.
                throw new ClientException(answer.Message.ErrorCode, answer.Message.ErrorCode == ErrorCode.ClusterAuthorizationFailed
                    ? $"The client may not write to {string.Join(", ", waiting.Select(queue => $"'{queue.Partition.Topic}'").Distinct())}: "
                        + "the cluster gives it no producer id."
                    : $"The cluster gives no producer id: {answer.Message.ErrorCode}.");
            }

            _identity = producer = (answer.Message.ProducerId, answer.Message.ProducerEpoch);
        }

        waiting.ForEach(queue => queue.BeginSequences(producer));
    }

    /// <returns>How long nothing more is due, if no signal comes.</returns>
    private TimeSpan SendDue()
    {
        var requests = new Dictionary<int, List<(PartitionQueue Queue, ProducerBatch Batch)>>();
        TimeSpan wait;
        try
        {
            wait = TakeDue(requests);
        }
        finally
        {
            // Send even after an exception: a batch that was taken counts as in flight, and only a response ends that.
            foreach (var (leader, batches) in requests)
            {
                Send(leader, batches);
            }
        }

        _active.RemoveAll(queue =>
        {
            queue.IsActive = !queue.IsEmpty;
            return !queue.IsActive;
        });
        // If anything was sent, check again at once: the same partitions may have more batches.
        return requests.Count > 0 ? TimeSpan.Zero : wait;
    }

    /// <param name="requests">Receives the batches that may be sent now, by leader.</param>
    /// <returns>The time until the next batch is due.</returns>
    private TimeSpan TakeDue(Dictionary<int, List<(PartitionQueue Queue, ProducerBatch Batch)>> requests)
    {
        var wait = _active.Count > 0 ? LookAgainAfter : Timeout.InfiniteTimeSpan;
        foreach (var queue in _active)
        {
            if (_cluster.View.Topics.GetValueOrDefault(queue.Partition.Topic)?.Find(queue.Partition.Partition) is not { Leader: >= 0 } partition
                || !_cluster.View.Brokers.ContainsKey(partition.Leader))
            {
                _needsRefresh = true;
                wait = Shorter(wait, _cluster.Options.RetryBackoff);
                continue;
            }

            if (_underWay.GetValueOrDefault(partition.Leader) >= _options.MaxInFlight || _opening.GetValueOrDefault(partition.Leader) > 0)
            {
                continue;
            }

            if (queue.TakeDue(Volatile.Read(ref _hurrying) > 0, out var left) is { } batch)
            {
                if (!requests.TryGetValue(partition.Leader, out var request))
                {
                    requests.Add(partition.Leader, request = []);
                }

                request.Add((queue, batch));
            }
            else if (left != Timeout.InfiniteTimeSpan)
            {
                wait = Shorter(wait, left);
            }
        }

        return wait;
    }

    private void Send(int leader, List<(PartitionQueue Queue, ProducerBatch Batch)> batches)
    {
        var from = 0;
        while (from < batches.Count)
        {
            var (to, bytes) = (from, 0L);
            while (to < batches.Count && (to == from || bytes + batches[to].Batch.UncompressedBytes <= _options.MaxRequestBytes))
            {
                bytes += batches[to++].Batch.UncompressedBytes;
            }

            _underWay.AddOrUpdate(leader, 1, static (_, count) => count + 1);
            _ = SendAsync(leader, batches[from..to]);
            from = to;
        }
    }

    private async Task SendAsync(int leader, List<(PartitionQueue Queue, ProducerBatch Batch)> batches)
    {
        try
        {
            await ProduceAsync(leader, batches).ConfigureAwait(false);
        }
        catch (Exception e) when (Errors.IsLostConnection(e))
        {
            _needsRefresh = true;
            _cluster.Doubt(leader);
            foreach (var (queue, batch) in batches)
            {
                Returned(queue, batch, ErrorCode.NetworkException, -1, e.Message, isAnswered: false);
            }
        }
        catch (Exception e)
        {
            // Nothing awaits this task, so every error must be passed to the records' callers.
            var code = e is NotSupportedException or OperationCanceledException or ObjectDisposedException
                ? ErrorCode.UnsupportedVersion
                : ErrorCode.UnknownServerError;
            foreach (var (queue, batch) in batches)
            {
                Returned(queue, batch, code, -1, e.Message, isAnswered: false);
            }
        }
        finally
        {
            _underWay.AddOrUpdate(leader, 0, static (_, count) => count - 1);
            Signal();
            if (_hasEnded)
            {
                batches.ForEach(one => FailWaiting(one.Queue, Closed()));
            }
        }
    }

    private async Task ProduceAsync(int leader, List<(PartitionQueue Queue, ProducerBatch Batch)> batches)
    {
        var view = _cluster.View;
        var request = new ProduceRequest
        {
            TransactionalId = _options.TransactionalId,
            Acks = _options.Acks,
            TimeoutMs = (int)_cluster.Options.RequestTimeout.TotalMilliseconds,
            TopicData =
            [
                .. batches.GroupBy(one => one.Queue.Partition.Topic).Select(topic => new ProduceRequest.TopicProduceData
                {
                    Name = topic.Key,
                    TopicId = view.Topics.GetValueOrDefault(topic.Key)?.Id ?? Guid.Empty,
                    PartitionData = [.. topic.Select(one => new ProduceRequest.PartitionProduceData
                    {
                        Index = one.Queue.Partition.Partition,
                        Records = new Records(one.Batch.Bytes(one.Queue.Producer.Id, one.Queue.Producer.Epoch))
                    })],
                }),
            ],
        };
        var sending = await StartAsync(leader, request).ConfigureAwait(false);
        if (_options.Acks == 0)
        {
            await sending.ConfigureAwait(false);
            foreach (var (queue, batch) in batches)
            {
                Returned(queue, batch, ErrorCode.None, -1, null);
            }

            return;
        }

        using var answer = await ((Task<Answer<ProduceResponse>>)sending).ConfigureAwait(false);
        var answers = answer.Message.Responses.SelectMany(
            topic => topic.PartitionResponses.Select(partition => (Key: (topic.Name, topic.TopicId, partition.Index), partition))).ToList();
        foreach (var (queue, batch) in batches)
        {
            var topicId = view.Topics.GetValueOrDefault(queue.Partition.Topic)?.Id;
            var partition = answers.Find(one => one.Key.Index == queue.Partition.Partition
                && (one.Key.Name == queue.Partition.Topic || (string.IsNullOrEmpty(one.Key.Name) && one.Key.TopicId == topicId))).partition;
            if (partition is null)
            {
                Returned(queue, batch, ErrorCode.NetworkException, -1, "The broker's answer leaves the partition out.");
            }
            else
            {
                Returned(queue, batch, partition.ErrorCode, partition.BaseOffset, partition.ErrorMessage, partition.RecordErrors);
            }
        }
    }

    /// <summary>Completes when the request is queued on its connection, which fixes its order.</summary>
    /// <returns>A task that completes with the response. With acks=0, it completes when the request is written.</returns>
    private async Task<Task> StartAsync(int leader, ProduceRequest request)
    {
        var connecting = _cluster.ConnectAsync(leader, ConnectionUse.Producing, _cluster.Closing);
        var isOpening = !connecting.IsCompleted;
        if (isOpening)
        {
            _opening.AddOrUpdate(leader, 1, static (_, count) => count + 1);
        }

        try
        {
            var connection = await connecting.ConfigureAwait(false);
            return _options.Acks == 0
                ? TellAsync(connection, request)
                : connection.AskAsync<ProduceResponse>(ApiKey.Produce, request, _cluster.Options.RequestTimeout, _cluster.Closing);
        }
        finally
        {
            if (isOpening)
            {
                _opening.AddOrUpdate(leader, 0, static (_, count) => count - 1);
                Signal();
            }
        }
    }

    private async Task TellAsync(IBrokerConnection connection, ProduceRequest request)
    {
        try
        {
            await connection.TellAsync(ApiKey.Produce, request, _cluster.Closing)
                .WaitAsync(_cluster.Options.RequestTimeout, _cluster.Closing).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The broker is not reading. Close the connection here, because with acks=0 no response timeout would close it.
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private void Returned(
        PartitionQueue queue, ProducerBatch batch, ErrorCode code, long baseOffset, string? message,
        IReadOnlyList<ProduceResponse.BatchIndexAndErrorMessage>? refused = null, bool isAnswered = true)
    {
        batch.Tried(isAnswered);
        if (code is ErrorCode.None or ErrorCode.DuplicateSequenceNumber)
        {
            _hasWarned = false;
            queue.Returned(batch, isWritten: true);
            _memory.Return(batch.Memory);
            ClientTelemetry.NoteSent(queue.Partition, batch.Records, _cluster.Options.Time.GetElapsedTime(batch.CreatedAt));
            batch.Complete(code == ErrorCode.None ? baseOffset : -1);
            batch.Dispose();
            return;
        }

        if (IsDropping)
        {
            Fail(queue, batch, Ended());
            return;
        }

        if (code == ErrorCode.MessageTooLarge && batch.Records > 1)
        {
            queue.SendHalves(batch);
            batch.Dispose();
            return;
        }

        var isOutOfOrder = code is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch;
        if (_options.Idempotent && isOutOfOrder
            && (_transactions is null || (code == ErrorCode.OutOfOrderSequenceNumber && queue.IsBehindOthers(batch))))
        {
            ClientTelemetry.NoteRetried(queue.Partition, batch.Records);
            queue.SendAgain(batch, _cluster.Backoff.After(batch.Attempts), isOutOfOrder: true);
        }
        else if (Errors.IsRetriable(code))
        {
            _needsRefresh = true;
            SentAgain(_logger, queue.Partition, code);
            ClientTelemetry.NoteRetried(queue.Partition, batch.Records);
            queue.SendAgain(batch, _cluster.Backoff.After(batch.Attempts));
        }
        else
        {
            var reasons = (refused ?? []).Where(one => one.BatchIndex >= 0 && one.BatchIndex < batch.Records).DistinctBy(one => one.BatchIndex)
                .ToDictionary(one => one.BatchIndex, one => Refusal(one.BatchIndexErrorMessage ?? message));
            if (reasons.Count > 0 && reasons.Count < batch.Records)
            {
                FailSome(queue, batch, reasons);
            }
            else
            {
                Fail(queue, batch, reasons.Values.DistinctBy(one => one.Message).Count() == 1 ? reasons[0] : Refusal(message));
            }
        }

        ClientException Refusal(string? reason) => new(code, $"{queue.Partition} refuses the record: {reason ?? code.ToString()}");
    }

    /// <summary>A broker rejects the whole batch if it rejects one record. Fails only the rejected records, and retries the others.</summary>
    private void FailSome(PartitionQueue queue, ProducerBatch batch, Dictionary<int, ClientException> reasons)
    {
        var first = reasons.MinBy(one => one.Key).Value;
        NoteFailure(batch, reasons.Count, first);
        queue.SendOthers(batch, reasons);
        batch.Dispose();
    }

    private void FailExpired()
    {
        foreach (var queue in _active)
        {
            foreach (var batch in queue.TakeWaiting(onlyExpired: true))
            {
                Fail(queue, batch, new ClientException(ErrorCode.RequestTimedOut,
                    $"{queue.Partition} did not acknowledge the record within {_options.DeliveryTimeout}, after {batch.Attempts} attempts."));
            }
        }
    }

    private void FailWaiting(PartitionQueue queue, ClientException reason)
    {
        foreach (var batch in queue.TakeWaiting(onlyExpired: false))
        {
            Fail(queue, batch, reason);
        }
    }

    private void Fail(PartitionQueue queue, ProducerBatch batch, ClientException reason)
    {
        NoteFailure(batch, batch.Records, reason);
        _memory.Return(batch.Memory);
        batch.Fail(reason);
        // Remove the batch last, so that a flush that no longer finds it already sees its failure.
        queue.Returned(batch, isWritten: false);
        batch.Dispose();
    }

    private void NoteFailure(ProducerBatch batch, int records, ClientException reason)
    {
        if (batch.HasPosted)
        {
            _failedTopics[batch.Partition.Topic] = true;
            Interlocked.CompareExchange(ref _postFailure, reason, null);
        }

        _transactions?.Fail(reason);
        ClientTelemetry.NoteFailed(batch.Partition, records, reason.Code);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Partition}: sent again after {Code}")]
    private static partial void SentAgain(ILogger logger, TopicPartition partition, ErrorCode code);

    [LoggerMessage(Level = LogLevel.Error, Message = "Sending has failed, and goes on in {Pause}")]
    private static partial void Failed(ILogger logger, Exception error, TimeSpan pause);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Records wait: {Reason}")]
    private static partial void NotReady(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "Records were lost when the producer was disposed. The first one failed: {Reason}")]
    private static partial void Lost(ILogger logger, string reason);

    private sealed class Hurrying(Sender sender) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref sender._hurrying);
    }
}
