using Akka.Event;
using Milena.Model;
using Milena.Storage;
using Milena.Wire;

namespace Milena.Replication;

/// <summary>
/// The appends of a leader whose records come from another cluster. Its followers copy them like any others.
/// </summary>
internal sealed class MirrorLeader(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    LeaderRole leader,
    ReplicaRetention retention,
    ILoggingAdapter logger)
{
    private static AppendOutcome NotMirroring =>
        AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower, "The leader here takes no records of the source now.");

    private IEnumerable<ProducerDescription> OpenTransactions =>
        replica.Log.DescribeProducers().Where(producer => producer.TransactionFirstOffset >= 0);

    public void OnAppendMirrored(ReplicaActor.AppendMirrored append)
    {
        if (!CanAcceptSourceRecords(append.LeaderEpoch, append.EndOffset))
        {
            append.Reply.SetResult(NotMirroring);
            return;
        }

        var outcome = AppendSourceBatches(append.Batches.Span);
        append.Reply.SetResult(outcome);
        // The local start of a tiered log must wait until the store has the records.
        if (outcome.Error != ErrorCode.None || replica.Log.Settings.RemoteStorageEnable)
        {
            return;
        }

        var start = Math.Min(append.LogStartOffset, replica.HighWatermark);
        if (start > replica.History.LogStartOffset)
        {
            retention.MoveStartAsLeader(start);
        }
    }

    public async Task OnBeginMirroredAsync(ReplicaActor.BeginMirrored begin)
    {
        if (!CanAcceptSourceRecords(begin.LeaderEpoch, begin.EndOffset))
        {
            begin.Reply.SetResult(NotMirroring);
            return;
        }

        if (begin.EndOffset > 0 && replica.Log.Settings.RemoteStorageEnable)
        {
            // A restart would cut the log off from its records in the store.
            var endOfGap = EmptyBatch.Create(begin.Offset - 1, offsets: 1, role.Epoch);
            begin.Reply.SetResult(AppendSourceBatches(endOfGap));
            return;
        }

        var outcome = await RestartLogAtAsync(begin.Offset, begin.LeaderEpoch);
        begin.Reply.SetResult(outcome);
    }

    /// <summary>Checks a batch from this cluster. A mirrored topic is read-only.</summary>
    public ErrorCode CheckLocalBatch(ReadOnlySpan<byte> batch)
    {
        if (role.Mirror is not { } mirror)
        {
            return ErrorCode.None;
        }

        if (RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None || !header.IsControl)
        {
            // Return a retriable error. The produce handler reports the real reason once its metadata shows the mirror.
            return ErrorCode.NotLeaderOrFollower;
        }

        // Accept a local marker only during failback. At other times an open transaction with the same producer id
        // belongs to the source cluster.
        if (mirror.State == MirrorState.HandingBack && HasOpenTransaction(header.ProducerId))
        {
            return ErrorCode.None;
        }

        // With this error, coordinators count the marker as done.
        return ErrorCode.InvalidProducerEpoch;
    }

    /// <summary>
    /// Aborts the open transactions after a forced cutover, because the source's markers will never arrive. Every new
    /// leader does this for its log.
    /// </summary>
    public void AbortTransactionsIfForced()
    {
        if (role.Mirror is { AbortsTransactions: true })
        {
            AbortTransactionsBelow(long.MaxValue);
        }
    }

    /// <summary>Aborts the open transactions that begin below an offset.</summary>
    public void AbortTransactionsBelow(long endOffset)
    {
        role.RunDiskOperation("open transactions cannot be aborted", () =>
        {
            var nowMs = host.RecordTime.GetUtcNow().ToUnixTimeMilliseconds();
            foreach (var producer in OpenTransactions.Where(open => open.TransactionFirstOffset < endOffset))
            {
                var marker = new EndTransactionMarker(ControlRecordType.Abort, Math.Max(0, producer.CoordinatorEpoch));
                var batch = RecordBatchBuilder.BuildMarker(marker, nowMs, producer.ProducerId, producer.Epoch);
                replica.Log.Append(batch, role.Epoch, AppendOrigin.Replication);
                logger.Warning(
                    "{0}: the forced cutover aborts the transaction of the source's producer {1}, open since offset {2}",
                    replica.TopicPartition, producer.ProducerId, producer.TransactionFirstOffset);
            }

            leader.OnAppended();
        });
    }

    private bool HasOpenTransaction(long producerId) =>
        OpenTransactions.Any(producer => producer.ProducerId == producerId);

    private bool CanAcceptSourceRecords(int leaderEpoch, long endOffset)
    {
        var isMirroringInEpoch = role.Leader?.LeaderEpoch == leaderEpoch && role.Mirror is { Follows: true };
        if (!isMirroringInEpoch || replica.Log.LogEndOffset != endOffset || host.Contact.MayBeReplaced(replica.Id))
        {
            return false;
        }

        return host.Metadata.Current.Mirrors.Find(replica.Id.TopicId) is { IsPaused: false };
    }

    private AppendOutcome AppendSourceBatches(Span<byte> batches)
    {
        if (batches.IsEmpty)
        {
            return default;
        }

        if (role.Leader!.IsUnderMinIsr)
        {
            return AppendOutcome.Failed(
                ErrorCode.NotEnoughReplicas, "Fewer replicas than min.insync.replicas are in sync here.");
        }

        if (host.DiskSpace.ShortageFor(replica.Log, batches.Length) is { } shortage)
        {
            leader.HandOver();
            return AppendOutcome.Failed(ErrorCode.KafkaStorageError, $"{shortage}.");
        }

        try
        {
            var result = replica.Log.AppendMirrored(batches, role.Epoch);
            if (result.Error != ErrorCode.None)
            {
                return AppendOutcome.Failed(result.Error, result.Message);
            }
        }
        catch (LogIOException e)
        {
            return OnWriteFailed(e);
        }

        leader.OnAppended();
        return default;
    }

    private async Task<AppendOutcome> RestartLogAtAsync(long offset, int leaderEpoch)
    {
        try
        {
            await retention.TruncateAsync(log =>
            {
                log.StartOverInEpoch(leaderEpoch, offset);
                log.AssignLeaderEpoch(leaderEpoch);
            });
            leader.OnAppended();
            role.WakeAll();
            return default;
        }
        catch (LogIOException e)
        {
            return OnWriteFailed(e);
        }
    }

    private AppendOutcome OnWriteFailed(LogIOException error)
    {
        role.OnWriteFailed(error);
        if (role.IsOffline)
        {
            return AppendOutcome.Failed(ErrorCode.KafkaStorageError, "The disk here has failed.");
        }

        // The batches before a roll may have been appended.
        if (replica.Log.Failure is null)
        {
            leader.OnAppended();
        }

        leader.HandOver();
        return AppendOutcome.Failed(ErrorCode.KafkaStorageError, error.Message);
    }
}
