using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// Runs one coordinator while this broker leads its partition: replays the log, then feeds it requests and timers, and appends its records.
/// </summary>
/// <remarks>
/// Responses are sent when the records they depend on are committed. If an append fails, the actor drops the state machine, fails all waiting
/// requests and replays the log into a new one. It does the same if a step throws, because the step may have left the state half changed.
/// </remarks>
public sealed class CoordinatorActor : ReceiveActor, IWithTimers
{
    /// <summary>One request; answered exactly once through its <see cref="CoordinatorReply"/>.</summary>
    public sealed record Serve(CoordinatorRequest Request) : INoSerializationVerificationNeeded, IAwaited
    {
        public void Undelivered() => ((CoordinatorReply)Request.ReplyTo).Fail(ErrorCode.NotCoordinator);
    }

    /// <summary>Something that happens to the state and asks for no answer, such as the deletion of topics.</summary>
    public sealed record Apply(Action<ICoordinator, DateTimeOffset, CoordinatorEffects> Change) : INoSerializationVerificationNeeded;

    private sealed record Load : INoSerializationVerificationNeeded;

    private sealed record Loaded(ICoordinator Coordinator, long Records) : INoSerializationVerificationNeeded;

    /// <summary>This broker no longer leads the partition in this epoch. The parent stops this actor.</summary>
    private sealed record Deposed : INoSerializationVerificationNeeded;

    private sealed record LoadFailed(Exception Cause) : INoSerializationVerificationNeeded;

    private sealed record Returned(object Call, int Life) : INoSerializationVerificationNeeded;

    private sealed record CallFailed(Exception Cause, int Life) : INoSerializationVerificationNeeded;

    private sealed record Appended(long Step, AppendOutcome Outcome, int Life) : INoSerializationVerificationNeeded;

    /// <summary>The configuration that all coordinators of one kind share.</summary>
    /// <param name="Create">A new, empty state machine.</param>
    /// <param name="Codec">The compression of the batches that the coordinator writes.</param>
    /// <param name="Contact">The broker's contact with the controller.</param>
    public sealed record Kind(string Topic, Func<ICoordinator> Create, CompressionCodec Codec, ControllerContact Contact, TimeProvider Time)
    {
        private const int MostReaders = 4;

        /// <summary>Carries out the coordinators' calls outside of their partitions; null for a kind that makes no calls.</summary>
        public ICoordinatorCalls? Calls { get; init; }

        /// <summary>
        /// Threads for reading logs. After a failover many coordinators may wait for the disk at once, which must not block the shared thread pool.
        /// </summary>
        internal DiskThreads Readers { get; } = new("coordinator-log", MostReaders);
    }

    private static readonly TimeSpan RetryLoadAfter = TimeSpan.FromSeconds(5);

    private static int _lives;

    private readonly Kind _kind;
    private readonly Replica _replica;
    private readonly int _leaderEpoch;
    private readonly CoordinatorDirectory _directory;
    private readonly CoordinatorEffects _effects = new();
    private readonly PendingSteps _pending;
    private readonly CoordinatorTimers _timers;
    private readonly Queue<Apply> _appliedWhileLoading = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private ICoordinator? _coordinator;
    private CancellationTokenSource _calls = new();

    /// <summary>
    /// Numbers the state machines, so that an append of an earlier one is not mistaken for a step of this one. The counter is static because Akka
    /// keeps the mailbox of a restarted actor.
    /// </summary>
    private int _life = Interlocked.Increment(ref _lives);

    /// <summary>Timers for the actor's own retries. They use real time, unlike the timers for records, whose clock a test may move.</summary>
    public ITimerScheduler Timers { get; set; } = null!;

    public CoordinatorActor(Kind kind, Replica replica, int leaderEpoch, CoordinatorDirectory directory)
    {
        (_kind, _replica, _leaderEpoch, _directory) = (kind, replica, leaderEpoch, directory);
        _timers = new CoordinatorTimers(kind.Time, Self);
        _pending = new PendingSteps(StartCall, Publish);
        Receive<Serve>(serve => OnServe(serve.Request));
        Receive<CoordinatorTimers.Due>(OnTimerDue);
        Receive<Apply>(OnApply);
        Receive<Appended>(OnAppended);
        Receive<Returned>(OnReturned);
        Receive<CallFailed>(OnCallFailed);
        Receive<Load>(_ => StartLoading());
        Receive<Loaded>(OnLoaded);
        Receive<Deposed>(_ => { });
        Receive<LoadFailed>(OnLoadFailed);
    }

    private DateTimeOffset Now => _kind.Time.GetUtcNow();

    /// <param name="leaderEpoch">
    /// The epoch in which this broker leads the partition. In a later epoch, the records behind the state may be gone.
    /// </param>
    public static Props Props(Kind kind, Replica replica, int leaderEpoch, CoordinatorDirectory directory) =>
        Akka.Actor.Props.Create(() => new CoordinatorActor(kind, replica, leaderEpoch, directory));

    /// <remarks>
    /// Handles exceptions without Akka's restart, which would lose the changes queued during loading, and would repeat without a pause a step that
    /// fails after each load.
    /// </remarks>
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            return base.AroundReceive(receive, message);
        }
        catch (Exception e)
        {
            _logger.Error(e, "{0}: the coordinator has failed on {1}; it reads its log again", _replica.TopicPartition, NameOf(message));
            // Use an error that clients do not retry: each retry would take the coordinator away from all groups of the partition.
            ((message as Serve)?.Request.ReplyTo as CoordinatorReply)?.Fail(ErrorCode.UnknownServerError);
            // Do not let the state machine answer its parked requests: its state may be broken.
            _coordinator = null;
            Drop(ErrorCode.CoordinatorNotAvailable);
            Timers.StartSingleTimer(nameof(Load), new Load(), message is Serve ? TimeSpan.Zero : RetryLoadAfter);
            return true;
        }

        static string NameOf(object message) => (message is Serve serve ? serve.Request.Request : message).GetType().Name;
    }

    protected override void PreStart()
    {
        _directory.Add(_replica.TopicPartition, Self);
        StartLoading();
    }

    protected override void PostStop()
    {
        _directory.Remove(_replica.TopicPartition, Self);
        Drop(ErrorCode.NotCoordinator);
    }

    private void OnServe(in CoordinatorRequest request)
    {
        if (_coordinator is null)
        {
            // A leader that has lost contact with the quorum may never finish loading. NOT_COORDINATOR makes clients look for the next coordinator
            // instead of waiting here.
            ((CoordinatorReply)request.ReplyTo).Fail(_kind.Contact.IsLost ? ErrorCode.NotCoordinator : ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        if (request is { Producer: { } producer, Entry: { } entry } && HasEnded(producer, entry))
        {
            // A client that still waits retries, and then learns what happened to its transaction.
            ((CoordinatorReply)request.ReplyTo).Fail(ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        var asked = request;
        _pending.Expect((CoordinatorReply)request.ReplyTo);
        Run((coordinator, now, effects) => coordinator.Handle(asked, now, effects));
    }

    /// <summary>
    /// Whether the transaction that was open at the entry has ended in this partition. A write now would become part of the producer's next
    /// transaction, or wait for it.
    /// </summary>
    private bool HasEnded(TransactionalProducer producer, long entry) =>
        _pending.Ends(producer.Id) || _replica.Log.TransactionOf(producer.Id, producer.Epoch).Entry != entry;

    private void OnTimerDue(CoordinatorTimers.Due due)
    {
        if (_timers.Take(due))
        {
            // A timer of a group or member runs with at least its due time. Otherwise, after the clock was set back, it would be set again for that
            // difference. Timers without an owner scan all state and use the clock: against any other time, recent entries would look old and be
            // aborted or expired.
            var now = Now;
            Run(
                due.Name.Owner.Length > 0 && due.At > now ? due.At : now,
                (coordinator, at, effects) => coordinator.TimerFired(due.Name, at, effects));
        }
    }

    private void OnApply(Apply apply)
    {
        if (_coordinator is null)
        {
            _appliedWhileLoading.Enqueue(apply);
            return;
        }

        Run(apply.Change);
    }

    private void Run(Action<ICoordinator, DateTimeOffset, CoordinatorEffects> step) => Run(Now, step);

    private void Run(DateTimeOffset now, Action<ICoordinator, DateTimeOffset, CoordinatorEffects> step)
    {
        if (_coordinator is null)
        {
            return;
        }

        _effects.Clear();
        step(_coordinator, now, _effects);
        SetTimers(now);
        if (_effects.Appends)
        {
            Append();
        }
        else if (_pending.IsEmpty)
        {
            _pending.Finish(_effects.Replies, _effects.Calls, _effects.Events);
        }
        else
        {
            _pending.Add(appends: false, _effects);
        }
    }

    private void Append()
    {
        var step = _pending.Add(appends: true, _effects);
        var batch = CoordinatorRecords.ToBatch(_effects, Now.ToUnixTimeMilliseconds(), _kind.Codec);
        var completion = AppendCompletion.Rent();
        var outcome = completion.Task;
        _replica.Actor.Tell(
            new ReplicaActor.Append(batch, -1, completion, LeaderEpoch: _leaderEpoch, Origin: AppendOrigin.Coordinator), ActorRefs.NoSender);
        PipeAsync(outcome, step, _life).PipeTo(Self);
    }

    private static async Task<Appended> PipeAsync(ValueTask<AppendOutcome> outcome, long step, int life) =>
        new(step, await outcome.ConfigureAwait(false), life);

    private void OnAppended(Appended appended)
    {
        if (appended.Life != _life)
        {
            return;
        }

        if (appended.Outcome.Error == ErrorCode.None)
        {
            _pending.Committed(appended.Step);
            _directory.Changed.Notify();
            return;
        }

        _logger.Warning(
            "{0}: records could not be appended ({1}); the coordinator reads its log again", _replica.TopicPartition, appended.Outcome.Error);
        Drop(appended.Outcome.Error is ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError
            ? ErrorCode.NotCoordinator
            : ErrorCode.CoordinatorNotAvailable);
        StartLoading();
    }

    private void Publish(object @event)
    {
        Context.System.EventStream.Publish(@event);
        _directory.Changed.Notify();
    }

    private void StartCall(object call) => CallAsync(call, _life, _calls.Token).PipeTo(Self);

    /// <returns><see cref="Returned"/>, or <see cref="CallFailed"/>.</returns>
    private async Task<object> CallAsync(object call, int life, CancellationToken dropped)
    {
        try
        {
            await _kind.Calls!.RunAsync(call, _leaderEpoch, dropped).ConfigureAwait(false);
            return new Returned(call, life);
        }
        catch (Exception e)
        {
            return new CallFailed(e, life);
        }
    }

    private void OnReturned(Returned returned)
    {
        if (returned.Life == _life)
        {
            Run((coordinator, now, effects) => coordinator.Returned(returned.Call, now, effects));
        }
    }

    private void OnCallFailed(CallFailed failed)
    {
        // The calls of a state that was dropped are cancelled.
        if (failed.Life == _life)
        {
            _logger.Error(failed.Cause, "{0}: what the coordinator asked for has failed; it reads its log again", _replica.TopicPartition);
            Drop(ErrorCode.CoordinatorNotAvailable);
            Timers.StartSingleTimer(nameof(Load), new Load(), RetryLoadAfter);
        }
    }

    private void SetTimers(DateTimeOffset now)
    {
        foreach (var (name, due) in _effects.Timers)
        {
            if (due is { } after)
            {
                _timers.Start(name, after, now);
            }
            else
            {
                _timers.Cancel(name);
            }
        }
    }

    /// <summary>Ends the state machine. Requests parked in it are answered by itself, those that wait for a commit with the error.</summary>
    private void Drop(ErrorCode error)
    {
        _timers.CancelAll();
        _life = Interlocked.Increment(ref _lives);
        _calls.Cancel();
        _calls.Dispose();
        _calls = new CancellationTokenSource();
        try
        {
            if (_coordinator is { } coordinator)
            {
                _coordinator = null;
                _effects.Clear();
                coordinator.Unload(Now, _effects);
                _pending.Answer(_effects.Replies);
            }
        }
        finally
        {
            _pending.FailAll(error);
            _directory.Changed.Notify();
        }
    }

    private void StartLoading()
    {
        if (_coordinator is not null || _replica.Leadership is not { IsLeader: true } leadership || leadership.Epoch != _leaderEpoch)
        {
            return;
        }

        // The barrier makes sure that the appends of a former state machine are in the log before it is read. Reading a long log takes time;
        // meanwhile the actor answers COORDINATOR_LOAD_IN_PROGRESS.
        var written = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        _replica.Actor.Tell(new ReplicaActor.Barrier(written), ActorRefs.NoSender);
        ReplayAsync(_kind, _replica, _leaderEpoch, written.Task).PipeTo(Self, failure: cause => new LoadFailed(cause));
    }

    /// <returns><see cref="Loaded"/>, or <see cref="Deposed"/>.</returns>
    private static async Task<object> ReplayAsync(Kind kind, Replica replica, int leaderEpoch, Task<long> written)
    {
        var end = await written.ConfigureAwait(false);
        // Wait until the whole log is committed: clients must not see state that another change of leader could truncate.
        if (!await replica.WhenCommittedAsync(end, leaderEpoch).ConfigureAwait(false))
        {
            return new Deposed();
        }

        Loaded? loaded = null;
        await kind.Readers.RunAsync(() => loaded = Read(kind, replica, end)).ConfigureAwait(false);
        return loaded!;
    }

    private static Loaded Read(Kind kind, Replica replica, long end)
    {
        while (true)
        {
            var log = replica.Log;
            var coordinator = kind.Create();
            try
            {
                return new Loaded(coordinator, CoordinatorRecords.Replay(log, log.LogStartOffset, end, coordinator));
            }
            catch (ObjectDisposedException) when (replica.Log != log)
            {
                // The replica has moved to another log directory meanwhile, where the same records are in another log.
            }
        }
    }

    private void OnLoaded(Loaded loaded)
    {
        if (_coordinator is not null)
        {
            return;
        }

        _coordinator = loaded.Coordinator;
        if (loaded.Records > 0)
        {
            _logger.Info("{0}: the coordinator has replayed {1} records", _replica.TopicPartition, loaded.Records);
        }

        Run((coordinator, now, effects) => coordinator.Loaded(now, effects));
        while (_appliedWhileLoading.TryDequeue(out var apply))
        {
            Run(apply.Change);
        }

        _directory.Changed.Notify();
    }

    private void OnLoadFailed(LoadFailed failed)
    {
        _logger.Error(
            failed.Cause, "{0}: the coordinator cannot read its log; it tries again in {1} s", _replica.TopicPartition, RetryLoadAfter.TotalSeconds);
        Timers.StartSingleTimer(nameof(Load), new Load(), RetryLoadAfter);
    }
}
