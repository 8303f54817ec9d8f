namespace Milena.Platform;

/// <summary>
/// Starts dedicated threads in a process that may have reached its thread limit, which .NET reports as out of memory.
/// </summary>
internal static class OwnThreads
{
    /// <summary>
    /// Runs blocking work on a dedicated thread, or on the thread pool if no thread can be started.
    /// </summary>
    public static Task<T> Run<T>(Func<T> work)
    {
        try
        {
            return Task.Factory.StartNew(
                work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            return Task.Run(work);
        }
    }

    /// <inheritdoc cref="Run{T}"/>
    public static Task Run(Action work) => Run(() =>
    {
        work();
        return true;
    });

    /// <summary>
    /// Tests whether <paramref name="count"/> more threads can run at once, by briefly starting them. Call it before
    /// code that cannot handle a failure to start a thread.
    /// </summary>
    public static bool CanStart(int count)
    {
        using var released = new ManualResetEventSlim(initialState: false, spinCount: 0);
        var started = new List<Thread>(count);
        try
        {
            for (var i = 0; i < count; i++)
            {
                var thread = new Thread(released.Wait) { IsBackground = true };
                thread.UnsafeStart();
                started.Add(thread);
            }

            return true;
        }
        catch (Exception error) when (error is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
        finally
        {
            released.Set();
            started.ForEach(thread => thread.Join());
        }
    }
}
