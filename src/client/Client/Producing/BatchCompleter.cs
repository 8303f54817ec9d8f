using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>The result of one attempt to write a batch.</summary>
/// <param name="RecordErrors">The records that the broker names as the cause of its error.</param>
/// <param name="HasResponse">False if the request failed without a response.</param>
internal readonly record struct BatchResult(
    ErrorCode Code,
    string? Message = null,
    long BaseOffset = -1,
    IReadOnlyList<ProduceResponse.BatchIndexAndErrorMessage>? RecordErrors = null,
    bool HasResponse = true);

/// <summary>Decides what becomes of a batch: it is acknowledged, split, retried or failed. Thread-safe.</summary>
/// <param name="transactions">The transaction state; null if the producer is not transactional.</param>
internal sealed partial class BatchCompleter(
    ClusterLink cluster,
    ProducerOptions options,
    MemoryBudget memory,
    TransactionalId? transactions,
    LeaderRefresher leaders,
    ILogger logger)
{
    private readonly ConcurrentDictionary<string, bool> _failedTopics = new();
    private readonly ConcurrentDictionary<TopicPartition, long> _acknowledgedEndOffsets = new();
    private ClientException? _postFailure;
    private volatile bool _isOutageLogged;
    private volatile bool _isClosed;

    /// <summary>Whether unwritten batches must be dropped, because their transaction is ending without them.</summary>
    public bool IsDropping => transactions is { IsDropping: true };

    public static ClientException CreateTransactionEndedError() =>
        new(ErrorCode.TransactionAbortable, "The record's transaction ended before the record was written.");

    /// <summary>Returns and clears the first failure of a posted record (one sent with <c>PostAsync</c>).</summary>
    public ClientException? TakePostFailure() => Interlocked.Exchange(ref _postFailure, null);

    /// <summary>Whether a posted record for the topic has ever failed.</summary>
    public bool HasFailedToPost(string topic) => _failedTopics.ContainsKey(topic);

    /// <summary>
    /// The offset behind the partition's records that were acknowledged since the last call; 0 if there are none.
    /// </summary>
    public long TakeAcknowledgedEndOffset(TopicPartition partition) =>
        _acknowledgedEndOffsets.TryRemove(partition, out var endOffset) ? endOffset : 0;

    /// <summary>
    /// Call it when a record could not be added to a batch. Fails its transaction, which would be incomplete.
    /// </summary>
    public void FailTransaction(Exception reason) => transactions?.Fail(reason);

    public void Complete(PartitionQueue queue, ProducerBatch batch, in BatchResult result)
    {
        batch.RecordAttempt(result.HasResponse);
        var code = result.Code;
        if (code is ErrorCode.None or ErrorCode.DuplicateSequenceNumber)
        {
            var baseOffset = code == ErrorCode.None ? result.BaseOffset : -1;
            AcknowledgeBatch(queue, batch, baseOffset);
        }
        else if (IsDropping)
        {
            FailBatch(queue, batch, CreateTransactionEndedError());
        }
        else if (code == ErrorCode.MessageTooLarge && batch.RecordCount > 1 && !batch.IsIndivisible)
        {
            queue.SplitAndRetry(batch);
            batch.Dispose();
        }
        else if (IsRetriableSequenceError(queue, batch, code))
        {
            RetryBatch(queue, batch, isOutOfOrder: true);
        }
        else if (Errors.IsRetriable(code))
        {
            leaders.RequestRefresh();
            SentAgain(logger, queue.Partition, code);
            RetryBatch(queue, batch, isOutOfOrder: false);
        }
        else
        {
            HandleRejectedBatch(queue, batch, result);
        }
    }

    public void FailExpired(PartitionQueue queue)
    {
        foreach (var batch in queue.TakeWaiting(onlyExpired: true))
        {
            FailBatch(queue, batch, new ClientException(ErrorCode.RequestTimedOut,
                $"{queue.Partition} did not acknowledge the record within {options.DeliveryTimeout}, after {batch.Attempts} attempts."));
        }
    }

    /// <summary>
    /// Fails the batches that wait to be sent. Batches in flight fail when their response arrives, unless they were
    /// written.
    /// </summary>
    public void FailWaiting(IEnumerable<PartitionQueue> queues, ClientException reason)
    {
        foreach (var queue in queues)
        {
            foreach (var batch in queue.TakeWaiting(onlyExpired: false))
            {
                FailBatch(queue, batch, reason);
            }
        }
    }

    /// <summary>Call it when the sender's loop has ended.</summary>
    public void Close() => _isClosed = true;

    /// <summary>
    /// Fails the queue's batches if the sender's loop has ended, because they would otherwise wait forever. Call it
    /// after a batch may have been queued.
    /// </summary>
    public void FailIfClosed(PartitionQueue queue)
    {
        if (_isClosed)
        {
            FailWaiting(
                [queue],
                new ClientException(
                    ErrorCode.RequestTimedOut, "The client was closed before the record was acknowledged."));
        }
    }

    /// <summary>Logs that records wait, once for each outage. The next written batch ends the outage.</summary>
    public void LogOutage(ClientException reason)
    {
        if (!_isOutageLogged)
        {
            _isOutageLogged = true;
            NotReady(logger, reason.Message);
        }
    }

    public void LogLost(ClientException reason) => Lost(logger, reason.Message);

    private void AcknowledgeBatch(PartitionQueue queue, ProducerBatch batch, long baseOffset)
    {
        _isOutageLogged = false;
        if (baseOffset >= 0)
        {
            _acknowledgedEndOffsets.AddOrUpdate(
                queue.Partition,
                static (_, end) => end,
                static (_, known, end) => Math.Max(known, end),
                baseOffset + batch.RecordCount);
        }

        queue.RemoveCompleted(batch, isWritten: true);
        memory.Return(batch.ReservedBytes);
        ClientTelemetry.RecordSent(
            queue.Partition, batch.RecordCount, cluster.Options.Time.GetElapsedTime(batch.CreatedAt));
        batch.Complete(baseOffset);
        batch.Dispose();
    }

    private bool IsRetriableSequenceError(PartitionQueue queue, ProducerBatch batch, ErrorCode code)
    {
        if (!options.Idempotent)
        {
            return false;
        }

        if (transactions is not null)
        {
            // A transaction cannot restart its sequences, so it retries only a batch that has overtaken an earlier one.
            return code == ErrorCode.OutOfOrderSequenceNumber && queue.HasEarlierPendingBatch(batch);
        }

        return code is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId
            or ErrorCode.InvalidProducerEpoch;
    }

    private void RetryBatch(PartitionQueue queue, ProducerBatch batch, bool isOutOfOrder)
    {
        ClientTelemetry.CountRetried(queue.Partition, batch.RecordCount);
        queue.QueueRetry(batch, cluster.Backoff.GetDelay(batch.Attempts), isOutOfOrder);
    }

    /// <summary>
    /// A broker rejects the whole batch if it rejects one record. Fails only the records that it names, and retries the
    /// others.
    /// </summary>
    private void HandleRejectedBatch(PartitionQueue queue, ProducerBatch batch, BatchResult result)
    {
        ClientException CreateRejectionError(string? reason) =>
            new(result.Code, $"{queue.Partition} refuses the record: {reason ?? result.Message ?? result.Code.ToString()}");

        var errors = (result.RecordErrors ?? [])
            .Where(error => error.BatchIndex >= 0 && error.BatchIndex < batch.RecordCount)
            .DistinctBy(error => error.BatchIndex)
            .ToDictionary(error => error.BatchIndex, error => CreateRejectionError(error.BatchIndexErrorMessage));
        if (errors.Count > 0 && errors.Count < batch.RecordCount && !batch.IsIndivisible)
        {
            ReportFailure(batch, errors.Count, errors[errors.Keys.Min()]);
            queue.RetryWithoutRejected(batch, errors);
            batch.Dispose();
            return;
        }

        var hasOneReason = errors.Values.DistinctBy(error => error.Message).Count() == 1;
        var batchError = hasOneReason ? errors.Values.First() : CreateRejectionError(reason: null);
        FailBatch(queue, batch, batchError);
    }

    private void FailBatch(PartitionQueue queue, ProducerBatch batch, ClientException reason)
    {
        ReportFailure(batch, batch.RecordCount, reason);
        memory.Return(batch.ReservedBytes);
        batch.Fail(reason);
        // Remove the batch last. Otherwise a concurrent flush could find neither the batch nor its failure.
        queue.RemoveCompleted(batch, isWritten: false);
        batch.Dispose();
    }

    private void ReportFailure(ProducerBatch batch, int records, ClientException reason)
    {
        if (batch.HasPostedRecords)
        {
            _failedTopics[batch.Partition.Topic] = true;
            Interlocked.CompareExchange(ref _postFailure, reason, null);
        }

        FailTransaction(reason);
        ClientTelemetry.RecordFailed(batch.Partition, records, reason.Code);
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Partition}: sent again after {Code}")]
    private static partial void SentAgain(ILogger logger, TopicPartition partition, ErrorCode code);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Records wait: {Reason}")]
    private static partial void NotReady(ILogger logger, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "Records were lost when the producer was disposed. The first one failed: {Reason}")]
    private static partial void Lost(ILogger logger, string reason);
}
