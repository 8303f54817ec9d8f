using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Storage;

namespace Milena.Replication;

/// <content>The role of a replica whose log is damaged or may be incomplete. A <see cref="RepairAttempt"/> does the work.</content>
public sealed partial class ReplicaActor
{
    /// <summary>Check the log and repair it, if it needs that.</summary>
    internal sealed record RepairDue : INoSerializationVerificationNeeded
    {
        public static RepairDue Instance { get; } = new();
    }

    /// <summary>The log has records that cannot be read.</summary>
    internal sealed record DamageConfirmed : INoSerializationVerificationNeeded
    {
        public static DamageConfirmed Instance { get; } = new();
    }

    /// <summary>Change the log and flush it, while nothing else is written.</summary>
    /// <param name="TakeoverEpoch">Only while this replica waits to lead in that epoch; null in any role.</param>
    /// <param name="Reply">False if nothing was done, or the disk failed.</param>
    internal sealed record ChangeLog(Log Log, Action<Log> Change, int? TakeoverEpoch, TaskCompletionSource<bool> Reply)
        : INoSerializationVerificationNeeded;

    /// <param name="Replica">Tells an attempt of this actor from one of the actor that Akka has restarted.</param>
    /// <param name="MayLeadInEpoch">The epoch of the takeover that may go on; null if there is none.</param>
    private sealed record RepairEnded(Replica Replica, int? MayLeadInEpoch, Exception? Failure) : INoSerializationVerificationNeeded;

    /// <summary>How long a replica that knows of no loss waits for other replicas that are starting, before it leads without them.</summary>
    private const long MaxTakeoverWaitMs = 30_000;

    private const long FirstRepairPauseMs = 50;
    private const long MaxTakeoverPauseMs = 500;
    private const long MaxRepairPauseMs = 30_000;

    /// <summary>After so many failed attempts a follower copies again. Perhaps no replica has the range, and new records need copies.</summary>
    private const int MaxAttemptsOutOfSync = 5;

    /// <summary>The role that this replica takes when it has compared its log with the other replicas.</summary>
    private Assign? _takeover;
    private long _takeoverSinceMs;
    private bool _isRepairing;
    private bool _isPausedForRepair;
    private int _failedRepairs;

    /// <summary>
    /// Whether the replica must compare its log before it leads. A replica that shares the ISR with others has caught up by fetching. The controller
    /// elects one that has just restarted only as the last of the ISR, and cannot know what a crash or damage has taken from it.
    /// </summary>
    private bool MustCompareLog(PartitionRegistration registration)
    {
        var log = _replica.Log;
        if (!log.MayBeIncomplete || !registration.Isr.Contains(_replica.Id.BrokerId))
        {
            return false;
        }

        var hasNothingToLearn = registration.Replicas.Length == 1 && ReplicaRepairs.LostEndOf(log) is null && !log.NeedsRepair;
        if (registration.Isr.Length > 1 || registration.LeaderEpoch == 0 || hasNothingToLearn)
        {
            log.MarkComplete();
        }

        return log.MayBeIncomplete && registration.Leader == _replica.Id.BrokerId;
    }

    private void BeginTakeover(Assign assign)
    {
        if (assign.Registration.LeaderEpoch != _replica.Leadership.Epoch)
        {
            _takeoverSinceMs = _host.NowMs;
            _failedRepairs = 0;
        }

        _takeover = assign;
        WaitToLead(assign.Registration);
    }

    private void OnRepairDue()
    {
        // The log has found a fault, or a check has already cleared it.
        NotifyChanged();

        // A paused follower makes an attempt even if retention has removed the damage, because the attempt's end resumes it.
        if (_isRepairing || _replica.Leadership.IsOffline || (_takeover is null && !_isPausedForRepair && !_replica.Log.NeedsRepair)
            || _host.Metadata.RegistrationOf(_replica.Id) is not { } registration)
        {
            return;
        }

        _isRepairing = true;
        var takeover = _takeover is not { } assign ? null : new Takeover(
            assign.Registration.LeaderEpoch,
            assign.MinInSyncReplicas,
            WaitsForAll: ReplicaRepairs.LostEndOf(_replica.Log) is not null && !_host.Metadata.AllowsUncleanElection(_replica.TopicPartition.Topic),
            IsOverdue: _host.NowMs - _takeoverSinceMs > MaxTakeoverWaitMs,
            KeepsOffsets: assign.Mirror is null);
        // The leader first: it has the most.
        int[] others = [.. registration.Replicas.Where(id => id != _replica.Id.BrokerId).OrderBy(id => id != registration.Leader)];
        var replica = _replica;
        var attempt = new RepairAttempt(_host.Repairs, replica, others, takeover);
        attempt.RunAsync().PipeTo(
            Self,
            success: () => new RepairEnded(replica, attempt.CaughtUpInEpoch, null),
            failure: error => new RepairEnded(replica, attempt.CaughtUpInEpoch, error));
    }

    private void OnRepairEnded(RepairEnded ended)
    {
        if (ended.Replica != _replica)
        {
            return;
        }

        _isRepairing = false;
        NotifyChanged();
        if (ended.Failure is { } failure && !_host.Repairs.Stopping.IsCancellationRequested)
        {
            _logger.Error(failure, "{0}: the repair has failed, and is tried again", _replica.TopicPartition);
        }

        if (_takeover is { } assign && ended.MayLeadInEpoch == assign.Registration.LeaderEpoch)
        {
            _replica.Log.MarkComplete();
            _failedRepairs = 0;
            OnAssign(assign);
            return;
        }

        var isDone = _takeover is null && !_replica.Log.NeedsRepair;
        _failedRepairs = isDone ? 0 : _failedRepairs + 1;
        if (_isPausedForRepair && (!_replica.Log.Damage.Any() || _failedRepairs >= MaxAttemptsOutOfSync))
        {
            _isPausedForRepair = false;
            FetchAgain();
        }

        if (!isDone)
        {
            var pauseMs = Math.Min(FirstRepairPauseMs << Math.Min(_failedRepairs - 1, 16), _takeover is null ? MaxRepairPauseMs : MaxTakeoverPauseMs);
            Timers!.StartSingleTimer(RepairDue.Instance, RepairDue.Instance, TimeSpan.FromMilliseconds(pauseMs));
        }
    }

    /// <summary>A damaged leader hands over to an in-sync replica. A damaged follower leaves the ISR, so that it is not elected.</summary>
    private void StepDownIfDamaged()
    {
        if (_takeover is not null || _replica.Leadership.IsOffline || !_replica.Log.Damage.Any())
        {
            return;
        }

        if (_leader is not null)
        {
            // Followers that have not passed the damage never will, so they are not waited for.
            HandOver(waitsForFollowers: false);
        }
        else if (_failedRepairs < MaxAttemptsOutOfSync && _replica.Leadership.Leader != PartitionRegistration.NoLeader)
        {
            _isPausedForRepair = true;
            _host.Fetchers.Unfollow(_replica);
            LeaveInSync();
        }
    }

    private void FetchAgain()
    {
        if (!_replica.WaitsForRoom
            && _replica.Leadership is { IsLeader: false, IsOffline: false, Leader: not PartitionRegistration.NoLeader } leadership)
        {
            _host.Assignments.ForgetRelief(_replica.Id);
            _host.Fetchers.Follow(_replica, leadership.Leader, Position, isInSync: false);
        }
    }

    private async Task OnChangeLogAsync(ChangeLog change)
    {
        try
        {
            if (change.Log == _replica.Log && !_replica.Leadership.IsOffline
                && (change.TakeoverEpoch is null || change.TakeoverEpoch == _takeover?.Registration.LeaderEpoch))
            {
                await _host.Logs.TruncateAsync(change.Log, change.Change);
                ScheduleFileDeletion();
                WakeAll();
                change.Reply.SetResult(true);
            }
        }
        catch (LogIOException e)
        {
            GiveUpDisk(e);
        }
        finally
        {
            change.Reply.TrySetResult(false);
        }
    }
}
