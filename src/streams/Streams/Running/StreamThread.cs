using System.Text.RegularExpressions;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The clients of one run of a thread. A thread that restarts after a failure gets new ones.</summary>
internal sealed record ThreadClients(
    Consumer<ArraySegment<byte>, ArraySegment<byte>> Consumer,
    Producer Producer,
    ProducerOutput Output,
    Commits Commits,
    MembershipCheck Membership);

/// <summary>One member of the application's group. Reads, processes and commits in a loop.</summary>
/// <remarks>
/// <see cref="TaskManager"/> opens and closes its tasks, and <see cref="TaskExecutor"/> runs them. The two take turns,
/// so that tasks and stores are used by one thread at a time.
/// </remarks>
/// <param name="number">The thread's index in this instance, from 0.</param>
internal sealed class StreamThread(
    int number,
    ApplicationSetup setup,
    InternalTopics topics,
    TaskFactory factory,
    StandbyTasks standbys,
    StateRestorer restorer,
    Action changed)
{
    private static readonly TimeSpan MaxIdle = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _mutex = new(1, 1);
    private readonly ProcessedRecords _processed = new(setup);
    private readonly NamedMember _member = new(setup, number);
    private readonly TransactionTimeouts _timeouts = new(setup);
    private readonly BorrowedBytes _bytes = new();
    private volatile State _state = State.Stopped;
    private Consumer<ArraySegment<byte>, ArraySegment<byte>>? _consumer;
    private TaskManager? _tasks;

    /// <summary>
    /// The read whose records have not been queued yet. The consumer runs the rebalance callbacks inside it.
    /// </summary>
    private Task<IReadOnlyList<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>>>? _pendingRead;

    /// <summary>
    /// Wakes the thread when a restore has ended or a service has responded. It is reset before the tasks run, so that
    /// no signal is lost.
    /// </summary>
    private volatile TaskCompletionSource _wakeSignal = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Stopped → Joining ⇄ Running, and from either back to Stopped.</summary>
    private enum State
    {
        /// <summary>No run is under way, or the run is closing its tasks.</summary>
        Stopped,

        /// <summary>
        /// The thread waits for an assignment: it has just started, has lost its partitions, or expects those of
        /// another thread.
        /// </summary>
        Joining,

        /// <summary>The thread has an assignment. Its tasks may still be restoring.</summary>
        Running,
    }

    /// <inheritdoc cref="TaskManager.Published"/>
    public IReadOnlyList<RunningTask> Tasks => _tasks?.Published ?? [];

    /// <summary>Whether the thread has received an assignment from the group.</summary>
    public bool HasJoined => _state == State.Running;

    /// <summary>The thread's member id; null or empty while it is not a member.</summary>
    public string? MemberId => _consumer?.GroupMetadata?.MemberId;

    /// <summary>
    /// The records that its tasks have processed, counting those that are processed again after a failure.
    /// </summary>
    public Throughput Processed { get; } = new(setup.Options.Time);

    /// <summary>The records that its tasks have written, without those for changelogs.</summary>
    public Throughput Produced { get; } = new(setup.Options.Time);

    /// <summary>The commits that were due by the commit interval.</summary>
    public Throughput Committed { get; } = new(setup.Options.Time);

    /// <summary>Works until it is cancelled.</summary>
    /// <exception cref="Exception">The thread has failed. The failed work was not committed.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var ending = new CancellationTokenSource();
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        _timeouts.BeginRun();
        await using var producer = setup.Client.CreateProducer(
            setup.GetProducerOptions(number) with { TransactionTimeout = _timeouts.Current });
        var clients = CreateClients(producer);
        var stateCheck = new StateCheck(setup, topics);
        var tasks = new TaskManager(
            setup, clients, factory, standbys, restorer, stateCheck, () => _wakeSignal.TrySetResult(), ending.Token);
        var executor = new TaskExecutor(setup, clients, tasks, Processed, Committed, changed);
        _consumer = clients.Consumer;
        _tasks = tasks;
        _pendingRead = null;
        _state = State.Joining;
        try
        {
            await _member.RemoveAsync(stopping);
            await clients.Commits.BeginAsync(stopping);
            await stateCheck.EnsureCheckedAsync(stopping);
            SubscribeToSources(CreateRebalanceCallbacks(tasks, ending.Token));
            await RunProcessingLoopAsync(tasks, executor, reading.Token, stopping);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Closing the consumer revokes the partitions, which commits.
        }
        catch
        {
            tasks.MarkWorkFailed();
            throw;
        }
        finally
        {
            _state = State.Stopped;
            changed();
            await reading.CancelAsync();
            if (_pendingRead is Task pendingRead)
            {
                await pendingRead.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            try
            {
                await clients.Consumer.DisposeAsync();
            }
            finally
            {
                await _member.LeaveAsync();
                // Close the tasks that are left even if a store or processor failed to close, because the next run
                // opens the same stores.
                await ending.CancelAsync();
                await ChangeTasksAsync(tasks.DropAllAsync, CancellationToken.None);
            }
        }
    }

    /// <summary>Rejoins the group, to report the current state of this instance's standby copies.</summary>
    public void Rejoin() => _consumer?.Rejoin();

    /// <summary>
    /// Call it when another thread has left. This thread counts as not joined until the group has shared out that
    /// thread's tasks.
    /// </summary>
    public void ExpectTasks()
    {
        if (TryTransition(State.Running, State.Joining))
        {
            Rejoin();
        }
    }

    /// <summary>
    /// Call it after the last run of a thread that does not come back, so that a static member does not reserve its
    /// tasks.
    /// </summary>
    public Task RetireAsync() => _member.LeaveAsync(isForGood: true);

    /// <summary>Completes when the thread has finished the record that it is processing.</summary>
    /// <param name="look">An optional action that runs while the thread is held between two records.</param>
    public async Task WhenBetweenRecordsAsync(Action? look, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            look?.Invoke();
        }
        finally
        {
            _mutex.Release();
        }
    }

    private bool TryTransition(State from, State to) => Interlocked.CompareExchange(ref _state, to, from) == from;

    private ThreadClients CreateClients(Producer producer)
    {
        var output =
            new ProducerOutput(setup.Client, producer, setup.Options.ExactlyOnce, Produced, setup.Options.Traffic);
        var consumerOptions = setup.SourceConsumerOptions with
        {
            AutoCommitInterval = TimeSpan.Zero,
            Assignors = [new TaskAssignor(setup, topics, CreateSubscriptionInfo)],
            OffsetReset = setup.Options.OffsetReset,
            InstanceId = _member.GroupInstanceId,
        };
        var consumer = setup.Client.CreateConsumer(setup.ApplicationId, consumerOptions, _bytes, _bytes);
        var membership = new MembershipCheck(setup, () => MemberId);
        Commits commits;
        if (setup.Options.ExactlyOnce)
        {
            commits = new TransactionalCommits(setup, consumer, producer, output, _processed, membership, _timeouts);
        }
        else
        {
            commits = new PlainCommits(setup, consumer, producer, output, _processed, membership);
        }

        return new ThreadClients(consumer, producer, output, commits, membership);
    }

    /// <summary>
    /// Reports the state on the local disk as copies, so that the assignor prefers this instance for those tasks. If
    /// standby replicas are enabled, only real standby copies are reported, because the standby plan depends on them.
    /// </summary>
    private SubscriptionInfo CreateSubscriptionInfo()
    {
        var info = standbys.Describe();
        return setup.Options.StandbyReplicas > 0 ? info : info with { Copies = restorer.Local.FindSavedTasks() };
    }

    private RebalanceCallbacks CreateRebalanceCallbacks(TaskManager tasks, CancellationToken ending) => new()
    {
        Assigned = partitions => ChangeTasksAsync(() => tasks.AssignAsync(partitions), ending),
        Revoked = partitions =>
            ChangeTasksAsync(() => tasks.RevokeAsync(partitions, areLost: false), CancellationToken.None),
        Lost = partitions =>
        {
            TryTransition(State.Running, State.Joining);
            return ChangeTasksAsync(() => tasks.RevokeAsync(partitions, areLost: true), CancellationToken.None);
        },
        Shared = () =>
        {
            TryTransition(State.Joining, State.Running);
            standbys.RequestReplan();
            changed();
            return Task.CompletedTask;
        },
    };

    private async Task ChangeTasksAsync(Func<Task> change, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            await change();
        }
        finally
        {
            _mutex.Release();
            changed();
        }
    }

    private void SubscribeToSources(RebalanceCallbacks callbacks)
    {
        var sources = setup.Subtopologies.SelectMany(subtopology => subtopology.Sources).ToList();
        var names = sources.SelectMany(source => source.Topics).Select(setup.Names.ResolveTopic).Distinct().ToList();
        if (sources.Exists(source => source.Pattern is not null))
        {
            var namePatterns = names.Select(name => $"^{Regex.Escape(name)}$");
            var sourcePatterns = sources.Select(source => source.Pattern)
                .OfType<Regex>()
                .Select(setup.Names.ToEmbeddedPattern);
            var alternatives = namePatterns.Concat(sourcePatterns).Select(pattern => $"(?:{pattern})");
            _consumer!.Subscribe(new Regex(string.Join('|', alternatives)), callbacks);
        }
        else
        {
            _consumer!.Subscribe(names, callbacks);
        }
    }

    private async Task RunProcessingLoopAsync(
        TaskManager tasks, TaskExecutor executor, CancellationToken reading, CancellationToken stopping)
    {
        var hasMoreWork = false;
        while (true)
        {
            stopping.ThrowIfCancellationRequested();
            if (_pendingRead is null)
            {
                _bytes.Reuse();
                _pendingRead = setup.TopicsReadPastMarkers is null
                    ? _consumer!.NextBatchAsync(reading).AsTask()
                    : _consumer!.PollAsync(reading).AsTask();
            }

            var read = _pendingRead;
            if (!read.IsCompleted && !hasMoreWork)
            {
                await Task.WhenAny(read, _wakeSignal.Task, Task.Delay(MaxIdle, setup.Options.Time, stopping));
            }

            if (_wakeSignal.Task.IsCompleted)
            {
                _wakeSignal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            await _mutex.WaitAsync(stopping);
            try
            {
                tasks.RevocationFailure?.Throw();
                if (read.IsCompleted)
                {
                    _pendingRead = null;
                    executor.Enqueue(await read);
                }

                hasMoreWork = await executor.ProcessAsync(_pendingRead);
                executor.PrepareRead();
                await executor.CommitIfDueAsync();
            }
            catch (Exception e) when (e is not OperationCanceledException || !stopping.IsCancellationRequested)
            {
                // Do this under the mutex, because a rebalance callback that waits for it would commit the failed work.
                tasks.MarkWorkFailed();
                await executor.HandleFailureAsync(e);
                throw;
            }
            finally
            {
                _mutex.Release();
            }
        }
    }
}
