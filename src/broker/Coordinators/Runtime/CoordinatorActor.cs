using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// Runs one coordinator while this broker leads its partition: replays the log, then feeds it requests and timers, and
/// appends its records.
/// </summary>
/// <remarks>
/// A step is one call into the state machine, for a request, a timer or another change.
/// Responses are sent when the records they depend on are committed. If an append fails, the actor drops the state
/// machine, fails all waiting requests and replays the log into a new one. It does the same if a step throws, because
/// the step may have left the state half changed.
/// </remarks>
public sealed class CoordinatorActor : UntypedActor, IWithTimers
{
    /// <summary>One request; completed exactly once through its <see cref="CoordinatorReply"/>.</summary>
    public sealed record Serve(CoordinatorRequest Request) : INoSerializationVerificationNeeded, IAwaited
    {
        public void Undelivered() => ((CoordinatorReply)Request.ReplyTo).Fail(ErrorCode.NotCoordinator);
    }

    /// <summary>A state change that needs no response, such as the deletion of topics.</summary>
    public sealed record Apply(Action<ICoordinator, DateTimeOffset, CoordinatorEffects> Change)
        : INoSerializationVerificationNeeded;

    private sealed record Load : INoSerializationVerificationNeeded;

    /// <param name="Result">Null if this broker no longer leads the partition in this epoch.</param>
    private sealed record Loaded(CoordinatorLoader.Result? Result) : INoSerializationVerificationNeeded;

    private sealed record LoadFailed(Exception Cause) : INoSerializationVerificationNeeded;

    /// <param name="Failure">Null if the call has succeeded.</param>
    private sealed record CallEnded(object Call, Exception? Failure, int Generation)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// The actor sends this message to itself when it opens a shared batch while its mailbox holds more messages, and
    /// appends the batch on receipt. Those messages are handled in between, and so can join the batch.
    /// </summary>
    private sealed record GatheringEnded : INoSerializationVerificationNeeded
    {
        public static GatheringEnded Instance { get; } = new();
    }

    private sealed record Appended(long FirstStep, long LastStep, AppendOutcome Outcome, int Generation)
        : INoSerializationVerificationNeeded;

    /// <summary>The configuration that all coordinators of one kind share.</summary>
    /// <param name="Create">Creates an empty state machine.</param>
    /// <param name="Codec">The compression of the batches that the coordinator writes.</param>
    /// <param name="Contact">The broker's contact with the controller.</param>
    public sealed record Kind(
        string Topic, Func<ICoordinator> Create, CompressionCodec Codec, ControllerContact Contact, TimeProvider Time)
    {
        private const int MaxReaders = 4;

        /// <summary>
        /// Carries out the coordinators' calls outside of their partitions; null for a kind that makes no calls.
        /// </summary>
        public ICoordinatorCalls? Calls { get; init; }

        /// <summary>
        /// Threads for reading logs. After a failover many coordinators may wait for the disk at once, which must not
        /// block the shared thread pool.
        /// </summary>
        public IDiskThreads Readers { get; init; } = CreateReaders(SystemThreads.Instance);

        public static IDiskThreads CreateReaders(IThreadFactory threads) =>
            threads.CreatePool("coordinator-log", MaxReaders);
    }

    private enum State
    {
        Initial,

        /// <summary>The log is being replayed. Requests are rejected, and changes are deferred.</summary>
        Loading,

        /// <summary>The only state with a state machine, timers and pending steps.</summary>
        Active,

        /// <summary>The state machine was dropped, or could not be loaded. Another load follows.</summary>
        Failed,

        /// <summary>This broker no longer leads the partition in this epoch. The parent stops the actor.</summary>
        Deposed,

        Closed,
    }

    private const short AcksAll = -1;

    private static readonly TimeSpan LoadBackoff = TimeSpan.FromSeconds(5);

    private static int _lastGeneration;

    private readonly Kind _kind;
    private readonly MonotonicClock _clock;
    private readonly Replica _replica;
    private readonly int _leaderEpoch;
    private readonly CoordinatorDirectory _directory;
    private readonly CoordinatorEffects _effects = new();
    private readonly PendingSteps _pending;
    private readonly CoordinatorTimers _timers;
    private readonly Queue<Apply> _deferredChanges = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private State _state;
    private ICoordinator? _coordinator;
    private GatheredSteps? _openBatch;
    private CancellationTokenSource _callCancellation = new();

    /// <summary>
    /// Numbers the state machines, so that an append or a call of an earlier one is not mistaken for a step of this
    /// one. The counter is static because Akka keeps the mailbox of a restarted actor.
    /// </summary>
    private int _generation = Interlocked.Increment(ref _lastGeneration);

    /// <summary>
    /// Links the appends since the last load, so that no step is written after an earlier one failed.
    /// </summary>
    private AppendSeries _series = new();

    /// <summary>
    /// Timers for the actor's own retries. They use real time, unlike the state machine's timers, whose clock a test
    /// may control.
    /// </summary>
    public ITimerScheduler Timers { get; set; } = null!;

    public CoordinatorActor(Kind kind, Replica replica, int leaderEpoch, CoordinatorDirectory directory)
    {
        _kind = kind;
        _clock = new MonotonicClock(kind.Time);
        _replica = replica;
        _leaderEpoch = leaderEpoch;
        _directory = directory;
        _timers = new CoordinatorTimers(kind.Time, Self);
        _pending = new PendingSteps(StartCall, PublishEvent);
    }

    private DateTimeOffset WallTime => _kind.Time.GetUtcNow();

    private bool CoordinatesTransactions => _kind.Topic == TopicNames.TransactionState;

    /// <param name="leaderEpoch">
    /// The epoch in which this broker leads the partition. The state is valid only in this epoch, because the records
    /// that it was built from may be truncated in a later one.
    /// </param>
    public static Props Props(Kind kind, Replica replica, int leaderEpoch, CoordinatorDirectory directory) =>
        Akka.Actor.Props.Create(() => new CoordinatorActor(kind, replica, leaderEpoch, directory));

    protected override void PreStart()
    {
        _directory.Add(_replica.TopicPartition, Self);
        StartLoading();
    }

    protected override void PostStop()
    {
        _directory.Remove(_replica.TopicPartition, Self);
        UnloadStateMachine(State.Closed, ErrorCode.NotCoordinator);
    }

    /// <remarks>Uses a switch, because <c>Receive</c> handlers cost each message several delegate calls.</remarks>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Serve serve: OnServe(serve.Request); break;
            case GatheringEnded: AppendOpenBatch(); break;
            case Appended appended: OnAppended(appended); break;
            case CoordinatorTimers.Due due: OnTimerDue(due); break;
            case Apply apply: OnApply(apply); break;
            case CallEnded ended: OnCallEnded(ended); break;
            case Load: StartLoading(); break;
            case Loaded loaded: OnLoaded(loaded); break;
            case LoadFailed failed: OnLoadFailed(failed); break;
            default: Unhandled(message); break;
        }
    }

    /// <remarks>
    /// Catches exceptions instead of letting Akka restart the actor. A restart would lose the deferred changes. It also
    /// has no backoff, so a step that fails after every load would cause a tight loop.
    /// </remarks>
    protected override bool AroundReceive(Receive receive, object message)
    {
        var isHandled = true;
        try
        {
            isHandled = base.AroundReceive(receive, message);
        }
        catch (Exception e)
        {
            OnException(e, message);
        }

        if (Invariant.Enabled)
        {
            CheckInvariants();
        }

        return isHandled;
    }

    private void TransitionTo(State next)
    {
        var isLegal = next switch
        {
            State.Loading => _state is State.Initial or State.Failed,
            State.Active => _state == State.Loading,
            State.Deposed => _state is State.Initial or State.Failed or State.Loading,
            State.Failed or State.Closed => _state != State.Closed,
            _ => false,
        };
        if (Invariant.Enabled)
        {
            Invariant.Check(isLegal, $"a coordinator may go from {_state} to {next}");
        }

        _state = next;
    }

    private void CheckInvariants()
    {
        var isActive = _state == State.Active;
        Invariant.Check(isActive == (_coordinator is not null));
        Invariant.Check(!isActive || _deferredChanges.Count == 0);
        Invariant.Check(isActive || (_pending.IsEmpty && !_pending.HasPendingReplies && _timers.IsEmpty));
        Invariant.Check(_pending.IsEmpty || _pending.WaitsForCommit);
    }

    private void StartLoading()
    {
        _series = new AppendSeries();
        if (_state is not (State.Initial or State.Failed))
        {
            return;
        }

        if (_replica.Leadership is not { IsLeader: true } leadership || leadership.Epoch != _leaderEpoch)
        {
            TransitionTo(State.Deposed);
            return;
        }

        TransitionTo(State.Loading);
        CoordinatorLoader.LoadAsync(_kind, _replica, _leaderEpoch)
            .PipeTo(Self, success: result => new Loaded(result), failure: cause => new LoadFailed(cause));
    }

    private void OnLoaded(Loaded loaded)
    {
        if (_state != State.Loading)
        {
            return;
        }

        if (loaded.Result is not { } result)
        {
            TransitionTo(State.Deposed);
            return;
        }

        TransitionTo(State.Active);
        _coordinator = result.Coordinator;
        if (result.Records > 0)
        {
            _logger.Info("{0}: the coordinator has replayed {1} records", _replica.TopicPartition, result.Records);
        }

        RunStep(_clock.Now, (coordinator, now, effects) => coordinator.Loaded(now, effects));
        while (_deferredChanges.TryDequeue(out var apply))
        {
            RunStep(_clock.Now, apply.Change);
        }

        _directory.Changed.Notify();
    }

    private void OnLoadFailed(LoadFailed failed)
    {
        _logger.Error(
            failed.Cause,
            "{0}: the coordinator cannot read its log; it tries again in {1} s",
            _replica.TopicPartition,
            LoadBackoff.TotalSeconds);
        if (_state == State.Loading)
        {
            TransitionTo(State.Failed);
            ScheduleLoad(LoadBackoff);
        }
    }

    private void ScheduleLoad(TimeSpan delay) => Timers.StartSingleTimer(nameof(Load), new Load(), delay);

    private void OnServe(in CoordinatorRequest request)
    {
        var reply = (CoordinatorReply)request.ReplyTo;
        if (_state != State.Active)
        {
            // A leader that has lost contact with the quorum may never finish loading. NOT_COORDINATOR makes clients
            // look for the next coordinator instead of waiting here.
            reply.Fail(_kind.Contact.IsLost ? ErrorCode.NotCoordinator : ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        if (request is { Producer: { } producer, Entry: { } entry } && HasTransactionEnded(producer, entry))
        {
            // A client that still waits retries, and then learns what happened to its transaction.
            reply.Fail(ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        _pending.RegisterReply(reply);
        var mayShareBatch = CoordinatesTransactions || request.Request is OffsetCommitRequest;
        // RunStep is avoided because its delegate would copy each request to the heap.
        var monotonicTime = _clock.Now;
        var now = BeginStep(monotonicTime);
        _coordinator!.Handle(request, now, _effects);
        ApplyEffects(monotonicTime, now, mayShareBatch);
    }

    /// <summary>
    /// Whether the producer's transaction has ended in this partition since the request was verified (see
    /// <see cref="CoordinatorRequest.Entry"/>). A late write would join the producer's next transaction, or stay
    /// pending until that transaction ends.
    /// </summary>
    private bool HasTransactionEnded(TransactionalProducer producer, long entry) =>
        _pending.HasMarkerOf(producer.Id) || _replica.Log.TransactionOf(producer.Id, producer.Epoch).Entry != entry;

    private void OnTimerDue(CoordinatorTimers.Due due)
    {
        if (_timers.TryComplete(due))
        {
            // System timers may fire a little early. Without this correction, the timer of a group or member would be
            // set again for the remaining time.
            var firedAt = _clock.Now;
            if (due.Name.Owner.Length > 0 && due.At > firedAt)
            {
                firedAt = due.At;
            }

            RunStep(firedAt, (coordinator, at, effects) => coordinator.TimerFired(due.Name, at, effects));
        }
    }

    private void OnApply(Apply apply)
    {
        if (_state == State.Active)
        {
            RunStep(_clock.Now, apply.Change);
        }
        else
        {
            _deferredChanges.Enqueue(apply);
        }
    }

    private void RunStep(
        DateTimeOffset monotonicTime,
        Action<ICoordinator, DateTimeOffset, CoordinatorEffects> step,
        bool mayShareBatch = false)
    {
        var now = BeginStep(monotonicTime);
        step(_coordinator!, now, _effects);
        ApplyEffects(monotonicTime, now, mayShareBatch);
    }

    /// <returns>The step's wall-clock time.</returns>
    private DateTimeOffset BeginStep(DateTimeOffset monotonicTime)
    {
        if (Invariant.Enabled)
        {
            Invariant.Check(_state == State.Active);
        }

        _effects.Clear();
        _coordinator!.SetMonotonicTime(monotonicTime);
        return WallTime;
    }

    /// <param name="mayShareBatch">
    /// True if the step's records are small, and may share a batch with those of other steps.
    /// </param>
    private void ApplyEffects(DateTimeOffset monotonicTime, DateTimeOffset now, bool mayShareBatch)
    {
        _timers.Apply(_effects.Timers, monotonicTime);
        if (mayShareBatch && _effects is { Appends: true, Producer: null })
        {
            AddStepToOpenBatch(now);
        }
        else if (_effects.Appends)
        {
            AppendStepAsOwnBatch();
        }
        else if (_pending.IsEmpty)
        {
            _pending.Finish(_effects);
        }
        else
        {
            _pending.Add(_effects);
        }
    }

    private void AppendStepAsOwnBatch()
    {
        // A marker is a batch of its own, so records beside it would be lost.
        if (Invariant.Enabled)
        {
            Invariant.Check(_effects is { Marker: null } or { Producer: not null, Records.Count: 0 });
        }

        // The log must have the steps in the order in which they changed the state.
        AppendOpenBatch();
        var step = _pending.Add(_effects);
        SendBatchToReplica(
            CoordinatorRecords.ToBatch(_effects, WallTime.ToUnixTimeMilliseconds(), _kind.Codec), step, step);
    }

    private void AddStepToOpenBatch(DateTimeOffset now)
    {
        var records = _effects.Records.ConvertAll(CoordinatorRecords.Encode);
        if (_openBatch is not null && !_openBatch.HasSpaceFor(records))
        {
            AppendOpenBatch();
        }

        var step = _pending.Add(_effects);
        _openBatch ??= new GatheredSteps(step, _kind.Codec, _replica.Log.Settings);
        _openBatch.Add(step, records, now.ToUnixTimeMilliseconds());
        if (!((ActorCell)Context).HasMessages)
        {
            AppendOpenBatch();
        }
        else if (step == _openBatch.FirstStep)
        {
            Self.Tell(GatheringEnded.Instance, ActorRefs.NoSender);
        }
    }

    private void AppendOpenBatch()
    {
        using var gathered = _openBatch;
        _openBatch = null;
        if (gathered is not null)
        {
            SendBatchToReplica(gathered.ToBatch(), gathered.FirstStep, gathered.LastStep);
        }
    }

    private void SendBatchToReplica(byte[] batch, long firstStep, long lastStep)
    {
        var completion = new AppendCompletion(continuesInline: true);
        var outcome = completion.Task;
        var append = new ReplicaActor.Append(
            batch, AcksAll, completion, LeaderEpoch: _leaderEpoch, Origin: AppendOrigin.Coordinator)
        {
            Series = _series,
        };
        _replica.Actor.Tell(append, ActorRefs.NoSender);
        _ = ReportAppendAsync(Self, outcome, firstStep, lastStep, _generation);
    }

    private static async Task ReportAppendAsync(
        IActorRef coordinator, ValueTask<AppendOutcome> append, long firstStep, long lastStep, int generation)
    {
        var outcome = await append.ConfigureAwait(false);
        coordinator.Tell(new Appended(firstStep, lastStep, outcome, generation), ActorRefs.NoSender);
    }

    private void OnAppended(Appended appended)
    {
        if (appended.Generation != _generation)
        {
            return;
        }

        var error = appended.Outcome.Error;
        if (error == ErrorCode.None)
        {
            _pending.MarkCommitted(appended.FirstStep, appended.LastStep);
            _directory.Changed.Notify();
            return;
        }

        _logger.Warning(
            "{0}: records could not be appended ({1}); the coordinator reads its log again",
            _replica.TopicPartition,
            error);
        var hasLostPartition = error is ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError;
        UnloadStateMachine(
            State.Failed, hasLostPartition ? ErrorCode.NotCoordinator : ErrorCode.CoordinatorNotAvailable);
        StartLoading();
    }

    private void PublishEvent(object @event)
    {
        Context.System.EventStream.Publish(@event);
        _directory.Changed.Notify();
    }

    private void StartCall(object call) => RunCallAsync(call, _generation, _callCancellation.Token).PipeTo(Self);

    private async Task<CallEnded> RunCallAsync(object call, int generation, CancellationToken cancellationToken)
    {
        try
        {
            await _kind.Calls!.RunAsync(call, _leaderEpoch, cancellationToken).ConfigureAwait(false);
            return new CallEnded(call, Failure: null, generation);
        }
        catch (Exception e)
        {
            return new CallEnded(call, e, generation);
        }
    }

    private void OnCallEnded(CallEnded ended)
    {
        // The calls of an earlier state machine were cancelled, so their failures are expected.
        if (ended.Generation != _generation)
        {
            return;
        }

        if (ended.Failure is null)
        {
            RunStep(
                _clock.Now,
                (coordinator, now, effects) => coordinator.Returned(ended.Call, now, effects),
                mayShareBatch: CoordinatesTransactions);
            return;
        }

        _logger.Error(
            ended.Failure,
            "{0}: what the coordinator asked for has failed; it reads its log again",
            _replica.TopicPartition);
        UnloadStateMachine(State.Failed, ErrorCode.CoordinatorNotAvailable);
        ScheduleLoad(LoadBackoff);
    }

    private void OnException(Exception exception, object message)
    {
        var request = (message as Serve)?.Request;
        var trigger = (request?.Request ?? message).GetType().Name;
        _logger.Error(
            exception,
            "{0}: the coordinator has failed on {1}; it reads its log again",
            _replica.TopicPartition,
            trigger);
        // Use an error that clients do not retry. Each retry would cause another reload, during which the coordinator
        // is unavailable to all groups of the partition.
        (request?.ReplyTo as CoordinatorReply)?.Fail(ErrorCode.UnknownServerError);
        // Do not let the state machine respond to its parked requests: its state may be broken.
        _coordinator = null;
        UnloadStateMachine(State.Failed, ErrorCode.CoordinatorNotAvailable);
        ScheduleLoad(request is null ? LoadBackoff : TimeSpan.Zero);
    }

    /// <summary>
    /// Drops the state machine, after letting it respond to the requests that it has parked. Requests that wait for a
    /// commit fail with <paramref name="error"/>.
    /// </summary>
    private void UnloadStateMachine(State next, ErrorCode error)
    {
        TransitionTo(next);
        _timers.CancelAll();
        _openBatch?.Dispose();
        _openBatch = null;
        _generation = Interlocked.Increment(ref _lastGeneration);
        _callCancellation.Cancel();
        _callCancellation.Dispose();
        _callCancellation = new CancellationTokenSource();
        try
        {
            if (_coordinator is { } coordinator)
            {
                _coordinator = null;
                _effects.Clear();
                coordinator.Unload(WallTime, _effects);
                _pending.Respond([.. _effects.Replies]);
            }
        }
        finally
        {
            _pending.FailAll(error);
            _directory.Changed.Notify();
        }
    }
}
