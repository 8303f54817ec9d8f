using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// One partition replica. As leader, it orders the appends and completes each when its acks are satisfied. As follower,
/// it appends what a fetcher gets from the leader.
/// </summary>
/// <remarks>
/// The only writer of its log. It appends directly in its handler: Akka persists only <see cref="ReplicaFact"/> events,
/// never record bytes. A disk error takes the replica offline, and with it the other replicas of that log directory.
/// They return KAFKA_STORAGE_ERROR until the node restarts. If a shortage interrupts the log, the actor stops, and the
/// manager starts another one when it has reopened the log.
/// <para>
/// The actor chooses the next <see cref="ReplicaState"/>, and passes all other work to the classes in the folder
/// <c>Roles</c>. They run only in its handlers, and each uses only those that are created before it.
/// </para>
/// </remarks>
public sealed partial class ReplicaActor : UntypedPersistentActor, IWithTimers
{
    /// <summary>The Akka dispatcher of actors on the path of requests.</summary>
    public const string Dispatcher = "milena.replica-dispatcher";

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly ReplicaHost _host;
    private readonly Replica _replica;
    private readonly PendingAcks _acks;
    private readonly ReplicaPersistence _persistence;
    private readonly ReplicaRole _role;
    private readonly ReplicaRetention _retention;
    private readonly LeaderRole _leader;
    private readonly MirrorLeader _mirror;
    private readonly LeaderAppends _appends;
    private readonly FollowerRole _follower;
    private readonly FollowerAppends _followerAppends;
    private readonly TierRecovery _tierRecovery;
    private readonly FailbackTruncation _truncation;
    private readonly RepairScheduler _repairs;

    private ReplicaActor(ReplicaHost host, ReplicaId id, Log log)
    {
        _host = host;
        PersistenceId = id.ToString();
        _replica = new Replica(id, log.TopicPartition, log, Self);

        var timers = Timers!;
        _acks = new PendingAcks(host, timers);
        var sequenceGapGrace = new SequenceGapGrace(host);
        _persistence = new ReplicaPersistence(this, _replica, _logger);
        _role = new ReplicaRole(host, _replica, _acks, _logger);
        _retention = new ReplicaRetention(host, _replica, _role, _persistence, timers, _logger);
        _leader = new LeaderRole(host, _replica, _role, _acks, sequenceGapGrace, _logger);
        _mirror = new MirrorLeader(host, _replica, _role, _leader, _retention, _logger);
        _appends = new LeaderAppends(host, _replica, _role, _leader, _mirror, _acks, sequenceGapGrace);
        _follower = new FollowerRole(host, _replica, _role);
        _followerAppends = new FollowerAppends(host, _replica, _role, _follower, _retention, _logger);
        _tierRecovery = new TierRecovery(host, _replica, _role, _retention, _logger);
        _truncation = new FailbackTruncation(host, _replica, _role, _mirror, _retention, _logger);
        _repairs = new RepairScheduler(host, _replica, _role, _leader, _follower, _retention, timers, _logger);
    }

    public override string PersistenceId { get; }

    public ITimerScheduler? Timers { get; set; }

    /// <summary>Recovers without snapshots, because a replica persists only a few events.</summary>
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    private string DirectoryPath => Path.GetDirectoryName(_replica.Log.Folder)!;

    public static Props Props(ReplicaHost host, ReplicaId id) =>
        // Without a capacity, Akka merges the mailbox's configuration for each actor, a fifth of a replica's start.
        Akka.Actor.Props.CreateBy(new Factory(host, id)).WithDispatcher(Dispatcher).WithStashCapacity(int.MaxValue);

    protected override void OnRecover(object message)
    {
        if (message is ReplicaFact fact)
        {
            _persistence.Apply(fact);
        }
        else if (message is RecoveryCompleted)
        {
            _persistence.OnRecoveryCompleted();
        }
    }

    /// <remarks>
    /// Uses a switch instead of <c>Command</c> handlers, for which Akka would build a table per replica. The most
    /// frequent messages come first. Cases that return check the invariants in <see cref="RunSuspended"/>.
    /// </remarks>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Append append: _appends.OnAppend(append, ((ActorCell)Context).HasMessages); break;
            case LeaderAppends.GatheringEnded: _appends.AppendGathered(); break;
            case FollowerFetched fetched: _leader.OnFollowerFetched(fetched); break;
            case AppendFetched fetched: OnAppendFetched(fetched); break;
            case Barrier barrier: barrier.Reply.TrySetResult(_replica.Log.LogEndOffset); break;

            case FlushReport.Failed failed: throw new InvalidOperationException("A flush has failed.", failed.Bug);
            case LeaderRole.Flushed: _leader.OnFlushed(); break;
            case PendingAcks.TimeoutDue: _acks.OnTimeoutDue(); break;
            case CheckIsr: _leader.OnCheckIsr(); break;
            case IsrResponded responded: _leader.OnIsrResponse(responded); break;
            case AppendMirrored mirrored: _mirror.OnAppendMirrored(mirrored); break;
            case BeginMirrored begin: RunSuspended(_mirror.OnBeginMirroredAsync, begin); return;

            case Truncate truncate: RunSuspended(_followerAppends.OnTruncateAsync, truncate); return;
            case StartOver startOver: RunSuspended(_followerAppends.OnStartOverAsync, startOver); return;
            case AdoptPurged adopt: RunSuspended(_followerAppends.OnAdoptPurgedAsync, adopt); return;
            case AppendCompacted compacted: RunSuspended(_followerAppends.OnAppendCompactedAsync, compacted); return;
            case DiskSpaceFreed: _follower.ResumeWithDiskSpace(); break;

            case MoveLogStart move: _retention.OnMoveLogStart(move); break;
            case ApplyRetention: OnApplyRetention(); break;
            case ReplicaRetention.FlushedForStart flushed: _retention.OnFlushedForStart(flushed); break;
            case ReplicaRetention.DeleteFilesDue: _retention.OnDeleteFilesDue(); break;

            case RepairDue: _repairs.OnRepairDue(); break;
            case DamageConfirmed: _repairs.StepDownIfDamaged(); break;
            case ChangeLog change: RunSuspended(_repairs.OnChangeLogAsync, change); return;

            case Assign assign: OnAssign(assign); break;
            case RepairScheduler.RepairEnded ended: ResumeAssignment(_repairs.OnRepairEnded(ended)); break;
            case StoreEnds store: ResumeAssignment(_tierRecovery.OnStoreEnds(store.End)); break;
            case FailbackTruncation.TruncationDue due: RunSuspended(_truncation.OnTruncationDueAsync, due); return;
            case FailbackTruncation.TruncationEnded: ResumeAssignment(_truncation.DeferredAssignment); break;
            case Move move: RunSuspended(OnMoveAsync, move); return;
            case GoOffline failed: OnGoOffline(failed); break;
            case LogInterrupted: OnLogInterrupted(); break;
            case Retire retire: OnRetire(retire); break;
            default: Unhandled(message); return;
        }

        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    }

    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            if (message is not Append)
            {
                _appends.AppendGathered();
            }
        }
        catch
        {
            // Akka restarts the actor and drops this message.
            (message as IAwaited)?.Undelivered();
            throw;
        }

        return base.AroundReceive(receive, message);
    }

    protected override void PostStop()
    {
        _appends.RejectGathered();
        _role.Stop();
        _retention.FailPersistingMove(ErrorCode.NotLeaderOrFollower);
        _replica.End();
        _role.NotifyChanged();
        base.PostStop();
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        if (cause.IsShortage())
        {
            _host.ShortageWarnings.Report(cause);
        }
        else if (_host.Metadata.IsAssigned(_replica.Id))
        {
            _logger.Error(cause, "{0} cannot record {1}", _replica.TopicPartition, @event);
        }

        if (_role.HasDiskFailed)
        {
            _retention.FailPersistingMove(ErrorCode.KafkaStorageError);
            _role.GoOffline();
            return;
        }

        // The disk works: the log was just deleted or moved, or has met a shortage.
        StopForRestart();
    }

    /// <summary>
    /// Stops the actor without taking the replica offline, because the controller would never replace a replica whose
    /// directory works. If the replica is still needed, a new actor starts with the current log.
    /// </summary>
    private void StopForRestart()
    {
        Context.Stop(Self);
        // Report a stop before the first role. The manager would otherwise keep waiting for that role, and could
        // neither reopen the log nor delete it for a new topic with the same name.
        if (_replica.Leadership == Leadership.None)
        {
            _host.Directory.AnnounceStartFailed(_replica.Id);
        }
    }

    private void OnAppendFetched(AppendFetched fetched)
    {
        _followerAppends.OnAppendFetched(fetched);
        if (_follower.IsPausedToFlush)
        {
            RunTask(_follower.FlushAndResumeAsync);
        }
    }

    private void OnLogInterrupted()
    {
        if (!_host.LogDirectories.MustReopen(_replica.Log))
        {
            return;
        }

        _logger.Warning("{0} is opened again, because a shortage has interrupted a change: {1}",
            _replica.TopicPartition, _replica.Log.Failure!.Message);
        StopForRestart();
    }

    private void OnAssign(Assign assign)
    {
        var registration = assign.Registration;
        if (_role.IsOffline || registration.LeaderEpoch < _role.Epoch)
        {
            return;
        }

        if (_host.LogDirectories.MustReopen(_replica.Log))
        {
            StopForRestart();
            return;
        }

        var isElected = registration.Leader == _replica.Id.BrokerId;
        RememberFormerLeader(registration.Leader);

        // Only a follower of another broker waits for disk space.
        var followsAnotherBroker = !isElected && registration.Leader != PartitionRegistration.NoLeader;
        _replica.WaitsForDiskSpace &= followsAnotherBroker;
        if (registration.LeaderEpoch > _role.Epoch)
        {
            _host.Assignments.WithdrawStepDown(_replica.Id);
        }

        _host.Moves.ReportDirectory(_replica);
        _host.Moves.Resume(_replica);
        _replica.Log.UpdateSettings(assign.Settings);
        if (assign.Settings.KeyIndex)
        {
            _host.KeyIndexes.Track(_replica);
        }

        _role.Mirror = assign.Mirror;
        _tierRecovery.Cancel();
        _truncation.Cancel();
        _repairs.CancelTakeover();
        _repairs.ForgetReportsIfReplaced(registration);
        _repairs.MarkCompleteIfProven(registration);

        if (isElected)
        {
            LeadWhenReady(assign);
        }
        else
        {
            BecomeFollower(registration);
        }

        _repairs.OnRepairDue();
        _role.NotifyChanged();
    }

    /// <summary>Notes when another broker was replaced as leader, for the <see cref="LeaderLease"/>.</summary>
    private void RememberFormerLeader(int newLeader)
    {
        var current = _replica.Leadership;
        var wasLedByAnotherBroker = !current.IsLeader && current.Leader >= 0 && current.Leader != _host.BrokerId;
        if (wasLedByAnotherBroker && current.Leader != newLeader)
        {
            _host.Lease.AddFormerLeader(_replica, current.Leader);
        }
    }

    /// <param name="assign">The assignment of a pending leader whose wait has ended; null if there is none.</param>
    private void ResumeAssignment(Assign? assign)
    {
        if (assign is not null)
        {
            OnAssign(assign);
        }
    }

    private void BecomeFollower(PartitionRegistration registration)
    {
        _follower.Follow(registration);
        if (_role.FollowsLeader)
        {
            // That leader compares the partition with tiered storage now.
            _role.RunDiskOperation("the log cannot follow its leader", _replica.Log.ClearUncheckedEnd);
            _host.Repairs.WithdrawTierConflicts(_replica);
        }

        _repairs.StepDownIfDamaged();
    }

    /// <summary>The metadata shows an unclean election only until the leader's first change of the ISR.</summary>
    private void RememberUncleanElection(PartitionRegistration registration)
    {
        // The return of the last leader after a crash looks the same, but nobody has chosen to give up records then.
        var isIntactFollower =
            _role.State == ReplicaState.Follower && !_repairs.IsInIsrButMayBeIncomplete(registration);
        if (isIntactFollower && registration.LeaderRecoveryState > 0)
        {
            _replica.UncleanElectionEpoch = registration.LeaderEpoch;
        }
    }

    private void LeadWhenReady(Assign assign)
    {
        var registration = assign.Registration;
        RememberUncleanElection(registration);
        if (!_role.IsLeader && IsNewInUnknownDirectory(registration))
        {
            _role.BecomePendingLeader(registration.LeaderEpoch);
        }
        else if (_repairs.IsInIsrButMayBeIncomplete(registration))
        {
            _repairs.BeginTakeover(assign);
        }
        else if (_tierRecovery.IsNeeded(registration))
        {
            _tierRecovery.Begin(assign);
        }
        else if (_role.IsLeader && registration.LeaderEpoch == _role.Epoch)
        {
            _leader.Adopt(registration, assign.MinInSyncReplicas);
            _mirror.AbortTransactionsIfForced();
        }
        else if (_truncation.IsNeeded(registration))
        {
            _acks.FailAll(ErrorCode.NotLeaderOrFollower);
            _truncation.Begin(assign);
        }
        else
        {
            // Persist the epoch's start offset before its first record, because followers truncate their logs by it.
            var epochStarted = new ReplicaFact.EpochStarted(registration.LeaderEpoch, _replica.Log.LogEndOffset);
            _persistence.Persist(epochStarted, () => BecomeLeader(assign));
        }
    }

    private void BecomeLeader(Assign assign)
    {
        // The journal may have rejected an earlier background write meanwhile, which took the replica offline.
        if (_role.IsOffline)
        {
            return;
        }

        _repairs.ReportVanishedLog(assign.Registration);
        _leader.Lead(assign.Registration, assign.MinInSyncReplicas);
        _mirror.AbortTransactionsIfForced();
        _truncation.AbortReopenedTransactions();
        _repairs.StepDownIfDamaged();
    }

    /// <summary>
    /// Whether the log is empty and the metadata does not name its directory yet. Such a replica must not lead: if that
    /// disk were missing at the next start, the replica would look new and lead without its records. The controller's
    /// decision arrives as another <see cref="Assign"/>.
    /// </summary>
    private bool IsNewInUnknownDirectory(PartitionRegistration registration) =>
        _replica.Log.LogEndOffset == 0
        && _host.Moves.Find(_replica.TopicPartition) is null
        && registration.DirectoryOf(_replica.Id.BrokerId) != _host.LogDirectories.Of(_replica.Log).Identity.DirectoryId;

    private void OnApplyRetention()
    {
        _follower.FetchLogStartIfPaused();
        _retention.OnApplyRetention();
    }

    /// <summary>Nothing may be written during the swap, so the mailbox is suspended. No thread blocks.</summary>
    private async Task OnMoveAsync(Move move)
    {
        if (move.Copy.Replica != _replica)
        {
            // This actor was restarted meanwhile, and the move belongs to the old instance. Start the move again.
            _host.Moves.Begin(_replica, move.Copy.Target);
        }
        else if (!_role.IsOffline)
        {
            await _host.Moves.SwapAsync(move.Copy);
            _follower.ResumeWithDiskSpace();
            _role.WakeAll();
        }
    }

    /// <summary>Checks the path, because the replica may have moved out of the failed directory meanwhile.</summary>
    private void OnGoOffline(GoOffline failed)
    {
        if (DirectoryPath == failed.Path)
        {
            _role.GoOffline();
        }
    }

    private void OnRetire(Retire retire)
    {
        _role.Retire();
        retire.Reply.SetResult();
        Context.Stop(Self);
    }

    /// <summary>No other message is handled until the handler's task ends.</summary>
    private void RunSuspended<T>(Func<T, Task> handler, T message) => RunTask(async () =>
    {
        await handler(message);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    });

    /// <summary>Checks the invariants that must hold after each message. The log checks its own.</summary>
    private void CheckInvariants()
    {
        _role.CheckInvariants();
        var log = _replica.Log;
        if (log.Failure is not null)
        {
            return;
        }

        // Only committed records are deleted. A repair may also give up lost records that the high watermark has not
        // passed yet.
        Invariant.Check(
            log.LogStartOffset <= _replica.LastStableOffset || log.LogStartOffset == _repairs.RepairedStartOffset);
    }

    /// <summary>
    /// Replaces Akka's default factory, which looks up the constructor by reflection for every actor.
    /// </summary>
    private sealed class Factory(ReplicaHost host, ReplicaId id) : IIndirectActorProducer
    {
        public Type ActorType => typeof(ReplicaActor);

        public ActorBase Produce()
        {
            if (OpenLogIfAssigned() is not { } log)
            {
                return new WithdrawnReplicaActor(host.Directory, id);
            }

            return new ReplicaActor(host, id, log);
        }

        public void Release(ActorBase actor)
        {
            // PostStop has released everything.
        }

        private Log? OpenLogIfAssigned()
        {
            try
            {
                return host.Logs.OpenIfAssigned(id);
            }
            catch
            {
                host.Directory.AnnounceStartFailed(id);
                throw;
            }
        }
    }
}
