namespace Milena.Platform;

/// <summary>
/// Runs a background loop so that no exception ends it unnoticed: the loop restarts after a pause, or its owner is
/// notified.
/// </summary>
/// <remarks>
/// <code>
/// _running = SupervisedLoop.Restarts((error, pause) => Failed(_logger, error, pause)).Start(RunAsync, _stopping.Token);
/// _running = SupervisedLoop.Ends(context.Fail).StartThread("milena.disk", Run, _stopping.Token);
/// </code>
/// The body contains the whole loop, not a single iteration. It is invoked at least once, and supervision ends when it
/// returns. After an exception it is invoked again, so unfinished work that is held only in local variables is lost.
/// Once stopping is requested, the body is not restarted, and <see cref="OperationCanceledException"/> and
/// <see cref="ObjectDisposedException"/> are ignored. The returned task faults only if the owner's callback throws.
/// </remarks>
internal sealed record SupervisedLoop
{
    /// <summary>The options with which a task on any scheduler behaves like one from <c>Task.Run</c>.</summary>
    public const TaskCreationOptions TaskRunOptions = TaskCreationOptions.DenyChildAttach
        | TaskCreationOptions.HideScheduler;

    private SupervisedLoop()
    {
    }

    private Action<Exception, TimeSpan>? Log { get; init; }

    private Func<Exception, bool> IsFatal { get; init; } = _ => false;

    private Action<Exception>? NotifyOwner { get; init; }

    private Backoff Backoff { get; init; } = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(10));

    private TimeProvider Time { get; init; } = TimeProvider.System;

    private TaskScheduler Scheduler { get; init; } = TaskScheduler.Default;

    /// <summary>A loop that starts again after every failure, with pauses from 100 ms to 10 s.</summary>
    /// <param name="log">Gets each failure, and the pause that follows it.</param>
    public static SupervisedLoop Restarts(Action<Exception, TimeSpan> log) => new() { Log = log };

    /// <summary>A loop that ends at its first failure, because its work cannot be repeated or skipped.</summary>
    /// <param name="tellOwner">Gets the failure. It logs it or fails whatever waits for the loop.</param>
    public static SupervisedLoop Ends(Action<Exception> tellOwner) =>
        new() { IsFatal = _ => true, NotifyOwner = tellOwner };

    /// <summary>Makes some failures end the loop. They are passed to the owner and are not logged.</summary>
    public SupervisedLoop Unless(Func<Exception, bool> isFinal, Action<Exception> tellOwner) =>
        this with { IsFatal = isFinal, NotifyOwner = tellOwner };

    /// <summary>
    /// Sets an exponential backoff from <paramref name="first"/> up to <paramref name="longest"/>. The backoff resets
    /// after a run that lasts more than twice <paramref name="longest"/>.
    /// </summary>
    public SupervisedLoop WithBackoff(TimeSpan first, TimeSpan longest, TimeProvider? time = null) =>
        this with { Backoff = new Backoff(first, longest), Time = time ?? TimeProvider.System };

    /// <summary>Starts each run of an asynchronous body on this scheduler instead of the thread pool.</summary>
    public SupervisedLoop On(TaskScheduler scheduler) => this with { Scheduler = scheduler };

    /// <summary>Runs the loop on the thread pool.</summary>
    /// <returns>Completes when the loop has ended.</returns>
    public Task Start(Func<Task> body, CancellationToken stopping) =>
        Task.Run(() => RunAsync(body, stopping), CancellationToken.None);

    /// <summary>As <see cref="Start"/>, but the body runs on the caller's thread until it first waits.</summary>
    public async Task RunAsync(Func<Task> body, CancellationToken stopping)
    {
        var failures = 0L;
        do
        {
            var startedAt = Time.GetTimestamp();
            try
            {
                await StartOnScheduler(body).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                if (!TryPrepareRestart(e, startedAt, ref failures, stopping))
                {
                    return;
                }
            }

            await Task.Delay(Backoff.GetDelay(failures), Time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!stopping.IsCancellationRequested);
    }

    /// <summary>Runs a blocking loop on a dedicated background thread.</summary>
    /// <returns>Completes when the loop has ended.</returns>
    public Task StartThread(
        string name, Action body, CancellationToken stopping, ThreadPriority priority = ThreadPriority.Normal)
    {
        var loop = new Task(() => Run(body, stopping), TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            new Thread(() => loop.RunSynchronously(TaskScheduler.Default))
            {
                IsBackground = true,
                Name = name,
                Priority = priority,
            }.Start();
            return loop;
        }
        catch (OutOfMemoryException noThread) when (!IsFatal(noThread))
        {
            // .NET reports a failure to start a thread as out of memory.
            Log!(noThread, Backoff.Max);
            return StartLaterAsync();
        }

        async Task StartLaterAsync()
        {
            await Task.Delay(Backoff.Max, Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stopping.IsCancellationRequested)
            {
                await StartThread(name, body, stopping, priority).ConfigureAwait(false);
            }
        }
    }

    private Task StartOnScheduler(Func<Task> body)
    {
        if (Scheduler == TaskScheduler.Default)
        {
            return body();
        }

        return Task.Factory.StartNew(body, CancellationToken.None, TaskRunOptions, Scheduler).Unwrap();
    }

    private void Run(Action body, CancellationToken stopping)
    {
        var failures = 0L;
        do
        {
            var startedAt = Time.GetTimestamp();
            try
            {
                body();
                return;
            }
            catch (Exception e)
            {
                if (!TryPrepareRestart(e, startedAt, ref failures, stopping))
                {
                    return;
                }
            }

            Task.Delay(Backoff.GetDelay(failures), Time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing)
                .GetAwaiter()
                .GetResult();
        }
        while (!stopping.IsCancellationRequested);
    }

    /// <param name="failures">Counts the failures since the backoff was last reset.</param>
    private bool TryPrepareRestart(Exception error, long startedAt, ref long failures, CancellationToken stopping)
    {
        if (stopping.IsCancellationRequested && error is OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }

        if (IsFatal(error))
        {
            NotifyOwner!(error);
            return false;
        }

        var resetsBackoff = Time.GetElapsedTime(startedAt) > 2 * Backoff.Max;
        failures = resetsBackoff ? 1 : failures + 1;
        try
        {
            Log!(error, Backoff.GetDelay(failures));
        }
        catch (Exception)
        {
            // A full disk or a lack of memory can fail both the loop and its logging. The error cannot be reported, and
            // the loop must survive.
        }

        return true;
    }
}
