using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// One partition replica. As leader, it orders the appends and answers each when its acks are satisfied. As follower, it appends what a
/// fetcher gets from the leader.
/// </summary>
/// <remarks>
/// The only writer of its log. It appends directly in its handler: Akka persists only <see cref="ReplicaFact"/> events, never record bytes. A disk
/// error takes the replica offline, and with it the other replicas of that log directory. They answer KAFKA_STORAGE_ERROR until the node restarts.
/// </remarks>
public sealed partial class ReplicaActor : ReceivePersistentActor, IWithTimers
{
    /// <summary>Take the role that the committed metadata assigns: leader in this epoch, or follower.</summary>
    /// <param name="Mirror">Null for a topic that takes writes.</param>
    public sealed record Assign(PartitionRegistration Registration, LogSettings Settings, int MinInSyncReplicas, MirrorRole? Mirror = null)
        : INoSerializationVerificationNeeded;

    /// <summary>Append one validated batch; <paramref name="Reply"/> is completed exactly once.</summary>
    /// <param name="Batch">The base offset and leader epoch are written into it. It must not change until the reply releases it.</param>
    /// <param name="Acks">
    /// 0: when it is in the log; 1: when it is also flushed as <c>flush.messages</c> demands; -1: when it is below the high watermark.
    /// </param>
    /// <param name="TimeoutMs">How long the append may wait to be flushed or committed.</param>
    /// <param name="LeaderEpoch">
    /// Append only in this leader epoch, because the state that the batch is based on may not hold in a later one. Any epoch for clients.
    /// </param>
    /// <param name="Origin">The kind of sender, which decides what the log checks.</param>
    /// <param name="Entry">As for <see cref="Log.Append"/>.</param>
    public sealed record Append(
        Memory<byte> Batch, short Acks, AppendCompletion Reply, int TimeoutMs = Append.DefaultTimeoutMs, int LeaderEpoch = Append.AnyEpoch,
        AppendOrigin Origin = AppendOrigin.Client, long Entry = Append.AnyTransaction) : INoSerializationVerificationNeeded, IAwaited
    {
        public const int DefaultTimeoutMs = 30_000;
        public const int AnyEpoch = -1;
        public const long AnyTransaction = Storage.Log.AnyTransaction;

        public void Undelivered() => Reply.Complete(AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower));
    }

    /// <summary>Answers with the log end offset once all appends sent before it are in the log.</summary>
    public sealed record Barrier(TaskCompletionSource<long> Reply) : INoSerializationVerificationNeeded, IAwaited
    {
        public void Undelivered() => Reply.TrySetException(new InvalidOperationException("The replica has ended."));
    }

    /// <summary>A log directory failed: serve nothing from there.</summary>
    public sealed record GoOffline(string Path) : INoSerializationVerificationNeeded;

    /// <summary>
    /// The replica's copy in another directory has caught up, and the controller has accepted the move: replace the log with the copy.
    /// </summary>
    internal sealed record Move(ReplicaMove Copy) : INoSerializationVerificationNeeded;

    /// <summary>The topic is deleted, or the replica assigned elsewhere: give up the log, which the sender then deletes.</summary>
    public sealed record Retire(TaskCompletionSource Reply) : INoSerializationVerificationNeeded, IAwaited
    {
        /// <summary>A stopped replica has already released its log.</summary>
        public void Undelivered() => Reply.TrySetResult();
    }

    /// <summary>The replicas' own Akka dispatcher, so that they do not share threads with the coordinating actors.</summary>
    private const string Dispatcher = "milena.replica-dispatcher";

    private readonly ReplicaHost _host;
    private readonly Replica _replica;
    private readonly PendingAppends _pending = new();
    private readonly PendingAppends _pendingFlush = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private PartitionLeader? _leader;

    public ReplicaActor(ReplicaHost host, ReplicaId id)
    {
        _host = host;
        PersistenceId = id.ToString();
        var log = OpenLog(host, id);
        _replica = new Replica(id, log.TopicPartition, log, Self);
        RecoverFacts();
        Command<Append>(OnAppend);
        Command<Barrier>(barrier => barrier.Reply.TrySetResult(_replica.Log.LogEndOffset));
        Command<Assign>(OnAssign);
        Command<MoveLogStart>(OnMoveLogStart);
        Command<FlushedForStart>(OnFlushedForStart);
        Command<ApplyRetention>(_ => OnApplyRetention());
        Command<DeleteFilesDue>(_ => OnDeleteFilesDue());
        Command<GoOffline>(OnGoOffline);
        Command<CopyAgain>(_ => OnCopyAgain());
        Command<StoreEnds>(OnStoreEnds);
        CommandAsync<Move>(OnMoveAsync);
        Command<Retire>(OnRetire);
        Command<FollowerFetched>(OnFollowerFetched);
        Command<CheckIsr>(_ => OnCheckIsr());
        Command<IsrAnswered>(OnIsrAnswered);
        Command<PendingDue>(_ => OnPendingDue());
        Command<Flushed>(_ => OnFlushed());
        Command<AppendFetched>(OnAppendFetched);
        CommandAsync<Truncate>(OnTruncateAsync);
        CommandAsync<StartOver>(OnStartOverAsync);
        CommandAsync<AdoptPurged>(OnAdoptPurgedAsync);
        Command<AppendMirrored>(OnAppendMirrored);
        CommandAsync<BeginMirrored>(OnBeginMirroredAsync);
        Command<RepairDue>(_ => OnRepairDue());
        Command<DamageConfirmed>(_ => StepDownIfDamaged());
        Command<RepairEnded>(OnRepairEnded);
        CommandAsync<ChangeLog>(OnChangeLogAsync);
    }

    public override string PersistenceId { get; }

    public ITimerScheduler? Timers { get; set; }

    /// <summary>There are no snapshots: the facts are few.</summary>
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    public static Props Props(ReplicaHost host, ReplicaId id) => Akka.Actor.Props.Create(() => new ReplicaActor(host, id)).WithDispatcher(Dispatcher);

    protected override void PostStop()
    {
        if (_leader is { } leader)
        {
            _host.Directory.NoteInterrupted(_replica.Id, leader.Interrupt());
        }

        StopLeadingAndFollowing();
        _replica.Leadership = Leadership.None;
        _host.Directory.Remove(_replica);
        FailPending(ErrorCode.NotLeaderOrFollower);
        _movingStart?.Undelivered();
        WakeAll();
        _replica.End();
        NotifyChanged();
        base.PostStop();
    }

    private static Log OpenLog(ReplicaHost host, ReplicaId id)
    {
        try
        {
            return host.Logs.Open(id);
        }
        catch
        {
            host.Directory.AnnounceNotBegun(id);
            throw;
        }
    }

    private void OnAssign(Assign assign)
    {
        var registration = assign.Registration;
        var current = _replica.Leadership;
        if (current.IsOffline || registration.LeaderEpoch < current.Epoch)
        {
            return;
        }

        var isLed = registration.Leader != _replica.Id.BrokerId && registration.Leader != PartitionRegistration.NoLeader;
        _replica.WaitsForRoom &= isLed;
        if (registration.LeaderEpoch > current.Epoch)
        {
            _host.Assignments.ForgetRelief(_replica.Id);
        }

        _host.Moves.TellDirectory(_replica);
        _host.Moves.Resume(_replica);
        _replica.Log.UpdateSettings(assign.Settings);
        _mirror = assign.Mirror;
        (_heldBack, _replica.WaitsForStore) = (null, false);
        _takeover = null;
        var mustCompareLog = MustCompareLog(registration);
        if (registration.Leader != _replica.Id.BrokerId)
        {
            Follow(registration);
            if (_replica.WaitsForRoom && registration.Isr.Contains(_replica.Id.BrokerId))
            {
                // The leader has added this replica to the ISR again, based on an earlier fetch.
                LeaveInSync();
            }

            StepDownIfDamaged();
        }
        else if (!current.IsLeader && IsNewInUnknownDirectory(registration))
        {
            WaitToLead(registration);
        }
        else if (mustCompareLog)
        {
            BeginTakeover(assign);
        }
        else if (HasPerhapsLostRecords(registration))
        {
            AskStore(assign);
        }
        else if (registration.LeaderEpoch > current.Epoch || !current.IsLeader)
        {
            // Persist the epoch's start offset before its first record, because followers truncate their logs by it.
            PersistFact(
                new ReplicaFact.EpochStarted(registration.LeaderEpoch, _replica.Log.LogEndOffset),
                () =>
                {
                    Lead(registration, assign.MinInSyncReplicas);
                    AbortMirroredTransactions();
                    StepDownIfDamaged();
                });
        }
        else
        {
            AdoptWhileLeading(registration, assign.MinInSyncReplicas);
            AbortMirroredTransactions();
        }

        OnRepairDue();
        NotifyChanged();
    }

    /// <summary>
    /// Whether the log is empty and the metadata does not name its directory yet. Such a replica must not lead: if that disk were missing at the next
    /// start, the replica would look new and lead without its records. The controller's decision arrives as another <see cref="Assign"/>.
    /// </summary>
    private bool IsNewInUnknownDirectory(PartitionRegistration registration) =>
        _replica.Log.LogEndOffset == 0
        && _host.Moves.Find(_replica.TopicPartition) is null
        && registration.DirectoryOf(_replica.Id.BrokerId) != _host.LogDirectories.Of(_replica.Log).Identity.DirectoryId;

    /// <summary>Gives the replica a role, so that it can be retired, but serves nothing yet. Producers' batches wait for a moment.</summary>
    private void WaitToLead(PartitionRegistration registration)
    {
        StopLeadingAndFollowing();
        _replica.Leadership = new Leadership(PartitionRegistration.NoLeader, registration.LeaderEpoch, IsLeader: false, IsOffline: false);
        _host.Directory.Add(_replica);
    }

    private void OnAppend(Append append)
    {
        if (Refusal(append) is var refusal and not ErrorCode.None)
        {
            MayLackFromNowOn();
            append.Reply.Complete(AppendOutcome.Failed(refusal));
            return;
        }

        if (MayFollowOneThatWasLeftOut(append.Batch.Span))
        {
            append.Reply.Complete(AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower));
            return;
        }

        if (_host.DiskSpace.ShortageFor(_replica.Log, append.Batch.Length) is { } shortage
            && append.Origin == AppendOrigin.Client
            && !_replica.Log.HasAlready(append.Batch.Span))
        {
            MayLackFromNowOn();
            append.Reply.Complete(AppendOutcome.Failed(ErrorCode.KafkaStorageError, $"{shortage}."));
            HandOver();
            return;
        }

        AppendResult result;
        try
        {
            result = _replica.Log.Append(append.Batch.Span, _replica.Leadership.Epoch, append.Origin, append.Entry);
        }
        catch (LogIOException e)
        {
            _logger.Error(e, "{0} cannot be written in epoch {1}", _replica.TopicPartition, _replica.Leadership.Epoch);
            append.Reply.Complete(AppendOutcome.Failed(ErrorCode.KafkaStorageError));
            GiveUpDisk();
            return;
        }
        catch (Exception)
        {
            // A bug. Akka restarts the actor and drops this message, so answer now, or the sender would wait for ever.
            append.Reply.Complete(AppendOutcome.Failed(ErrorCode.UnknownServerError));
            throw;
        }

        if (result.Error != ErrorCode.None)
        {
            append.Reply.Complete(MayHaveLeftOneOut(result.Error)
                ? AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower)
                : AppendOutcome.Failed(result.Error, result.Message));
            return;
        }

        var outcome = new AppendOutcome(ErrorCode.None, result.BaseOffset, result.LogStartOffset, result.LogAppendTimeMs);
        UpdateOwnOffset();
        // A duplicate batch may already be committed. Answer it at once then: in the queue it would wait, and perhaps fail, with uncommitted batches.
        var queue = append.Acks switch
        {
            -1 when result.LastOffset >= _replica.HighWatermark => _pending,
            1 when result.LastOffset >= _ownOffset => _pendingFlush,
            _ => null,
        };
        if (queue is null)
        {
            append.Reply.Complete(outcome);
        }
        else
        {
            append.Reply.LetGoOfBatch();
            queue.Add(result.LastOffset + 1, outcome, append.Reply, _host.NowMs + append.TimeoutMs);
        }

        AfterOwnAppend();
    }

    /// <summary>The leader's log has a new end.</summary>
    private void AfterOwnAppend()
    {
        CountOwnCopy();
        _replica.AppendWaiters.Wake();
        WatchPending();
        _host.Logs.FlushIfDue(_replica.Log);
    }

    private void FailPending(ErrorCode error)
    {
        _pending.FailAll(error);
        _pendingFlush.FailAll(error);
    }

    private ErrorCode Refusal(Append append) => _replica.Leadership switch
    {
        { IsOffline: true } => ErrorCode.KafkaStorageError,
        { IsLeader: false } => ErrorCode.NotLeaderOrFollower,
        _ when _host.Contact.IsLost => ErrorCode.NotLeaderOrFollower,
        { Epoch: var epoch } when append.LeaderEpoch != Append.AnyEpoch && append.LeaderEpoch != epoch => ErrorCode.NotLeaderOrFollower,
        _ when _mirror is not null && RefusalOfMirror(append) is var refusal and not ErrorCode.None => refusal,
        _ when append.Acks == -1 && _leader!.IsUnderMinIsr => ErrorCode.NotEnoughReplicas,
        _ => ErrorCode.None,
    };

    /// <summary>Checks the path, because the replica may have moved out of the failed directory meanwhile.</summary>
    private void OnGoOffline(GoOffline failed)
    {
        if (Path.GetDirectoryName(_replica.Log.Folder) == failed.Path)
        {
            GiveUpDisk();
        }
    }

    /// <summary>Nothing may be written during the swap, so the mailbox is suspended. No thread blocks.</summary>
    private async Task OnMoveAsync(Move move)
    {
        if (move.Copy.Replica != _replica)
        {
            // This actor was restarted meanwhile, and the move belongs to the old instance. Start the move again.
            _host.Moves.Begin(_replica, move.Copy.Target);
        }
        else if (!_replica.Leadership.IsOffline)
        {
            await _host.Moves.SwapAsync(move.Copy);
            OnCopyAgain();
            WakeAll();
        }
    }

    private void GiveUpDisk()
    {
        StopLeadingAndFollowing();
        _takeover = null;
        _replica.Leadership = _replica.Leadership with { IsLeader = false, IsOffline = true };
        _host.Directory.Add(_replica);
        // The controller elects another leader only if it knows that this replica is in the failed directory.
        _host.Moves.TellDirectory(_replica);
        FailPending(ErrorCode.KafkaStorageError);
        WakeAll();
    }

    private void OnRetire(Retire retire)
    {
        StopLeadingAndFollowing();
        _host.Directory.ForgetInterrupted(_replica.Id);
        _host.Assignments.Withdraw(_replica.Id);
        _replica.Leadership = Leadership.None;
        _host.Directory.Remove(_replica);
        FailPending(ErrorCode.UnknownTopicOrPartition);
        WakeAll();
        retire.Reply.SetResult();
        Context.Stop(Self);
    }

    private void StopLeadingAndFollowing()
    {
        _leader = null;
        _replica.SealedEpoch = Replica.NotSealed;
        _replica.LedWith([]);
        _host.Proposals.Withdraw(_replica.Id);
        _host.Fetchers.Unfollow(_replica);
    }

    /// <summary>
    /// Wakes all waiting fetches after the role or the log start offset has changed. Followers learn of the change from their next response.
    /// </summary>
    private void WakeAll()
    {
        _replica.Waiters.Wake();
        _replica.AppendWaiters.Wake();
        NotifyChanged();
    }

    private void NotifyChanged() => _host.Directory.Changed.Notify();

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _logger.Error(cause, "{0} cannot record {1}", _replica.TopicPartition, @event);
        if (_replica.Log.Failure is null && !_host.LogDirectories.IsOffline(Path.GetDirectoryName(_replica.Log.Folder)!))
        {
            // The disk works: the log was just deleted or moved, or no file descriptor was left. The controller does not replace a replica whose
            // directory works, so stop instead of going offline. If the replica is still needed, a new actor starts with the current log.
            Context.Stop(Self);
            if (_replica.Leadership == Leadership.None && _host.Metadata.PartitionOf(_replica.Id) is null)
            {
                // The topic was deleted before this replica had a role. A new topic with its name waits until the manager has removed the folder.
                _host.Directory.AnnounceNotBegun(_replica.Id);
            }

            return;
        }

        _movingStart?.Reply.TrySetResult((ErrorCode.KafkaStorageError, -1));
        GiveUpDisk();
    }
}
