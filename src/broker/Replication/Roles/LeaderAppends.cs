using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>Takes the batches of producers and coordinators through their stages: admit, write, acknowledge.</summary>
internal sealed class LeaderAppends(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    LeaderRole leader,
    MirrorLeader mirror,
    PendingAcks acks,
    SequenceGapGrace sequenceGapGrace)
{
    /// <summary>
    /// Consecutive appends are gathered so that they share one write. The actor sends itself this message with the
    /// first of them, so the message arrives after all appends that were in the mailbox at that time.
    /// </summary>
    public sealed record GatheringEnded : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static GatheringEnded Instance { get; } = new();
    }

    private const short AcksAll = -1;

    /// <summary>The appends that wait for a shared write. They are neither validated nor written yet.</summary>
    private readonly Queue<Append> _gatheredAppends = new();
    private readonly KeyGuard _keyGuard = new(replica);

    /// <param name="hasMoreMessages">
    /// Whether the mailbox holds more messages. If so, the append is deferred to share a write with later appends.
    /// </param>
    public void OnAppend(Append append, bool hasMoreMessages)
    {
        if (_gatheredAppends.Count == 0)
        {
            if (!hasMoreMessages || append.Batch.Length > AppendRun.MaxBatchBytes)
            {
                AppendAlone(append);
                return;
            }

            replica.Actor.Tell(GatheringEnded.Instance, ActorRefs.NoSender);
        }

        _gatheredAppends.Enqueue(append);
    }

    /// <summary>
    /// Writes the gathered appends. Call this before handling any other message, so that it sees all earlier appends.
    /// </summary>
    public void AppendGathered()
    {
        if (_gatheredAppends.Count == 0)
        {
            return;
        }

        var appendsInRun = new Queue<(Append Append, AppendResult Result)>(_gatheredAppends.Count);
        using var run = replica.Log.BeginRun(role.Epoch);
        try
        {
            while (_gatheredAppends.TryPeek(out var append))
            {
                if (CanShareWrite(append) && _keyGuard.TryAdd(append) && run.TryAdd(append.Batch.Span, out var result))
                {
                    appendsInRun.Enqueue((_gatheredAppends.Dequeue(), result));
                }
                else
                {
                    WriteRun(run, appendsInRun);
                    AppendAlone(_gatheredAppends.Dequeue());
                }
            }

            WriteRun(run, appendsInRun);
        }
        finally
        {
            // Appends are left here only after a bug. Without a response, their senders would wait for ever.
            foreach (var (append, _) in appendsInRun)
            {
                append.Reply.Complete(AppendOutcome.GivenUp(ErrorCode.UnknownServerError));
            }
        }
    }

    /// <summary>Rejects the gathered appends when the actor stops.</summary>
    public void RejectGathered()
    {
        while (_gatheredAppends.TryDequeue(out var append))
        {
            append.Undelivered();
        }
    }

    private bool CanShareWrite(Append append)
    {
        if (append.Origin != AppendOrigin.Client || append.AtOffset is not null)
        {
            return false;
        }

        return CheckRole(append) == ErrorCode.None
            && !sequenceGapGrace.CoversUnknownProducer(append.Batch.Span, replica.Log)
            && CheckDiskSpace(append) is null;
    }

    private void WriteRun(AppendRun run, Queue<(Append Append, AppendResult Result)> appendsInRun)
    {
        _keyGuard.OnWritten();
        if (appendsInRun.Count == 0)
        {
            return;
        }

        try
        {
            run.Write();
        }
        catch (LogIOException e)
        {
            while (appendsInRun.TryDequeue(out var failed))
            {
                RejectAppend(failed.Append, ErrorCode.KafkaStorageError);
            }

            OnWriteFailed(e);
            return;
        }

        while (appendsInRun.TryDequeue(out var written))
        {
            AcknowledgeOrEnqueue(written.Append, written.Result);
        }

        leader.OnAppended();
    }

    private void AppendAlone(Append append)
    {
        if (append.Series is { FirstError: not ErrorCode.None } failedSeries)
        {
            RejectAppend(append, failedSeries.FirstError);
            return;
        }

        var error = CheckRole(append);
        if (error != ErrorCode.None)
        {
            sequenceGapGrace.Start();
            RejectAppend(append, error);
        }
        else if (sequenceGapGrace.CoversUnknownProducer(append.Batch.Span, replica.Log))
        {
            RejectAppend(append, ErrorCode.NotLeaderOrFollower);
        }
        else if (CheckDiskSpace(append) is { } shortage)
        {
            sequenceGapGrace.Start();
            RejectAppend(append, ErrorCode.KafkaStorageError, shortage);
            leader.HandOver();
        }
        else if (append.AtOffset is { } offset
            && offset != replica.Log.LogEndOffset
            && !replica.Log.IsDuplicateBatch(append.Batch.Span))
        {
            AcknowledgeIfStored(append, offset);
        }
        else if (!_keyGuard.IsConditionMet(append))
        {
            RejectAppend(append, KeyCondition.Changed);
        }
        else
        {
            WriteSingleBatch(append);
        }
    }

    /// <summary>Responds to a batch whose offset is not the log end offset.</summary>
    /// <remarks>
    /// It may be a retry that the producer state no longer recognises: restored records are old, so their producer
    /// expires.
    /// </remarks>
    private void AcknowledgeIfStored(Append append, long offset)
    {
        var log = replica.Log;
        Span<byte> storedHeader = stackalloc byte[RecordBatchHeader.Size];
        var bytesRead = 0;
        try
        {
            if (offset < log.LogEndOffset)
            {
                using var slice = log.Read(offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _);
                bytesRead = slice?.Read(0, storedHeader) ?? 0;
            }
        }
        catch (LogIOException e)
        {
            RejectAppend(append, ErrorCode.KafkaStorageError, e.Message);
            return;
        }

        var hasStoredBatch = RecordBatchHeader.TryRead(storedHeader[..bytesRead], out var stored) == ErrorCode.None;
        if (hasStoredBatch && IsRetryOf(stored, append.Batch.Span))
        {
            AcknowledgeOrEnqueue(
                append,
                new AppendResult(
                    ErrorCode.None, offset, stored.LastOffset, log.LogStartOffset, -1, IsDuplicate: true, null));
        }
        else
        {
            RejectAppend(
                append, ErrorCode.OffsetOutOfRange,
                $"The batch begins at offset {offset}, and the log ends at {log.LogEndOffset}. Another client may have written to the partition.");
        }
    }

    private static bool IsRetryOf(in RecordBatchHeader stored, ReadOnlySpan<byte> batch)
    {
        if (!stored.HasProducerId || RecordBatchHeader.TryRead(batch, out var sent) != ErrorCode.None)
        {
            return false;
        }

        var isSameProducer = stored.ProducerId == sent.ProducerId && stored.ProducerEpoch == sent.ProducerEpoch;
        var hasSameOffsets = stored.BaseOffset == sent.BaseOffset && stored.LastOffset == sent.LastOffset;
        return isSameProducer && hasSameOffsets && stored.BaseSequence == sent.BaseSequence;
    }

    private static void RejectAppend(Append append, ErrorCode error, string? message = null)
    {
        append.Series?.FirstError = error;
        append.Reply.Complete(AppendOutcome.Failed(error, message));
    }

    private ErrorCode CheckRole(Append append)
    {
        if (role.IsOffline)
        {
            return ErrorCode.KafkaStorageError;
        }

        if (!role.IsLeader || host.Contact.MayBeReplaced(replica.Id))
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (append.LeaderEpoch != Append.AnyEpoch && append.LeaderEpoch != role.Epoch)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        // Wait until the former leader's lease has expired, or that broker could still serve a key's old version.
        if (replica.Log.Settings.KeyIndex && !host.Lease.MayAppend(replica))
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        var mirrorError = mirror.CheckLocalBatch(append.Batch.Span);
        if (mirrorError != ErrorCode.None)
        {
            return mirrorError;
        }

        if (append.Acks == AcksAll && role.Leader!.IsUnderMinIsr)
        {
            return ErrorCode.NotEnoughReplicas;
        }

        return ErrorCode.None;
    }

    /// <returns>
    /// Null if the batch may be written. Coordinators may use the disk's reserve, and a duplicate needs no space.
    /// </returns>
    private string? CheckDiskSpace(Append append)
    {
        var shortage = host.DiskSpace.ShortageFor(replica.Log, append.Batch.Length);
        if (shortage is null || append.Origin != AppendOrigin.Client || replica.Log.IsDuplicateBatch(append.Batch.Span))
        {
            return null;
        }

        return $"{shortage}.";
    }

    private void WriteSingleBatch(Append append)
    {
        var withLostMarker = replica.Log.FindTransactionWithLostMarker(append.Batch.Span);
        AppendResult result;
        try
        {
            result = replica.Log.Append(append.Batch.Span, role.Epoch, append.Origin, append.Entry, append.OriginalCrc);
        }
        catch (LogIOException e)
        {
            RejectAppend(append, ErrorCode.KafkaStorageError);
            OnWriteFailed(e);
            return;
        }
        catch (Exception)
        {
            // A bug. Akka restarts the actor and drops this message, so respond now, or the sender would wait for ever.
            RejectAppend(append, ErrorCode.UnknownServerError);
            throw;
        }

        if (result.Error == ErrorCode.None)
        {
            if (withLostMarker is { } transaction)
            {
                role.MarkerLosses.Add(
                    new LostMarker(transaction.ProducerId, transaction.FirstOffset, result.BaseOffset, role.Epoch));
            }

            AcknowledgeOrEnqueue(append, result);
            leader.OnAppended();
        }
        else if (sequenceGapGrace.Covers(result.Error))
        {
            RejectAppend(append, ErrorCode.NotLeaderOrFollower);
        }
        else
        {
            RejectAppend(append, result.Error, result.Message);
        }
    }

    private void OnWriteFailed(LogIOException error)
    {
        role.OnWriteFailed(error);
        if (!role.IsLeader)
        {
            return;
        }

        // The shortage may be over before the producer's next batch, which must not overtake the rejected one.
        sequenceGapGrace.Start();
        leader.HandOver();
    }

    private void AcknowledgeOrEnqueue(Append append, in AppendResult result)
    {
        var outcome =
            new AppendOutcome(ErrorCode.None, result.BaseOffset, result.LogStartOffset, result.LogAppendTimeMs);
        // A duplicate batch may already be committed. Complete it at once: in the queue it would wait, and perhaps
        // fail, with uncommitted batches.
        if (append.Acks != AcksAll || result.LastOffset < replica.HighWatermark)
        {
            append.Reply.Complete(outcome);
        }
        else
        {
            append.Reply.ReleaseBatch();
            var timeoutMs = role.Leader!.Isr.Length > 1 ? append.TimeoutMs : Append.ExtendTimeout(append.TimeoutMs);
            acks.Uncommitted.Add(result.LastOffset + 1, outcome, append.Reply, host.NowMs + timeoutMs);
        }
    }
}
