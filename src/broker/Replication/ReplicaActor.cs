using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// One partition replica. While it leads, it orders the appends and answers each once it is as safe as its acks ask for; while it follows,
/// it appends what a fetcher brings from its leader.
/// </summary>
/// <remarks>
/// Sole writer of its log. It appends in its handler: record bytes are never persisted through Akka, only the facts of
/// <see cref="ReplicaFact"/> are. A disk error takes the replica offline: it answers KAFKA_STORAGE_ERROR until the node restarts, and
/// the log directory's other replicas follow.
/// </remarks>
public sealed partial class ReplicaActor : ReceivePersistentActor, IWithTimers
{
    /// <summary>Take up the role that the committed metadata says: leader in this epoch, or follower.</summary>
    public sealed record Assign(PartitionRegistration Registration, LogSettings Settings, int MinInSyncReplicas) : INoSerializationVerificationNeeded;

    /// <summary>Append one validated batch; <paramref name="Reply"/> is completed exactly once.</summary>
    /// <param name="Batch">Base offset and leader epoch are stamped into it. Must stay untouched until the reply lets go of it.</param>
    /// <param name="Acks">1: when it is in the log; -1: when it is below the high watermark; 0: as 1, and the reply is ignored.</param>
    /// <param name="TimeoutMs">How long an append with acks=-1 may wait to be committed.</param>
    /// <param name="LeaderEpoch">The only epoch in which it is to be appended: what it rests on may not hold in a later one. Any for clients.</param>
    /// <param name="Origin">The sender, by which the log knows what to check.</param>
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

    /// <summary>Answers with the log end offset when every append told before it is in the log.</summary>
    public sealed record Barrier(TaskCompletionSource<long> Reply) : INoSerializationVerificationNeeded, IAwaited
    {
        public void Undelivered() => Reply.TrySetException(new InvalidOperationException("The replica has ended."));
    }

    /// <summary>A log directory failed: serve nothing from there.</summary>
    public sealed record GoOffline(string Path) : INoSerializationVerificationNeeded;

    /// <summary>The replica's copy in another directory has caught up, and the controller knows of it: let it take the replica's place.</summary>
    internal sealed record Move(ReplicaMove Copy) : INoSerializationVerificationNeeded;

    /// <summary>The topic is deleted, or the replica assigned elsewhere: give up the log, which the sender then deletes.</summary>
    public sealed record Retire(TaskCompletionSource Reply) : INoSerializationVerificationNeeded, IAwaited
    {
        /// <summary>A replica that has ended has given up its log.</summary>
        public void Undelivered() => Reply.TrySetResult();
    }

    /// <summary>Akka's dispatcher of the replicas: their threads are apart from those of everything that coordinates.</summary>
    private const string Dispatcher = "milena.replica-dispatcher";

    private readonly ReplicaHost _host;
    private readonly Replica _replica;
    private readonly PendingAppends _pending = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private PartitionLeader? _leader;

    public ReplicaActor(ReplicaHost host, ReplicaId id)
    {
        _host = host;
        PersistenceId = id.ToString();
        var log = OpenLog(host, id);
        _replica = new Replica(id, log.TopicPartition, log, Self);
        // The journal's durable form is the log's own files, which the log has read: there is nothing left to rebuild from the facts.
        Recover<ReplicaFact>(_ => { });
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
        Command<AppendFetched>(OnAppendFetched);
        CommandAsync<Truncate>(OnTruncateAsync);
        CommandAsync<StartOver>(OnStartOverAsync);
        CommandAsync<AdoptPurged>(OnAdoptPurgedAsync);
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
        _pending.FailAll(ErrorCode.NotLeaderOrFollower);
        _movingStart?.Undelivered();
        WakeAll();
        _replica.End();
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
        (_heldBack, _replica.WaitsForStore) = (null, false);
        if (registration.Leader != _replica.Id.BrokerId)
        {
            Follow(registration);
            if (_replica.WaitsForRoom && registration.Isr.Contains(_replica.Id.BrokerId))
            {
                // By what it had said before, its leader took it back.
                LeaveInSync();
            }
        }
        else if (!current.IsLeader && IsNewInUnknownDirectory(registration))
        {
            WaitToLead(registration);
        }
        else if (HasPerhapsLostRecords(registration))
        {
            AskStore(assign);
        }
        else if (registration.LeaderEpoch > current.Epoch || !current.IsLeader)
        {
            // The epoch's start is durable before its first record: a follower truncates by it.
            Persist(new ReplicaFact.EpochStarted(registration.LeaderEpoch, _replica.Log.LogEndOffset), _ => Lead(registration, assign.MinInSyncReplicas));
        }
        else
        {
            AdoptWhileLeading(registration, assign.MinInSyncReplicas);
        }
    }

    /// <summary>
    /// Whether the log is empty, and the metadata does not say yet in which directory it lies. Were that disk missing at the next start, the
    /// replica would pass for a new one and lead without its records. The controller's decision comes as another <see cref="Assign"/>.
    /// </summary>
    private bool IsNewInUnknownDirectory(PartitionRegistration registration) =>
        _replica.Log.LogEndOffset == 0
        && _host.Moves.Find(_replica.TopicPartition) is null
        && registration.DirectoryOf(_replica.Id.BrokerId) != _host.LogDirectories.Of(_replica.Log).Identity.DirectoryId;

    /// <summary>The replica has a role, and so can be ended, but serves nothing. Producers' batches wait for a moment.</summary>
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
            // A bug. Akka starts the actor anew, without this message: its sender would wait for ever.
            append.Reply.Complete(AppendOutcome.Failed(ErrorCode.UnknownServerError));
            throw;
        }

        if (result.Error != ErrorCode.None)
        {
            append.Reply.Complete(MayHaveLeftOneOut(result.Error) ? AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower) : AppendOutcome.Failed(result.Error, result.Message));
            return;
        }

        var outcome = new AppendOutcome(ErrorCode.None, result.BaseOffset, result.LogStartOffset, result.LogAppendTimeMs);
        // A batch that was here already may be committed; behind those that wait it would wait, and fail, with them.
        if (append.Acks == -1 && result.LastOffset >= _replica.HighWatermark)
        {
            append.Reply.LetGoOfBatch();
            _pending.Add(result.LastOffset + 1, outcome, append.Reply, _host.NowMs + append.TimeoutMs);
        }
        else
        {
            append.Reply.Complete(outcome);
        }

        _leader!.Appended(_replica.Log.LogEndOffset);
        MoveHighWatermark();
        _replica.AppendWaiters.Wake();
        WatchPending();
        _host.Logs.FlushIfDue(_replica.Log);
    }

    private ErrorCode Refusal(Append append) => _replica.Leadership switch
    {
        { IsOffline: true } => ErrorCode.KafkaStorageError,
        { IsLeader: false } => ErrorCode.NotLeaderOrFollower,
        _ when _host.Contact.IsLost => ErrorCode.NotLeaderOrFollower,
        { Epoch: var epoch } when append.LeaderEpoch != Append.AnyEpoch && append.LeaderEpoch != epoch => ErrorCode.NotLeaderOrFollower,
        _ when append.Acks == -1 && _leader!.IsUnderMinIsr => ErrorCode.NotEnoughReplicas,
        _ => ErrorCode.None,
    };

    /// <summary>The replica may have moved away from there meanwhile.</summary>
    private void OnGoOffline(GoOffline failed)
    {
        if (Path.GetDirectoryName(_replica.Log.Folder) == failed.Path)
        {
            GiveUpDisk();
        }
    }

    /// <summary>Nothing may be written meanwhile, so the mailbox waits; no thread does.</summary>
    private async Task OnMoveAsync(Move move)
    {
        if (move.Copy.Replica != _replica)
        {
            // This actor was restarted meanwhile, and began with the log that it found.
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
        _replica.Leadership = _replica.Leadership with { IsLeader = false, IsOffline = true };
        _host.Directory.Add(_replica);
        // The controller lets another replica lead only when it knows that this one lies in the directory that failed.
        _host.Moves.TellDirectory(_replica);
        _pending.FailAll(ErrorCode.KafkaStorageError);
        WakeAll();
    }

    private void OnRetire(Retire retire)
    {
        StopLeadingAndFollowing();
        _host.Directory.ForgetInterrupted(_replica.Id);
        _host.Assignments.Withdraw(_replica.Id);
        _replica.Leadership = Leadership.None;
        _host.Directory.Remove(_replica);
        _pending.FailAll(ErrorCode.UnknownTopicOrPartition);
        WakeAll();
        retire.Reply.SetResult();
        Context.Stop(Self);
    }

    private void StopLeadingAndFollowing()
    {
        _leader = null;
        _replica.LedWith([]);
        _host.Proposals.Withdraw(_replica.Id);
        _host.Fetchers.Unfollow(_replica);
    }

    /// <summary>The role or the log's start has changed: all waiting fetches look again, and followers hear of it with their next answer.</summary>
    private void WakeAll()
    {
        _replica.Waiters.Wake();
        _replica.AppendWaiters.Wake();
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _logger.Error(cause, "{0} cannot record {1}", _replica.TopicPartition, @event);
        if (_replica.Log.Failure is null && !_host.LogDirectories.IsOffline(Path.GetDirectoryName(_replica.Log.Folder)!))
        {
            // Its log was deleted or moved just then, or no file descriptor was left. The controller replaces no replica whose directory
            // works: where this one is still wanted, another actor begins with the log that there is.
            Context.Stop(Self);
            return;
        }

        _movingStart?.Reply.TrySetResult((ErrorCode.KafkaStorageError, -1));
        GiveUpDisk();
    }
}
