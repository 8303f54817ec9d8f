using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Coordinators.Runtime;

/// <summary>Runs one coordinator while this broker leads its partition: replays the log, then feeds it requests and timers, and appends its records.</summary>
/// <remarks>
/// Answers leave when the records they rest on are committed. An append that fails drops the state machine, tells everybody who waits, and
/// replays the log into a new one. So does a step that throws, since it may have changed half of the state.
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

    /// <summary>This broker leads the partition no longer, or in another epoch: whoever runs this actor ends it.</summary>
    private sealed record Deposed : INoSerializationVerificationNeeded;

    private sealed record LoadFailed(Exception Cause) : INoSerializationVerificationNeeded;

    private sealed record Returned(object Call, int Life) : INoSerializationVerificationNeeded;

    private sealed record CallFailed(Exception Cause, int Life) : INoSerializationVerificationNeeded;

    private sealed record Appended(long Step, AppendOutcome Outcome, int Life) : INoSerializationVerificationNeeded;

    /// <summary>What every coordinator of a kind is run with.</summary>
    /// <param name="Create">A new, empty state machine.</param>
    /// <param name="Codec">Of the batches that it writes.</param>
    /// <param name="Contact">The broker's.</param>
    public sealed record Kind(string Topic, Func<ICoordinator> Create, CompressionCodec Codec, ControllerContact Contact, TimeProvider Time)
    {
        private const int MostReaders = 4;

        /// <summary>Does what the coordinators ask for outside of their partitions; null for a kind that asks for nothing.</summary>
        public ICoordinatorCalls? Calls { get; init; }

        /// <summary>For reading logs: after a fail-over many coordinators may read at once, and wait for the disk, which the shared threads must not do.</summary>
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

    /// <summary>Numbers the state machines, so that what was appended for an earlier one is not taken for a step of this one. Akka keeps the messages of an actor that it starts anew.</summary>
    private int _life = Interlocked.Increment(ref _lives);

    /// <summary>For what has to do with this machine and not with records, whose clock a test may move.</summary>
    public ITimerScheduler Timers { get; set; } = null!;

    public CoordinatorActor(Kind kind, Replica replica, int leaderEpoch, CoordinatorDirectory directory)
    {
        (_kind, _replica, _leaderEpoch, _directory) = (kind, replica, leaderEpoch, directory);
        _timers = new CoordinatorTimers(kind.Time, Self);
        _pending = new PendingSteps(StartCall);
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

    /// <param name="leaderEpoch">In which this broker leads the partition: what the state rests on may be gone in a later one.</param>
    public static Props Props(Kind kind, Replica replica, int leaderEpoch, CoordinatorDirectory directory) =>
        Akka.Actor.Props.Create(() => new CoordinatorActor(kind, replica, leaderEpoch, directory));

    /// <remarks>Akka's restart would forget what waits for the loading, and repeat a step that follows each loading without a pause.</remarks>
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            return base.AroundReceive(receive, message);
        }
        catch (Exception e)
        {
            _logger.Error(e, "{0}: the coordinator has failed on {1}; it reads its log again", _replica.TopicPartition, NameOf(message));
            // No error after which the client asks again: each time would cost all groups of the partition their coordinator.
            ((message as Serve)?.Request.ReplyTo as CoordinatorReply)?.Fail(ErrorCode.UnknownServerError);
            // The state is not asked for the requests that it has parked: it may be broken.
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
            // What a leader waits for that hears nothing of the quorum may never be committed here: clients that wait with it would not look for the next one.
            ((CoordinatorReply)request.ReplyTo).Fail(_kind.Contact.IsLost ? ErrorCode.NotCoordinator : ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        if (request is { Producer: { } producer, Entry: { } entry } && HasEnded(producer, entry))
        {
            // A client that still waits asks again, and hears what became of its transaction.
            ((CoordinatorReply)request.ReplyTo).Fail(ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        var asked = request;
        _pending.Expect((CoordinatorReply)request.ReplyTo);
        Run((coordinator, now, effects) => coordinator.Handle(asked, now, effects));
    }

    /// <summary>Whether the transaction that was open at the entry has ended here. What it wrote now would be a part of the producer's next one, or wait for that.</summary>
    private bool HasEnded(TransactionalProducer producer, long entry) =>
        _pending.Ends(producer.Id) || _replica.Log.TransactionOf(producer.Id, producer.Epoch).Entry != entry;

    private void OnTimerDue(CoordinatorTimers.Due due)
    {
        if (_timers.Take(due))
        {
            // What a group or a member waits for comes not earlier than its time, whatever the clock says: it would wait again, for as long as the clock was set back.
            // What looks through everything goes by the clock. To any other time, what has begun since would be old, and be aborted or forgotten.
            var now = Now;
            Run(due.Name.Owner.Length > 0 && due.At > now ? due.At : now, (coordinator, at, effects) => coordinator.TimerFired(due.Name, at, effects));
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
            _pending.Finish(_effects.Replies, _effects.Calls);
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
        _replica.Actor.Tell(new ReplicaActor.Append(batch, -1, completion, LeaderEpoch: _leaderEpoch, Origin: AppendOrigin.Coordinator), ActorRefs.NoSender);
        PipeAsync(outcome, step, _life).PipeTo(Self);
    }

    private static async Task<Appended> PipeAsync(ValueTask<AppendOutcome> outcome, long step, int life) => new(step, await outcome.ConfigureAwait(false), life);

    private void OnAppended(Appended appended)
    {
        if (appended.Life != _life)
        {
            return;
        }

        if (appended.Outcome.Error == ErrorCode.None)
        {
            _pending.Committed(appended.Step);
            return;
        }

        _logger.Warning("{0}: records could not be appended ({1}); the coordinator reads its log again", _replica.TopicPartition, appended.Outcome.Error);
        Drop(appended.Outcome.Error is ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError ? ErrorCode.NotCoordinator : ErrorCode.CoordinatorNotAvailable);
        StartLoading();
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
        }
    }

    private void StartLoading()
    {
        if (_coordinator is not null || _replica.Leadership is not { IsLeader: true } leadership || leadership.Epoch != _leaderEpoch)
        {
            return;
        }

        // What a former state machine had sent off must be in the log before it is read. A long log takes its time; the mailbox
        // meanwhile answers that the coordinator is loading.
        var written = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        _replica.Actor.Tell(new ReplicaActor.Barrier(written), ActorRefs.NoSender);
        ReplayAsync(_kind, _replica, _leaderEpoch, written.Task).PipeTo(Self, failure: cause => new LoadFailed(cause));
    }

    /// <returns><see cref="Loaded"/>, or <see cref="Deposed"/>.</returns>
    private static async Task<object> ReplayAsync(Kind kind, Replica replica, int leaderEpoch, Task<long> written)
    {
        var end = await written.ConfigureAwait(false);
        // A state that rests on what another change of leader could still take back must not be told to anybody.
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
    }

    private void OnLoadFailed(LoadFailed failed)
    {
        _logger.Error(failed.Cause, "{0}: the coordinator cannot read its log; it tries again in {1} s", _replica.TopicPartition, RetryLoadAfter.TotalSeconds);
        Timers.StartSingleTimer(nameof(Load), new Load(), RetryLoadAfter);
    }
}
