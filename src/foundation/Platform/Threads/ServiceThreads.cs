namespace Milena.Platform;

/// <summary>
/// Runs the work of services (SQL, Connect and others) on separate threads, to keep .NET's thread pool free for the
/// broker and Akka.
/// </summary>
/// <remarks>
/// Work that starts on a service thread returns to one after each plain <c>await</c>, and may block. <c>Task.Run</c>
/// and <c>ConfigureAwait(false)</c> switch to .NET's thread pool. Libraries that also run in applications therefore use
/// <see cref="Inherited"/> and <c>ConfigureAwait(ServiceThreads.IsCurrent)</c>.
/// </remarks>
internal static class ServiceThreads
{
    /// <summary>
    /// Awaits a task without throwing. <see cref="ConfigureAwaitOptions.SuppressThrowing"/> alone continues on the
    /// thread pool.
    /// </summary>
    public const ConfigureAwaitOptions SuppressThrowing = ConfigureAwaitOptions.SuppressThrowing
        | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private static ServiceThreadPool? _pool;
    private static object? _poolLock;

    public static TaskScheduler Scheduler { get; } = new PoolScheduler();

    public static bool IsCurrent => SynchronizationContext.Current is ServiceThreadPool;

    /// <summary>The service threads if the caller runs on one, or else the thread pool.</summary>
    public static TaskScheduler Inherited => IsCurrent ? Scheduler : TaskScheduler.Default;

    /// <summary>
    /// Created on first use. <see cref="Lazy{T}"/> is avoided because it would cache a failure to start a thread.
    /// </summary>
    private static ServiceThreadPool Pool =>
        LazyInitializer.EnsureInitialized(ref _pool, ref _poolLock, static () => new ServiceThreadPool());

    /// <summary>As <c>Task.Run</c>, on a service thread.</summary>
    public static Task Run(Func<Task> work, CancellationToken cancellation = default) =>
        Scheduler.Run(work, cancellation);

    /// <inheritdoc cref="Run(Func{Task}, CancellationToken)"/>
    public static Task<T> Run<T>(Func<Task<T>> work, CancellationToken cancellation = default) =>
        Scheduler.Run(work, cancellation);

    /// <inheritdoc cref="Run(Func{Task}, CancellationToken)"/>
    public static Task<T> Run<T>(Func<T> work, CancellationToken cancellation = default) =>
        Start(Scheduler, work, cancellation);

    /// <inheritdoc cref="Run(Func{Task}, CancellationToken)"/>
    public static Task Run(Action work, CancellationToken cancellation = default) =>
        Task.Factory.StartNew(work, cancellation, SupervisedLoop.TaskRunOptions, Scheduler);

    /// <summary>As <c>Task.Run</c>, on this scheduler.</summary>
    public static Task Run(this TaskScheduler scheduler, Func<Task> work, CancellationToken cancellation = default) =>
        Start(scheduler, work, cancellation).Unwrap();

    /// <inheritdoc cref="Run(TaskScheduler, Func{Task}, CancellationToken)"/>
    public static Task<T> Run<T>(
        this TaskScheduler scheduler, Func<Task<T>> work, CancellationToken cancellation = default) =>
        Start(scheduler, work, cancellation).Unwrap();

    private static Task<T> Start<T>(TaskScheduler scheduler, Func<T> work, CancellationToken cancellation) =>
        Task.Factory.StartNew(work, cancellation, SupervisedLoop.TaskRunOptions, scheduler);

    private sealed class PoolScheduler : TaskScheduler
    {
        protected override void QueueTask(Task task) => Pool.Post(queued => TryExecuteTask((Task)queued!), task);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task>? GetScheduledTasks() => null;
    }
}
