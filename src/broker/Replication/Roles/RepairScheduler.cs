using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Platform;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>
/// Runs one <see cref="RepairAttempt"/> at a time for a log that is damaged or may be incomplete, and keeps the replica
/// from leading meanwhile. In a takeover, an elected replica compares its log with the other replicas before it leads.
/// </summary>
internal sealed class RepairScheduler(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    LeaderRole leader,
    FollowerRole follower,
    ReplicaRetention retention,
    ITimerScheduler timers,
    ILoggingAdapter logger)
{
    /// <param name="Replica">Identifies the actor instance, so that attempts from before a restart are ignored.</param>
    /// <param name="MayLeadInEpoch">The epoch in which the takeover succeeded; null if none did.</param>
    public sealed record RepairEnded(Replica Replica, int? MayLeadInEpoch, bool HasMetStartingPeer, Exception? Failure)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// How long a replica that knows of no loss waits for other replicas that it cannot read, before it leads without
    /// them.
    /// </summary>
    private const long MaxTakeoverWaitMs = 30_000;

    /// <summary>How long a peer that is still starting may extend that wait.</summary>
    /// <remarks>A large broker loads its logs for minutes, and may have the only copy of some records.</remarks>
    private const long MaxStartWaitMs = 600_000;

    private static readonly Backoff TakeoverBackoff =
        new(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(500));
    private static readonly Backoff RepairBackoff = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(30));

    /// <summary>
    /// After this many failed attempts a damaged follower resumes fetching. The damaged range may exist on no replica,
    /// and new records still need to be replicated.
    /// </summary>
    private const int MaxAttemptsOutOfSync = 5;

    private Assign? _takeover;
    private TakeoverHistory _history = new();
    private int? _attemptedEpoch;
    private long _takeoverSinceMs;
    private long _waitingSinceMs;
    private bool _isRepairing;
    private bool _isFollowerPaused;
    private int _failedAttempts;

    /// <summary>An old copy of a disk looks complete. Only tiered storage can show that it lacks records.</summary>
    private bool _mayBeBehindStore = replica.Log.Settings.RemoteStorageEnable && host.Tiers is not null;

    /// <summary>Where the last repair, or the start of the actor, has left the log start offset.</summary>
    public long RepairedStartOffset { get; private set; } = replica.Log.LogStartOffset;

    /// <summary>The role that this replica takes when it has compared its log with the other replicas.</summary>
    private Assign? PendingTakeover => role.IsOffline ? null : _takeover;

    private bool AllowsUncleanElection => host.Metadata.AllowsUncleanElection(replica.TopicPartition.Topic);

    /// <summary>Null unless the log is tiered, and this broker has a store.</summary>
    private TieredEndCheck? TieredEndCheck => replica.Log.Settings.RemoteStorageEnable ? host.TieredEndCheck : null;

    private bool WaitsForStartingPeers => host.NowMs - _takeoverSinceMs < MaxStartWaitMs && !AllowsUncleanElection;

    /// <summary>
    /// Marks the log as complete unless it must be compared with the other replicas. A replica that shares the ISR with
    /// others has caught up by fetching. The last member of the ISR, however, can be elected right after a restart, and
    /// the controller cannot know whether it has lost records.
    /// </summary>
    public void MarkCompleteIfProven(PartitionRegistration registration)
    {
        var log = replica.Log;
        if (!IsInIsrButMayBeIncomplete(registration))
        {
            return;
        }

        // The takeover reports a lost end that the checkpoints show.
        var isSoleReplicaWithoutLostEnd = registration.Replicas.Length == 1 && ReplicaRepairs.FindLostEnd(log) is null;
        // A mirror fetches the records that recovery has cut again.
        if (isSoleReplicaWithoutLostEnd && role.Mirror is null)
        {
            ReportBatchesCutByRecovery();
        }

        var isIntactSoleReplica = isSoleReplicaWithoutLostEnd && !log.Repair.IsNeeded && TieredEndCheck is null;
        // A topic that was created again begins above leader epoch 0.
        var hasFirstLeader = registration is { LeaderEpoch: 0 } or { PartitionEpoch: 0 };
        if (registration.Isr.Length > 1 || hasFirstLeader || isIntactSoleReplica)
        {
            MarkComplete();
        }
    }

    /// <summary>Reports a new leader whose log has vanished, if no replica and no tiered storage had records.</summary>
    public void ReportVanishedLog(PartitionRegistration registration)
    {
        var hasVanished = host.Logs.TakeVanished(replica.Id);
        var isEmptyAndAlone = replica.Log.LogEndOffset == 0 && registration.Isr.Length == 1;
        // A mirror fetches lost records again.
        if (hasVanished && isEmptyAndAlone && role.Mirror is null)
        {
            host.Repairs.OnTailLost(replica, 0, $"{replica.Log.Folder} and its directory's checkpoints were gone");
        }
    }

    public bool IsInIsrButMayBeIncomplete(PartitionRegistration registration) =>
        (replica.Log.Completeness.MayBeIncomplete || _mayBeBehindStore)
        && registration.Isr.Contains(replica.Id.BrokerId);

    public void BeginTakeover(Assign assign)
    {
        _takeover = assign;
        role.BecomePendingLeader(assign.Registration.LeaderEpoch);
    }

    public void CancelTakeover() => _takeover = null;

    /// <summary>Under another leader, the peers cut and extend their logs, so their reports no longer hold.</summary>
    public void ForgetReportsIfReplaced(PartitionRegistration registration)
    {
        if (registration.Leader != PartitionRegistration.NoLeader && registration.Leader != replica.Id.BrokerId)
        {
            _history = new TakeoverHistory();
        }
    }

    public void OnRepairDue()
    {
        // Notify first: the log has just detected damage, or a check has already ruled the damage out.
        role.NotifyChanged();
        if (_isRepairing || role.IsOffline)
        {
            return;
        }

        // A paused follower makes an attempt even if retention has removed the damage, because the attempt's end
        // resumes it.
        if (PendingTakeover is null && !_isFollowerPaused && !replica.Log.Repair.IsNeeded)
        {
            return;
        }

        if (host.Metadata.RegistrationOf(replica.Id) is not { } registration)
        {
            return;
        }

        if (PendingTakeover is { } pending && pending.Registration.LeaderEpoch != _attemptedEpoch)
        {
            StartWaitingForPeers(pending.Registration.LeaderEpoch);
        }

        _isRepairing = true;
        // The leader is asked first, because it has the most records.
        var otherBrokers = registration.Replicas
            .Where(id => id != replica.Id.BrokerId)
            .OrderBy(id => id != registration.Leader)
            .ToArray();
        var takeover = PendingTakeover is { } assign ? CreateTakeover(assign) : null;
        var attempt = new RepairAttempt(host.Repairs, replica, otherBrokers, takeover, TieredEndCheck);
        attempt.RunAsync().PipeTo(
            replica.Actor,
            success: () => new RepairEnded(replica, attempt.CaughtUpInEpoch, attempt.HasMetStartingPeer, Failure: null),
            failure: error => new RepairEnded(replica, attempt.CaughtUpInEpoch, attempt.HasMetStartingPeer, error));
    }

    /// <returns>The assignment to take now, if a takeover has succeeded.</returns>
    public Assign? OnRepairEnded(RepairEnded ended)
    {
        if (ended.Replica != replica)
        {
            return null;
        }

        _isRepairing = false;
        role.NotifyChanged();
        if (ended.Failure is { } failure && !host.Repairs.Stopping.IsCancellationRequested)
        {
            logger.Error(failure, "{0}: the repair has failed, and is tried again", replica.TopicPartition);
        }

        if (PendingTakeover is { } assign && ended.MayLeadInEpoch == assign.Registration.LeaderEpoch)
        {
            MarkComplete();
            _history = new TakeoverHistory();
            _attemptedEpoch = null;
            _failedAttempts = 0;
            return assign;
        }

        // Restart the short wait, so that the peer gets all of it once it has started.
        if (ended.HasMetStartingPeer && WaitsForStartingPeers)
        {
            _waitingSinceMs = host.NowMs;
        }

        var isDone = PendingTakeover is null && !replica.Log.Repair.IsNeeded;
        _failedAttempts = isDone ? 0 : _failedAttempts + 1;
        if (_isFollowerPaused && CanResumeFollower())
        {
            _isFollowerPaused = false;
            follower.ResumeAfterRepair();
        }

        if (!isDone)
        {
            ScheduleRetry();
        }

        return null;
    }

    /// <summary>
    /// A damaged leader hands over to an in-sync replica. A damaged follower leaves the ISR, so that it is not elected.
    /// </summary>
    public void StepDownIfDamaged()
    {
        if (PendingTakeover is not null || role.IsOffline || !replica.Log.Repair.Damage.Any())
        {
            return;
        }

        if (role.IsLeader)
        {
            // Followers that have not passed the damage never will, so they are not waited for.
            leader.HandOver(waitsForFollowers: false);
        }
        else if (role.FollowsLeader && _failedAttempts < MaxAttemptsOutOfSync)
        {
            _isFollowerPaused = true;
            follower.PauseForRepair();
        }
    }

    public async Task OnChangeLogAsync(ChangeLog change)
    {
        try
        {
            if (change.Log != replica.Log || role.IsOffline)
            {
                return;
            }

            if (change.TakeoverEpoch is { } epoch && epoch != PendingTakeover?.Registration.LeaderEpoch)
            {
                return;
            }

            await retention.TruncateAsync(change.Change);
            host.Fetchers.ReportLogStart(replica);
            role.WakeAll();
            change.Reply.SetResult(true);
        }
        catch (LogIOException e)
        {
            role.OnWriteFailed(e);
        }
        finally
        {
            RepairedStartOffset = replica.Log.LogStartOffset;
            change.Reply.TrySetResult(false);
        }
    }

    private void MarkComplete()
    {
        _mayBeBehindStore = false;
        var log = replica.Log;
        if (log is { Completeness.MayBeIncomplete: true, Recovery.SuspectCut: not null })
        {
            role.RunDiskOperation(
                "the log cannot forget its cut", () => host.LogDirectories.Of(log).ForgetSuspectCut(log));
        }

        log.Completeness.MarkComplete();
    }

    private void ReportBatchesCutByRecovery()
    {
        var log = replica.Log;
        if (log is not { Completeness.MayBeIncomplete: true, Recovery.SuspectCut: { } cut })
        {
            return;
        }

        var reason = $"after a crash, the log was cut at {cut.Reason}, and files named *.log.damaged in "
            + $"{log.Folder} hold what followed{ReplicaRepairs.DescribeOpenTransactions(log)}";
        host.Repairs.OnTailLost(replica, cut.Offset, reason);
    }

    /// <summary>
    /// The wait starts with a takeover's first attempt, not with the election. An earlier repair can delay that attempt
    /// for longer than the whole wait.
    /// </summary>
    private void StartWaitingForPeers(int leaderEpoch)
    {
        _attemptedEpoch = leaderEpoch;
        _takeoverSinceMs = host.NowMs;
        _waitingSinceMs = _takeoverSinceMs;
        _failedAttempts = 0;
    }

    private bool CanResumeFollower() => !replica.Log.Repair.Damage.Any() || _failedAttempts >= MaxAttemptsOutOfSync;

    private Takeover CreateTakeover(Assign assign) => new(
        assign.Registration.LeaderEpoch,
        assign.MinInSyncReplicas,
        WaitsForAll: ReplicaRepairs.FindLostEnd(replica.Log) is not null && !AllowsUncleanElection,
        IsOverdue: host.NowMs - _waitingSinceMs > MaxTakeoverWaitMs,
        WaitsForStarting: WaitsForStartingPeers,
        KeepsOffsets: assign.Mirror is null)
    {
        AllowsUncleanElection = AllowsUncleanElection,
        History = _history,
    };

    private void ScheduleRetry()
    {
        var backoff = PendingTakeover is null ? RepairBackoff : TakeoverBackoff;
        timers.StartSingleTimer(RepairDue.Instance, RepairDue.Instance, backoff.GetDelay(_failedAttempts));
    }
}
