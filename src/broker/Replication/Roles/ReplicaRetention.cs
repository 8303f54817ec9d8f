using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>
/// Advances a replica's log start offset for DeleteRecords, for retention, or to follow the leader. Also deletes the
/// files of removed segments.
/// </summary>
internal sealed class ReplicaRetention(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    ReplicaPersistence persistence,
    ITimerScheduler timers,
    ILoggingAdapter logger)
{
    /// <summary>
    /// A follower's flush before a move of the log start has ended. The leader of that epoch starts at <c>Offset</c>;
    /// the log ended at <c>FlushedEnd</c> when the flush was started.
    /// </summary>
    public sealed record FlushedForStart(long Offset, int LeaderEpoch, long FlushedEnd)
        : INoSerializationVerificationNeeded;

    /// <summary>Delete the files of segments whose <c>file.delete.delay.ms</c> is over.</summary>
    public sealed record DeleteFilesDue : INoSerializationVerificationNeeded;

    private const long MaxTimerMs = int.MaxValue - 1;

    /// <summary>The offset by which DeleteRecords asks to delete all records below the high watermark.</summary>
    private const long UpToHighWatermark = -1;

    /// <summary>The request whose <see cref="ReplicaFact"/> is being persisted.</summary>
    private MoveLogStart? _persistingMove;
    private bool _isFlushingForStart;

    /// <summary>The start that this follower is persisting in the background; null if there is none.</summary>
    private long? _persistingStart;

    /// <summary>
    /// Internal topics are flushed before their start moves. A coordinator deletes records when later records in the
    /// same log replace them. The new start is durable at once, so the later records must be durable first, or a power
    /// cut would lose both.
    /// </summary>
    private bool FlushesBeforeStartMoves => TopicNames.IsInternal(replica.TopicPartition.Topic);

    public void OnMoveLogStart(MoveLogStart move)
    {
        var offset = move.Offset == UpToHighWatermark ? replica.HighWatermark : move.Offset;
        var error = ValidateLogStartMove(offset);
        if (error != ErrorCode.None)
        {
            move.Reply.SetResult((error, -1));
        }
        else if (offset <= replica.Log.PersistedStartOffset)
        {
            move.Reply.SetResult((ErrorCode.None, replica.History.LogStartOffset));
        }
        else if (FlushesBeforeStartMoves && move.FlushedEnd is null)
        {
            FlushThenSend(move with { Offset = offset, FlushedEnd = replica.Log.LogEndOffset });
        }
        else if (move.FlushedEnd is { } flushedEnd && replica.Log.RecoveryPoint < flushedEnd)
        {
            // The flush has failed.
            move.Reply.SetResult((ErrorCode.KafkaStorageError, -1));
        }
        else
        {
            // After a shortage, the start may have moved without being durable.
            MoveStartAsLeader(Math.Max(offset, replica.History.LogStartOffset), move);
        }
    }

    /// <param name="request">Completed with the new log start offset once that offset is durable.</param>
    public void MoveStartAsLeader(long offset, MoveLogStart? request = null)
    {
        _persistingMove = request;
        persistence.Persist(new ReplicaFact.LogStartMoved(offset), () =>
        {
            _persistingMove = null;
            ScheduleFileDeletion();
            role.WakeAll();
            request?.Reply.SetResult((ErrorCode.None, replica.History.LogStartOffset));
        });
    }

    /// <summary>Fails the request whose new start will not be persisted.</summary>
    public void FailPersistingMove(ErrorCode error) => _persistingMove?.Reply.TrySetResult((error, -1));

    public void FollowLogStart(long logStartOffset)
    {
        // Compare with the durable start: after a shortage, the start may have moved only in memory.
        if (logStartOffset <= (_persistingStart ?? replica.Log.PersistedStartOffset) || _isFlushingForStart)
        {
            return;
        }

        if (FlushesBeforeStartMoves)
        {
            _isFlushingForStart = true;
            FlushThenSend(new FlushedForStart(logStartOffset, role.Epoch, replica.Log.LogEndOffset));
        }
        else
        {
            MoveStartAsFollower(logStartOffset);
        }
    }

    public void OnFlushedForStart(FlushedForStart flushed)
    {
        _isFlushingForStart = false;
        if (!role.CanFollowInEpoch(flushed.LeaderEpoch) || replica.Log.RecoveryPoint < flushed.FlushedEnd)
        {
            return;
        }

        role.RunDiskOperation(
            "its start cannot be moved", () => MoveStartAsFollower(Math.Min(flushed.Offset, replica.HighWatermark)));
    }

    public void OnApplyRetention() => role.RunDiskOperation("retention failed", () =>
    {
        var deletedSegments = replica.Log.DeleteExpiredSegments(replica.DeletableEndOffset);
        replica.Log.ExpireProducers();
        // Retention may have sealed a segment.
        host.Logs.FlushIfDue(replica.Log);
        if (deletedSegments == 0)
        {
            return;
        }

        ScheduleFileDeletion();
        // Report explicitly: an idle follower's fetches omit the partition, and the leader may wait for the new start.
        host.Fetchers.ReportLogStart(replica);
        role.WakeAll();
        logger.Info(
            "{0}: retention deleted {1} segments, the log starts at {2}",
            replica.TopicPartition,
            deletedSegments,
            replica.Log.LogStartOffset);
    });

    public void OnDeleteFilesDue() =>
        role.RunDiskOperation("old segments cannot be deleted", () => replica.Log.DeleteFilesDue());

    /// <summary>
    /// Changes the log durably on a disk thread, and schedules the deletion of the segments that the change has
    /// removed.
    /// </summary>
    public async Task TruncateAsync(Action<Log> truncation)
    {
        await host.Logs.TruncateAsync(replica.Log, truncation);
        ScheduleFileDeletion();
    }

    /// <summary>
    /// The files of a removed segment are deleted after a delay, because readers may still need them.
    /// </summary>
    public void ScheduleFileDeletion()
    {
        var delayMs = Math.Min(replica.Log.Settings.FileDeleteDelayMs, MaxTimerMs);
        // Each timer has its own key, so that a later deletion does not postpone an earlier one.
        timers.StartSingleTimer(new object(), new DeleteFilesDue(), TimeSpan.FromMilliseconds(delayMs + 1));
    }

    private ErrorCode ValidateLogStartMove(long offset)
    {
        if (!role.IsLeader)
        {
            return replica.CheckLeader(currentLeaderEpoch: -1);
        }

        // Return a retriable error. The request handler reports the real reason once its metadata shows the mirror.
        if (role.Mirror is not null)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (offset < 0 || offset > replica.HighWatermark)
        {
            return ErrorCode.OffsetOutOfRange;
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// Flushes the log, then sends the actor the message. The recovery point shows whether the flush succeeded.
    /// </summary>
    private void FlushThenSend(object message) =>
        host.Logs.FlushAsync(replica.Log).PipeTo(replica.Actor, success: () => message);

    private void MoveStartAsFollower(long logStartOffset)
    {
        var error = replica.Log.AdvanceLogStartOffset(logStartOffset);
        if (error != ErrorCode.None)
        {
            return;
        }

        ScheduleFileDeletion();
        // Report the new start to the leader only when it is durable, so that no crash brings the deleted records back.
        if (replica.Log.PersistedStartOffset >= logStartOffset)
        {
            ReportDurableStart();
        }
        else
        {
            _persistingStart = logStartOffset;
            var startMoved = new ReplicaFact.LogStartMoved(logStartOffset, IsDone: true);
            persistence.PersistInBackground(startMoved, ReportDurableStart);
        }
    }

    private void ReportDurableStart()
    {
        _persistingStart = null;
        host.Fetchers.ReportLogStart(replica);
        role.NotifyChanged();
    }
}
