using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Storage;
using Milena.Wire;

namespace Milena.Replication;

/// <content>A leader whose records come from another cluster. Its followers copy them like any others.</content>
public sealed partial class ReplicaActor
{
    /// <summary>Append batches of the mirror's source at their offsets, and follow the source's log start offset.</summary>
    /// <param name="EndOffset">The log end offset that the batches continue. They are refused if the log ends elsewhere.</param>
    /// <param name="Batches">May be empty. The leader epoch is written into them, and they must not change until the reply.</param>
    /// <param name="Reply">NOT_LEADER_OR_FOLLOWER if the role or the end has changed. Not completed if the actor stops first.</param>
    public sealed record AppendMirrored(
        int LeaderEpoch, long EndOffset, Memory<byte> Batches, long LogStartOffset, TaskCompletionSource<AppendOutcome> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>Drop all records and begin where the source's log does, which is beyond the end of this one.</summary>
    public sealed record BeginMirrored(int LeaderEpoch, long Offset, TaskCompletionSource<AppendOutcome> Reply) : INoSerializationVerificationNeeded
    {
        /// <summary>The log end offset that the sender has seen. The message is refused if the log ends elsewhere.</summary>
        public long EndOffset { get; init; }
    }

    /// <summary>Null while the topic takes writes.</summary>
    private MirrorRole? _mirror;

    private void OnAppendMirrored(AppendMirrored append)
    {
        var log = _replica.Log;
        var outcome = RefusalOfSource(append.LeaderEpoch, append.EndOffset);
        if (outcome.Error == ErrorCode.None && !append.Batches.IsEmpty)
        {
            outcome = AppendOfSource(append.Batches.Span);
        }

        append.Reply.SetResult(outcome);
        // The local start of a tiered log must wait until the store has the records.
        if (outcome.Error == ErrorCode.None && !log.Settings.RemoteStorageEnable
            && Math.Min(append.LogStartOffset, _replica.HighWatermark) is var start && start > _replica.History.LogStartOffset)
        {
            PersistFact(new ReplicaFact.LogStartMoved(start), () =>
            {
                ScheduleFileDeletion();
                WakeAll();
            });
        }
    }

    private AppendOutcome AppendOfSource(Span<byte> batches)
    {
        if (_leader!.IsUnderMinIsr)
        {
            return AppendOutcome.Failed(ErrorCode.NotEnoughReplicas, "Fewer replicas than min.insync.replicas are in sync here.");
        }

        if (_host.DiskSpace.ShortageFor(_replica.Log, batches.Length) is { } shortage)
        {
            HandOver();
            return AppendOutcome.Failed(ErrorCode.KafkaStorageError, $"{shortage}.");
        }

        try
        {
            if (_replica.Log.AppendMirrored(batches, _leader.LeaderEpoch) is { Error: not ErrorCode.None } refused)
            {
                return AppendOutcome.Failed(refused.Error, refused.Message);
            }
        }
        catch (LogIOException e)
        {
            return GiveUpDisk(e);
        }

        AfterOwnAppend();
        return default;
    }

    private async Task OnBeginMirroredAsync(BeginMirrored begin)
    {
        var outcome = RefusalOfSource(begin.LeaderEpoch, begin.EndOffset);
        if (outcome.Error == ErrorCode.None)
        {
            try
            {
                await _host.Logs.TruncateAsync(_replica.Log, log =>
                {
                    log.TruncateFullyAndStartAt(begin.Offset);
                    log.AssignLeaderEpoch(begin.LeaderEpoch);
                });
                ScheduleFileDeletion();
                AfterOwnAppend();
                WakeAll();
            }
            catch (LogIOException e)
            {
                outcome = GiveUpDisk(e);
            }
        }

        begin.Reply.SetResult(outcome);
    }

    private AppendOutcome RefusalOfSource(int leaderEpoch, long endOffset) =>
        _leader?.LeaderEpoch == leaderEpoch && _mirror is { Follows: true } && _replica.Log.LogEndOffset == endOffset && !_host.Contact.IsLost
        && _host.Metadata.Current.Mirrors.Find(_replica.Id.TopicId) is { IsPaused: false }
            ? default
            : AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower, "The leader here takes no records of the source now.");

    /// <summary>
    /// A producer tries again, and the handler tells it the reason once its metadata and this replica agree. A marker gets the error with which
    /// coordinators count it as done: an open transaction with its producer id is the source's, except while the topic is handed back.
    /// </summary>
    private ErrorCode RefusalOfMirror(Append append)
    {
        if (RecordBatchHeader.TryRead(append.Batch.Span, out var header) != ErrorCode.None || !header.IsControl)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        return _mirror!.State == MirrorState.HandingBack && OpenTransactions().Any(open => open.ProducerId == header.ProducerId)
            ? ErrorCode.None
            : ErrorCode.InvalidProducerEpoch;
    }

    private IEnumerable<ProducerDescription> OpenTransactions() => _replica.Log.DescribeProducers().Where(one => one.TransactionFirstOffset >= 0);

    /// <summary>After a forced switch no marker of the source will come. Each new leader aborts what is still open in its log.</summary>
    private void AbortMirroredTransactions()
    {
        if (_mirror is not { AbortsTransactions: true })
        {
            return;
        }

        WithDisk("open transactions cannot be aborted", () =>
        {
            var nowMs = _host.RecordTime.GetUtcNow().ToUnixTimeMilliseconds();
            foreach (var open in OpenTransactions())
            {
                var marker = new EndTransactionMarker(ControlRecordType.Abort, Math.Max(0, open.CoordinatorEpoch));
                var batch = RecordBatchBuilder.BuildMarker(marker, nowMs, open.ProducerId, open.Epoch);
                _replica.Log.Append(batch, _leader!.LeaderEpoch, AppendOrigin.Replication);
                _logger.Warning("{0}: the forced switch aborts the transaction of the source's producer {1}, open since offset {2}",
                    _replica.TopicPartition, open.ProducerId, open.TransactionFirstOffset);
            }

            AfterOwnAppend();
        });
    }

    /// <summary>
    /// The high watermark alone does not make the end final. An in-sync follower that has not fetched from this leader yet may hold more of the
    /// source's records, and may lead next.
    /// </summary>
    private bool IsSealed() =>
        _mirror is { Follows: false }
        && _replica.HighWatermark == _replica.Log.LogEndOffset
        && !(_mirror.AbortsTransactions && _replica.Log.FirstUnstableOffset is not null)
        && _leader!.Isr.All(id => id == _replica.Id.BrokerId || _replica.FollowerEnd(id) == _replica.Log.LogEndOffset);

    private AppendOutcome GiveUpDisk(LogIOException error)
    {
        _logger.Error(error, "{0} cannot be written in epoch {1}", _replica.TopicPartition, _replica.Leadership.Epoch);
        GiveUpDisk();
        return AppendOutcome.Failed(ErrorCode.KafkaStorageError, "The disk here has failed.");
    }
}
