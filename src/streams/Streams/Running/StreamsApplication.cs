using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>A running topology. Instances with the same application id share its tasks, wherever they run.</summary>
public sealed partial class StreamsApplication : IAsyncDisposable
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    private readonly ApplicationSetup _setup;
    private readonly CancellationTokenSource _stopping = new();
    private readonly InternalTopics _topics;
    private readonly StateRestorer _restorer;
    private readonly GlobalTables _globalTables;
    private readonly TaskScheduler _scheduler = ServiceThreads.Inherited;
    private readonly Lock _lock = new();

    /// <summary>
    /// Signals changes of the state and of the thread count. It is separate from the general change signal, so that
    /// processing records does not wake its waiters.
    /// </summary>
    private readonly ChangeSignal _stateChanged = new();
    private readonly Task _running;
    private volatile IReadOnlyList<StreamThread> _threads = [];
    private volatile int _wantedThreads;
    private volatile Exception? _lastRetriedError;
    private int _failedThreads;
    private StandbyTasks? _standbys;
    private Exception? _failure;
    private bool _hasEnded;

    /// <param name="begins">The application does nothing until this task completes; null to begin at once.</param>
    internal StreamsApplication(
        Topology topology, MilenaClient client, string applicationId, StreamsOptions options, Task? begins = null)
    {
        options.Validate();
        _wantedThreads = options.Threads;
        _setup = new ApplicationSetup(topology, applicationId, client, options);
        _topics = new InternalTopics(_setup);
        _restorer = new StateRestorer(_setup);
        _globalTables = new GlobalTables(_setup);
        _ = _stopping.Token.Register(NotifyStateChanged);
        _running = _scheduler.Run(() => RunAsync(begins ?? Task.CompletedTask));
    }

    internal ApplicationSetup Setup => _setup;

    /// <summary>
    /// When cancelled, <see cref="DisposeAsync"/> stops waiting for the application to end. This applies to every call,
    /// because a host's service provider disposes the application again after the host has stopped.
    /// </summary>
    internal CancellationToken ShutdownDeadline { get; init; }

    /// <summary>Empty until the application has its topics and global tables.</summary>
    internal IReadOnlyList<StreamThread> Threads => _threads;

    /// <summary>
    /// The last error after which a loop has tried again, since the application was last
    /// <see cref="StreamsState.Running"/>.
    /// </summary>
    internal Exception? LastRetriedError => _lastRetriedError;

    /// <summary>How often a thread has ended with an error.</summary>
    internal int FailedThreads => Volatile.Read(ref _failedThreads);

    /// <summary>The name of the consumer group, and the prefix of the internal topics.</summary>
    public string ApplicationId => _setup.ApplicationId;

    /// <summary>
    /// The number of threads that this instance has now. Zero until it has found its topics and loaded its global
    /// tables.
    /// </summary>
    public int ThreadCount => _threads.Count;

    /// <summary>
    /// True between <see cref="PauseAsync"/> and <see cref="Resume"/>. A pause does not change <see cref="State"/>.
    /// </summary>
    public bool IsPaused => _setup.IsPaused;

    /// <summary>The error that ended the application; null if there is none.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>
    /// Completes when the application has ended. Throws <see cref="Failure"/> if an error ended it.
    /// </summary>
    public Task Completion => _running;

    /// <summary>The number of dropped records by reason, such as a closed window or a missing key.</summary>
    public IReadOnlyDictionary<string, long> Dropped => _setup.Dropped.Counts;

    /// <summary>
    /// The problems that need an operator although this instance runs, such as joined topics that are partitioned in
    /// different ways, or internal topics that it may not trim. Each text says what to do.
    /// </summary>
    public IReadOnlyList<string> Warnings => _setup.Warnings.Texts;

    /// <summary>
    /// The restores in progress; empty while the application is not <see cref="StreamsState.Restoring"/>.
    /// </summary>
    public IReadOnlyCollection<RestoreProgress> Restoring => _restorer.ActiveRestores;

    /// <summary>
    /// The progress of this instance's standby copies of other instances' tasks. See
    /// <see cref="StreamsOptions.StandbyReplicas"/>.
    /// </summary>
    public IReadOnlyCollection<RestoreProgress> Copies => _standbys?.Progress ?? [];

    /// <summary>The current state of this instance.</summary>
    public StreamsState State
    {
        get
        {
            lock (_lock)
            {
                if (_hasEnded)
                {
                    return Failure is null ? StreamsState.Stopped : StreamsState.Failed;
                }

                if (_stopping.IsCancellationRequested)
                {
                    return StreamsState.Stopping;
                }

                if (_threads.Count == 0 || !_threads.All(thread => thread.HasJoined))
                {
                    return StreamsState.Starting;
                }

                var areAllTasksOpen = _threads.All(thread => thread.Tasks.All(task => task.HasStartedProcessing));
                return areAllTasksOpen ? StreamsState.Running : StreamsState.Restoring;
            }
        }
    }

    /// <summary>Waits until the application processes records.</summary>
    /// <exception cref="StreamsException">The application ended before it was running.</exception>
    public Task WhenRunningAsync(CancellationToken cancellation = default) =>
        WaitUntilAsync(() => State == StreamsState.Running, cancellation);

    /// <summary>
    /// Adds or removes threads of this instance. A removed thread commits, and the group gives its tasks to other
    /// threads.
    /// </summary>
    /// <remarks>
    /// While a task moves to another thread, it does not count as a task of this instance. During that time, the tables
    /// of <see cref="StoreQueries"/> lack the task's keys, and <see cref="StoreLookups"/> returns
    /// <see cref="StoreResultKind.NotReady"/> for them.
    /// </remarks>
    /// <param name="count">The number of threads from now on. It replaces <see cref="StreamsOptions.Threads"/>.</param>
    /// <param name="cancellation">Cancels only the wait.</param>
    /// <returns>Completes when the threads have started or ended. The rebalance may still be under way.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The count is below 1.</exception>
    /// <exception cref="StreamsException">The application has ended.</exception>
    public Task SetThreadCountAsync(int count, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        _wantedThreads = count;
        NotifyStateChanged();
        return WaitUntilAsync(() => _threads.Count == _wantedThreads, cancellation);
    }

    /// <summary>
    /// Stops processing records and running scheduled actions in this instance, until <see cref="Resume"/>.
    /// </summary>
    /// <remarks>
    /// The instance keeps its tasks, commits what it has processed, restores state, updates global tables and serves
    /// queries. Running service calls still finish. A step of the topology must not wait for the returned task: that
    /// would deadlock, because the task waits for the step.
    /// </remarks>
    /// <param name="cancellation">Cancels only the wait.</param>
    /// <returns>Completes when each thread has finished its current record.</returns>
    public Task PauseAsync(CancellationToken cancellation = default)
    {
        _setup.IsPaused = true;
        return Task.WhenAll(_threads.Select(thread => thread.WhenBetweenRecordsAsync(look: null, cancellation)));
    }

    /// <summary>
    /// Continues with the next record after <see cref="PauseAsync"/>. Does nothing if the application is not paused.
    /// </summary>
    public void Resume() => _setup.IsPaused = false;

    /// <summary>Commits the application's progress, and stops it.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running.WaitAsync(ShutdownDeadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_running.IsCompleted)
        {
            _restorer.Dispose();
            _topics.Dispose();
        }
    }

    /// <summary>
    /// Completes when the state, the tasks or the standby copies have changed, a thread has processed records or
    /// committed, a global table has been updated, or a loop has failed.
    /// </summary>
    internal Task NextChange() => _setup.Changed.Next();

    internal bool IsMember(string id) => _threads.Any(thread => thread.MemberId == id);

    /// <exception cref="StreamsException">There is no such store.</exception>
    internal void CheckStoreExists(string name)
    {
        if (!_setup.Topology.Stores.ContainsKey(name))
        {
            throw new StreamsException(
                $"The application {ApplicationId} has no state store '{name}'. Give a table a name to query it.");
        }
    }

    /// <exception cref="StateNotReadyException">
    /// The application has ended, or does not know yet which part of the store it has.
    /// </exception>
    internal void CheckStarted(string name)
    {
        var state = State;
        if (state is StreamsState.Stopping or StreamsState.Stopped or StreamsState.Failed)
        {
            var reason = Failure is null ? "" : $" ({Failure.Message})";
            throw new StateNotReadyException(
                $"The application {ApplicationId} has ended{reason}, and its state store '{name}' with it.",
                state,
                Failure);
        }

        if (state != StreamsState.Starting)
        {
            return;
        }

        // Global stores are loaded completely before the threads start.
        var isLoadedGlobalStore = _threads.Count > 0 && _setup.Topology.Stores[name].IsGlobal;
        if (!isLoadedGlobalStore)
        {
            throw new StateNotReadyException(
                $"The application {ApplicationId} does not know yet which part of the state store '{name}' it has: "
                    + "it waits for its topics or its group.", state);
        }
    }

    /// <summary>
    /// Checks that <see cref="GetLocalStores"/> is complete, so that a key that it lacks is really absent.
    /// </summary>
    /// <param name="withCopies">Whether standby copies were searched too.</param>
    /// <exception cref="StateNotReadyException">The stores may be incomplete.</exception>
    internal void CheckStoreComplete(string name, bool withCopies)
    {
        CheckStarted(name);
        if (_setup.Topology.Stores[name].IsGlobal)
        {
            return;
        }

        var restoring = _threads.SelectMany(thread => thread.Tasks)
            .Where(task => !task.IsRestored && task.Task.Stores.ContainsKey(name))
            .Select(task => task.Task.Id.Partition)
            .Order()
            .ToList();
        if (restoring.Count > 0)
        {
            throw new StateNotReadyException(
                $"The application {ApplicationId} still fetches the partitions {string.Join(", ", restoring)} of the state store '{name}'.",
                StreamsState.Restoring);
        }

        if (!withCopies)
        {
            return;
        }

        var copying = GetStandbysWithStore(name)
            .Where(copy => !_standbys!.IsReady(copy.Id))
            .Select(copy => copy.Id.Partition)
            .Order()
            .ToList();
        if (copying.Count > 0)
        {
            throw new StateNotReadyException(
                $"The application {ApplicationId} still copies the partitions {string.Join(", ", copying)} of the state store '{name}'.",
                StreamsState.Restoring);
        }
    }

    /// <summary>The stores of a name that tasks of this instance have now.</summary>
    /// <param name="withCopies">Whether to include standby copies.</param>
    internal IEnumerable<IStateStore> GetLocalStores(string name, bool withCopies)
    {
        if (_globalTables.Stores.TryGetValue(name, out var globalStore))
        {
            return [globalStore];
        }

        var tasks = GetTasksWithStore(name);
        if (withCopies)
        {
            tasks = tasks.Concat(GetStandbysWithStore(name));
        }

        return tasks.Select(task => task.Stores[name]);
    }

    /// <summary>
    /// Whether this instance has a standby copy of a task that is within the acceptable lag.
    /// </summary>
    internal bool HasCaughtUpCopy(TaskId task) => _standbys?.IsReady(task) == true;

    /// <summary>The restored tasks of this instance that have a store.</summary>
    internal IEnumerable<StreamTask> GetTasksWithStore(string store) =>
        _threads.SelectMany(thread => thread.Tasks).Where(task => task.IsRestored).Select(task => task.Task)
            .Where(task => task.Stores.ContainsKey(store));

    /// <summary>Copies of tasks that this instance does not run itself.</summary>
    internal IEnumerable<StreamTask> GetStandbysWithStore(string name)
    {
        var planned = _standbys?.Planned ?? [];
        return planned.Where(copy => copy.Stores.ContainsKey(name) && !IsActiveTask(copy.Id));
    }

    private bool IsActiveTask(TaskId id) => _threads.Any(thread => thread.Tasks.Any(task => task.Task.Id == id));

    /// <exception cref="StreamsException">The application has ended before.</exception>
    private async Task WaitUntilAsync(Func<bool> isReached, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = _stateChanged.Next();
            if (State is StreamsState.Failed or StreamsState.Stopped or StreamsState.Stopping)
            {
                // Failure is published only when all loops have ended.
                var failure = Volatile.Read(ref _failure);
                var ending = failure is null ? "." : $": {failure.Message}";
                throw new StreamsException($"The application {ApplicationId} has ended{ending}", failure);
            }

            if (isReached())
            {
                return;
            }

            await changed.WaitAsync(cancellation);
        }
    }

    private async Task RunAsync(Task begins)
    {
        StreamsMetrics.Add(this);
        await SupervisedLoop.Ends(StopWithFailure).RunAsync(() => RunLoopsAsync(begins), _stopping.Token);
        StreamsMetrics.Remove(this);
        lock (_lock)
        {
            Failure = _failure;
            _hasEnded = true;
        }

        NotifyStateChanged();
        if (Failure is not null)
        {
            ExceptionDispatchInfo.Throw(Failure);
        }
    }

    /// <summary>
    /// Runs all loops. They end when the application is stopped, and the first permanent failure stops it.
    /// </summary>
    private async Task RunLoopsAsync(Task begins)
    {
        var stopping = _stopping.Token;
        await begins.WaitAsync(stopping);
        await RunWithRetriesAsync(() => _topics.PrepareAsync(stopping), IsUnreachable, NotReady);
        stopping.ThrowIfCancellationRequested();
        var globalTablesLoaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var globalTablesLoop =
            RunWithRetriesAsync(() => _globalTables.RunAsync(globalTablesLoaded, stopping), IsUnreachable, NotLoaded);
        await Task.WhenAny(globalTablesLoaded.Task, globalTablesLoop);
        if (!globalTablesLoaded.Task.IsCompleted)
        {
            return;
        }

        var factory = new TaskFactory(_setup, _globalTables.Stores);
        void TriggerRebalance() => _threads.FirstOrDefault(thread => thread.HasJoined)?.Rejoin();
        using var standbys = new StandbyTasks(_setup, factory, TriggerRebalance);
        _standbys = standbys;

        IEnumerable<Watermark> GetWatermarks() =>
            _threads.SelectMany(thread => thread.Tasks).SelectMany(task => task.Task.Context.Watermarks.All);
        var writerMonitor =
            new WriterMonitor(_setup, () => GetWatermarks().Where(watermark => watermark.Topic.Sink is not null));
        var upstreamMonitor =
            new UpstreamMonitor(_setup, () => GetWatermarks().Where(watermark => watermark.Topic.Sink is null));
        var idleMonitor = new IdlePartitionMonitor(
            _setup, () => _threads.SelectMany(thread => thread.Tasks).Select(task => task.Task.Context));
        await Task.WhenAll(
        [
            RunThreadsAsync(
                number => new StreamThread(number, _setup, _topics, factory, standbys, _restorer, NotifyStateChanged)),
            RunWithRetriesAsync(() => standbys.RunAsync(stopping), IsUnreachable, NotCopying),
            RunWithRetriesAsync(() => writerMonitor.RunAsync(stopping), canRetry: _ => true, NotWatching),
            RunWithRetriesAsync(() => upstreamMonitor.RunAsync(stopping), canRetry: _ => true, NotWatching),
            RunWithRetriesAsync(() => idleMonitor.RunAsync(stopping), canRetry: _ => true, NotWatching),
            RunWithRetriesAsync(
                () => _restorer.Local.CleanUpAsync(() => State == StreamsState.Running, stopping),
                canRetry: _ => true,
                NotCleaned),
            globalTablesLoop,
        ]);
    }

    /// <summary>
    /// Keeps as many threads running as are wanted. The newest is removed first, so a thread's number is its index.
    /// </summary>
    private async Task RunThreadsAsync(Func<int, StreamThread> create)
    {
        var runs = new Stack<(Task Ended, CancellationTokenSource Removing)>();
        try
        {
            while (!_stopping.IsCancellationRequested)
            {
                var changed = _stateChanged.Next();
                var wanted = _wantedThreads;
                if (runs.Count < wanted)
                {
                    // Publish all new threads before any of them runs. Otherwise a query could see only some threads,
                    // and mistake their stores for the complete state.
                    _threads = [.. _threads, .. Enumerable.Range(runs.Count, wanted - runs.Count).Select(create)];
                    while (runs.Count < wanted)
                    {
                        var removing = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
                        runs.Push((SuperviseThreadAsync(_threads[runs.Count], removing.Token), removing));
                    }

                    NotifyStateChanged();
                }
                else if (runs.Count > wanted)
                {
                    await StopThreadAsync(runs.Pop());
                    await _threads[^1].RetireAsync();
                    foreach (var thread in _threads)
                    {
                        thread.ExpectTasks();
                    }

                    _threads = [.. _threads.SkipLast(1)];
                    NotifyStateChanged();
                }
                else
                {
                    await changed.WaitAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        catch (Exception e)
        {
            StopWithFailure(e);
        }

        await Task.WhenAll(runs.Select(StopThreadAsync));

        static async Task StopThreadAsync((Task Ended, CancellationTokenSource Removing) run)
        {
            using var removing = run.Removing;
            await removing.CancelAsync();
            await run.Ended;
        }
    }

    /// <summary>Ends all loops because one has failed.</summary>
    private void StopWithFailure(Exception error)
    {
        Interlocked.CompareExchange(ref _failure, error, null);
        _ = _stopping.CancelAsync();
        Failed(_setup.Logger, error, ApplicationId);
    }

    private Task SuperviseThreadAsync(StreamThread thread, CancellationToken stopping)
    {
        var isFirstRun = true;
        return RunWithRetriesAsync(RunThreadOnceAsync, ShouldRestartThread, Restarting, stopping);

        async Task RunThreadOnceAsync()
        {
            if (!isFirstRun)
            {
                // Check the topics again, because a change in them may have caused the failure.
                await _topics.PrepareAsync(stopping);
            }

            isFirstRun = false;
            try
            {
                await thread.RunAsync(stopping);
            }
            catch when (!stopping.IsCancellationRequested)
            {
                Interlocked.Increment(ref _failedThreads);
                throw;
            }
        }
    }

    private bool ShouldRestartThread(Exception error)
    {
        if (IsUnreachable(error) || error is TasksTakenException or MissedTombstonesException)
        {
            return true;
        }

        if (_setup.Options.ExactlyOnce && TransactionalCommits.IsTransient(error))
        {
            return true;
        }

        return _setup.Options.OnFailure(error) == FailureResponse.Restart;
    }

    /// <summary>Whether the cluster may respond later.</summary>
    private static bool IsUnreachable(Exception error) => error is ClientException { IsRetriable: true };

    /// <param name="ending">Ends the loop; null if it ends with the application.</param>
    private Task RunWithRetriesAsync(
        Func<Task> run,
        Func<Exception, bool> canRetry,
        Action<ILogger, Exception, string, TimeSpan> logRetry,
        CancellationToken? ending = null)
    {
        var stopping = ending ?? _stopping.Token;
        var loop = SupervisedLoop.Restarts(ReportRetry).Unless(error => !canRetry(error), StopWithFailure)
            .WithBackoff(MinBackoff, MaxBackoff, _setup.Options.Time).On(_scheduler);
        // The outer loop is needed because the user's failure handler may throw too.
        return SupervisedLoop.Ends(StopWithFailure).Start(() => loop.RunAsync(run, stopping), stopping);

        void ReportRetry(Exception error, TimeSpan pause)
        {
            _lastRetriedError = error;
            _setup.Changed.Notify();
            logRetry(_setup.Logger, error, ApplicationId, pause);
        }
    }

    private void NotifyStateChanged()
    {
        lock (_lock)
        {
            if (State == StreamsState.Running)
            {
                _lastRetriedError = null;
            }
        }

        _stateChanged.Notify();
        _setup.Changed.Notify();
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "The application {Application} has failed and ends")]
    private static partial void Failed(ILogger logger, Exception error, string application);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} cannot begin yet, and tries again in {Pause}")]
    private static partial void NotReady(ILogger logger, Exception error, string application, TimeSpan pause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} cannot read its global tables, and tries again in {Pause}")]
    private static partial void NotLoaded(ILogger logger, Exception error, string application, TimeSpan pause);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "The application {Application} cannot copy the state of other instances' tasks, and goes on with it in {Pause}")]
    private static partial void NotCopying(ILogger logger, Exception error, string application, TimeSpan pause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} cannot tell how far its sources are. Windows may stay open, and it tries again in {Pause}")]
    private static partial void NotWatching(ILogger logger, Exception error, string application, TimeSpan pause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} cannot delete local state that it does not need, and goes on with it in {Pause}")]
    private static partial void NotCleaned(ILogger logger, Exception error, string application, TimeSpan pause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A thread of the application {Application} has failed. It goes on at the last commit in {Pause}")]
    private static partial void Restarting(ILogger logger, Exception error, string application, TimeSpan pause);
}

/// <summary>Starts topologies.</summary>
public static class StreamsStarting
{
    /// <summary>Builds the topology and runs it until the returned application is disposed.</summary>
    /// <param name="client">The client for the cluster. Dispose it after the application.</param>
    /// <param name="applicationId">The name of the consumer group, and the prefix of the internal topics.</param>
    /// <exception cref="ArgumentException">The options are out of range, or contradict each other.</exception>
    public static StreamsApplication Start(
        this StreamsBuilder builder, MilenaClient client, string applicationId, StreamsOptions? options = null) =>
        builder.Build().Start(client, applicationId, options);

    /// <inheritdoc cref="Start(StreamsBuilder, MilenaClient, string, StreamsOptions)"/>
    public static StreamsApplication Start(
        this Topology topology, MilenaClient client, string applicationId, StreamsOptions? options = null) =>
        new(topology, client, applicationId, options ?? new StreamsOptions());
}
