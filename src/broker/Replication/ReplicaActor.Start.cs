using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <content>Moves of the log start offset: by a DeleteRecords request, to follow the leader, or by retention.</content>
public sealed partial class ReplicaActor
{
    /// <summary>Delete the records below an offset, -1 for all below the high watermark (DeleteRecords).</summary>
    public sealed record MoveLogStart(long Offset, TaskCompletionSource<(ErrorCode Error, long LogStartOffset)> Reply)
        : INoSerializationVerificationNeeded, IAwaited
    {
        /// <summary>The log end offset when the flush for this request was started; null before that.</summary>
        internal long? FlushedEnd { get; init; }

        public void Undelivered() => Reply.TrySetResult((ErrorCode.NotLeaderOrFollower, -1));
    }

    /// <summary>Drop the segments that retention no longer keeps.</summary>
    public sealed record ApplyRetention : INoSerializationVerificationNeeded
    {
        public static ApplyRetention Instance { get; } = new();
    }

    /// <summary>
    /// The flush before a move of the log start has ended. The leader of that epoch starts at <c>Offset</c>; the log ended at <c>FlushedEnd</c> when
    /// the flush was started.
    /// </summary>
    private sealed record FlushedForStart(long Offset, int LeaderEpoch, long FlushedEnd) : INoSerializationVerificationNeeded;

    /// <summary>Delete the files of segments whose <c>file.delete.delay.ms</c> is over.</summary>
    private sealed record DeleteFilesDue : INoSerializationVerificationNeeded;

    private const long MaxTimerMs = int.MaxValue - 1;

    /// <summary>The request whose <see cref="ReplicaFact"/> is being persisted.</summary>
    private MoveLogStart? _movingStart;
    private bool _flushesForStart;

    /// <summary>
    /// Internal topics are flushed before their start moves. A coordinator deletes records when later records in the same log replace them. The new
    /// start is durable at once, so the later records must be durable first, or a power cut would lose both.
    /// </summary>
    private bool FlushesBeforeStartMoves => TopicNames.IsInternal(_replica.TopicPartition.Topic);

    private void OnMoveLogStart(MoveLogStart move)
    {
        var offset = move.Offset == -1 ? _replica.HighWatermark : move.Offset;
        if (!_replica.Leadership.IsLeader)
        {
            move.Reply.SetResult((_replica.CheckLeader(-1), -1));
        }
        else if (_mirror is not null)
        {
            // The handler refuses the request with the reason, once its metadata and this replica agree.
            move.Reply.SetResult((ErrorCode.NotLeaderOrFollower, -1));
        }
        else if (offset < 0 || offset > _replica.HighWatermark)
        {
            move.Reply.SetResult((ErrorCode.OffsetOutOfRange, -1));
        }
        else if (offset <= _replica.History.LogStartOffset)
        {
            move.Reply.SetResult((ErrorCode.None, _replica.History.LogStartOffset));
        }
        else if (FlushesBeforeStartMoves && move.FlushedEnd is null)
        {
            AfterFlush(move with { Offset = offset, FlushedEnd = _replica.Log.LogEndOffset });
        }
        else if (_replica.Log.RecoveryPoint < move.FlushedEnd)
        {
            move.Reply.SetResult((ErrorCode.KafkaStorageError, -1));
        }
        else
        {
            _movingStart = move;
            PersistFact(new ReplicaFact.LogStartMoved(offset), () =>
            {
                _movingStart = null;
                ScheduleFileDeletion();
                WakeAll();
                move.Reply.SetResult((ErrorCode.None, _replica.History.LogStartOffset));
            });
        }
    }

    /// <summary>Flushes the log, then sends this actor the message. The recovery point shows whether the flush succeeded.</summary>
    private void AfterFlush(object message) => _host.Logs.FlushAsync(_replica.Log).PipeTo(Self, success: () => message);

    private void FollowLogStart(long logStartOffset)
    {
        if (logStartOffset <= _replica.History.LogStartOffset || _flushesForStart)
        {
            return;
        }

        if (FlushesBeforeStartMoves)
        {
            _flushesForStart = true;
            AfterFlush(new FlushedForStart(logStartOffset, _replica.Leadership.Epoch, _replica.Log.LogEndOffset));
            return;
        }

        StartAsLeaderDoes(logStartOffset);
    }

    private void OnFlushedForStart(FlushedForStart flushed)
    {
        _flushesForStart = false;
        if (_replica.Leadership is { IsLeader: false, IsOffline: false } leadership && leadership.Epoch == flushed.LeaderEpoch
            && _replica.Log.RecoveryPoint >= flushed.FlushedEnd)
        {
            WithDisk("its start cannot be moved", () => StartAsLeaderDoes(Math.Min(flushed.Offset, _replica.HighWatermark)));
        }
    }

    private void StartAsLeaderDoes(long logStartOffset)
    {
        var log = _replica.Log;
        if (log.AdvanceLogStartOffset(logStartOffset) != ErrorCode.None)
        {
            return;
        }

        ScheduleFileDeletion();
        if (log.KeptStartOffset >= logStartOffset)
        {
            ReportDurableStart();
            return;
        }

        // Report the new start to the leader only when it is durable, so that no crash brings the deleted records back. Other messages
        // are handled meanwhile.
        PersistAsync(new ReplicaFact.LogStartMoved(logStartOffset, IsDone: true), _ => ReportDurableStart());
    }

    private void ReportDurableStart()
    {
        _host.Fetchers.TellStart(_replica);
        NotifyChanged();
    }

    private void OnApplyRetention() => WithDisk("retention failed", () =>
    {
        if (_replica.WaitsForRoom)
        {
            AskForStart();
        }

        var deleted = _replica.Log.DeleteExpiredSegments(_replica.ExpendableTo);
        _replica.Log.ExpireProducers();
        if (deleted > 0)
        {
            ScheduleFileDeletion();
            WakeAll();
            _logger.Info("{0}: retention deleted {1} segments, the log starts at {2}", _replica.TopicPartition, deleted, _replica.Log.LogStartOffset);
        }
    });

    private void OnDeleteFilesDue() => WithDisk("old segments cannot be deleted", () => _replica.Log.DeleteFilesDue());

    /// <summary>Runs the action unless the replica is offline. A disk error takes the replica offline.</summary>
    private void WithDisk(string failure, Action action)
    {
        if (_replica.Leadership.IsOffline)
        {
            return;
        }

        try
        {
            action();
        }
        catch (LogIOException e)
        {
            _logger.Error(e, "{0}: {1}", _replica.TopicPartition, failure);
            GiveUpDisk();
        }
    }

    /// <summary>The files of a removed segment are deleted after a delay, because readers may still need them.</summary>
    private void ScheduleFileDeletion()
    {
        var delayMs = Math.Min(_replica.Log.Settings.FileDeleteDelayMs, MaxTimerMs);
        // Each timer has its own key, so that a later deletion does not postpone an earlier one.
        Timers!.StartSingleTimer(new object(), new DeleteFilesDue(), TimeSpan.FromMilliseconds(delayMs + 1));
    }
}
