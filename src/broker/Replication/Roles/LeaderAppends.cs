using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>Takes the batches of producers and coordinators through their stages: admit, write, acknowledge.</summary>
internal sealed class LeaderAppends(
    ReplicaHost host, Replica replica, ReplicaRole role, LeaderRole leader, MirrorLeader mirror, PendingAcks acks, SequenceGapGrace sequenceGapGrace)
{
    /// <summary>The appends that were in the mailbox with the first gathered one have been taken.</summary>
    public sealed record GatheringEnded : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static GatheringEnded Instance { get; } = new();
    }

    /// <summary>Neither checked nor written yet, as if they were still in the mailbox.</summary>
    private readonly Queue<Append> _gathered = new();
    private readonly KeyGuard _keys = new(replica);

    /// <param name="hasMoreMessages">If so, the append waits for those that follow it, to share a write with them.</param>
    public void OnAppend(Append append, bool hasMoreMessages)
    {
        if (_gathered.Count == 0 && (!hasMoreMessages || append.Batch.Length > AppendRun.MaxBatchBytes))
        {
            AppendAlone(append);
            return;
        }

        if (_gathered.Count == 0) replica.Actor.Tell(GatheringEnded.Instance, ActorRefs.NoSender);
        _gathered.Enqueue(append);
    }

    /// <summary>Call it before any other message is handled, which must see the appends that were sent before it.</summary>
    public void AppendGathered()
    {
        if (_gathered.Count == 0) return;
        var added = new Queue<(Append Append, AppendResult Result)>(_gathered.Count);
        using var run = replica.Log.BeginRun(role.Epoch);
        try
        {
            while (_gathered.TryPeek(out var append))
            {
                if (MayShareWrite(append) && _keys.TryAdd(append) && run.TryAdd(append.Batch.Span, out var result))
                {
                    added.Enqueue((_gathered.Dequeue(), result));
                }
                else
                {
                    Write(run, added);
                    AppendAlone(_gathered.Dequeue());
                }
            }

            Write(run, added);
        }
        finally
        {
            // Only a bug leaves any. Their senders would wait for ever.
            foreach (var (append, _) in added) append.Reply.Complete(AppendOutcome.GivenUp(ErrorCode.UnknownServerError));
        }
    }

    /// <summary>The actor stops.</summary>
    public void RejectGathered()
    {
        while (_gathered.TryDequeue(out var append)) append.Undelivered();
    }

    private bool MayShareWrite(Append append) =>
        append.Origin == AppendOrigin.Client && append.AtOffset is null && CheckRole(append) == ErrorCode.None
        && !sequenceGapGrace.CoversUnknownProducer(append.Batch.Span, replica.Log) && CheckDiskSpace(append) is null;

    private void Write(AppendRun run, Queue<(Append Append, AppendResult Result)> added)
    {
        _keys.OnWritten();
        if (added.Count == 0) return;
        try
        {
            run.Write();
        }
        catch (LogIOException e)
        {
            while (added.TryDequeue(out var failed)) Reject(failed.Append, ErrorCode.KafkaStorageError);
            OnWriteFailed(e);
            return;
        }

        while (added.TryDequeue(out var written)) Acknowledge(written.Append, written.Result);
        leader.OnAppended();
    }

    private void AppendAlone(Append append)
    {
        if (append.Series is { FirstError: not ErrorCode.None } broken)
        {
            Reject(append, broken.FirstError);
            return;
        }

        var error = CheckRole(append);
        if (error != ErrorCode.None)
        {
            sequenceGapGrace.Start();
            Reject(append, error);
        }
        else if (sequenceGapGrace.CoversUnknownProducer(append.Batch.Span, replica.Log))
        {
            Reject(append, ErrorCode.NotLeaderOrFollower);
        }
        else if (CheckDiskSpace(append) is { } shortage)
        {
            sequenceGapGrace.Start();
            Reject(append, ErrorCode.KafkaStorageError, shortage);
            leader.HandOver();
        }
        else if (append.AtOffset is { } offset && offset != replica.Log.LogEndOffset && !replica.Log.HasAlready(append.Batch.Span))
        {
            AcknowledgeIfStored(append, offset);
        }
        else if (!_keys.Holds(append))
        {
            Reject(append, KeyCondition.Changed);
        }
        else
        {
            Write(append);
        }
    }

    /// <summary>Responds to a batch that does not continue the log. It may be a retry: restored records are old, so their producer expires.</summary>
    private void AcknowledgeIfStored(Append append, long offset)
    {
        var log = replica.Log;
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        try
        {
            using var slice = offset < log.LogEndOffset ? log.Read(offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _) : null;
            bytes = bytes[..(slice?.Read(0, bytes) ?? 0)];
        }
        catch (LogIOException e)
        {
            Reject(append, ErrorCode.KafkaStorageError, e.Message);
            return;
        }

        if (RecordBatchHeader.TryRead(bytes, out var stored) == ErrorCode.None && stored.HasProducerId
            && RecordBatchHeader.TryRead(append.Batch.Span, out var sent) == ErrorCode.None && IdentityOf(stored) == IdentityOf(sent))
        {
            Acknowledge(append, new AppendResult(ErrorCode.None, offset, stored.LastOffset, log.LogStartOffset, -1, IsDuplicate: true, null));
        }
        else
        {
            Reject(
                append, ErrorCode.OffsetOutOfRange,
                $"The batch begins at offset {offset}, and the log ends at {log.LogEndOffset}. Another client may have written to the partition.");
        }

        static (long, short, int, long, long) IdentityOf(in RecordBatchHeader batch) =>
            (batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence, batch.BaseOffset, batch.LastOffset);
    }

    private static void Reject(Append append, ErrorCode error, string? message = null)
    {
        append.Series?.FirstError = error;
        append.Reply.Complete(AppendOutcome.Failed(error, message));
    }

    private ErrorCode CheckRole(Append append)
    {
        if (role.IsOffline) return ErrorCode.KafkaStorageError;
        if (!role.IsLeader || host.Contact.IsLost) return ErrorCode.NotLeaderOrFollower;
        if (append.LeaderEpoch != Append.AnyEpoch && append.LeaderEpoch != role.Epoch) return ErrorCode.NotLeaderOrFollower;
        // The former leader would still show the key's old version.
        if (replica.Log.Settings.KeyIndex && !host.Lease.MayAppend(replica)) return ErrorCode.NotLeaderOrFollower;
        var mirrorError = mirror.CheckLocalBatch(append.Batch.Span);
        if (mirrorError != ErrorCode.None) return mirrorError;
        return append.Acks == -1 && role.Leader!.IsUnderMinIsr ? ErrorCode.NotEnoughReplicas : ErrorCode.None;
    }

    /// <returns>Null if the batch may be written. Coordinators may use the disk's reserve, and a duplicate needs no space.</returns>
    private string? CheckDiskSpace(Append append)
    {
        var shortage = host.DiskSpace.ShortageFor(replica.Log, append.Batch.Length);
        return shortage is null || append.Origin != AppendOrigin.Client || replica.Log.HasAlready(append.Batch.Span) ? null : $"{shortage}.";
    }

    private void Write(Append append)
    {
        AppendResult result;
        try
        {
            result = replica.Log.Append(append.Batch.Span, role.Epoch, append.Origin, append.Entry);
        }
        catch (LogIOException e)
        {
            Reject(append, ErrorCode.KafkaStorageError);
            OnWriteFailed(e);
            return;
        }
        catch (Exception)
        {
            // A bug. Akka restarts the actor and drops this message, so respond now, or the sender would wait for ever.
            Reject(append, ErrorCode.UnknownServerError);
            throw;
        }

        if (result.Error == ErrorCode.None)
        {
            Acknowledge(append, result);
            leader.OnAppended();
        }
        else if (sequenceGapGrace.Covers(result.Error)) Reject(append, ErrorCode.NotLeaderOrFollower);
        else Reject(append, result.Error, result.Message);
    }

    private void OnWriteFailed(LogIOException error)
    {
        role.OnWriteFailed(error);
        if (!role.IsLeader) return;
        // The shortage may be over before the producer's next batch, which must not overtake the rejected one.
        sequenceGapGrace.Start();
        leader.HandOver();
    }

    private void Acknowledge(Append append, in AppendResult result)
    {
        var outcome = new AppendOutcome(ErrorCode.None, result.BaseOffset, result.LogStartOffset, result.LogAppendTimeMs);
        var ownOffset = leader.AdvanceOwnOffset();
        // A duplicate batch may already be committed. Complete it at once: in the queue it would wait, and perhaps fail, with uncommitted batches.
        var queue = append.Acks switch
        {
            -1 when result.LastOffset >= replica.HighWatermark => acks.Uncommitted,
            1 when result.LastOffset >= ownOffset => acks.Unflushed,
            _ => null,
        };
        if (queue is null)
        {
            append.Reply.Complete(outcome);
        }
        else
        {
            append.Reply.ReleaseBatch();
            queue.Add(result.LastOffset + 1, outcome, append.Reply, host.NowMs + append.TimeoutMs);
        }
    }
}
