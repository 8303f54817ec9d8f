using Milena.Platform;

namespace Milena.Storage;

/// <summary>Provides the threads for a broker's blocking work, so that a simulation can run it on one thread.</summary>
public interface IThreadFactory
{
    /// <summary>Creates a pool that starts its threads when it needs them.</summary>
    IDiskThreads CreatePool(string name, int maxThreads);

    /// <summary>Starts a thread at once, for work that must go on when no further thread can be started.</summary>
    IWorkThread StartWorkThread(string name);

    /// <summary>Runs one long action outside of the thread pool.</summary>
    Task RunOnOwnThread(Action action);
}

/// <summary>Runs blocking actions, several at a time.</summary>
public interface IDiskThreads
{
    /// <returns>
    /// A task that completes when <paramref name="action"/> has run. After <see cref="Stop"/>, the action is not run
    /// and the task never completes. Continuations run on the thread pool.
    /// </returns>
    Task RunAsync(Action action);

    /// <summary>
    /// Waits until the queued actions have run. No later one runs, so that the caller may close the files that they
    /// use.
    /// </summary>
    void Stop();
}

/// <summary>Runs blocking actions in their order. Disposing it waits until the queued ones have run.</summary>
public interface IWorkThread : IDisposable
{
    /// <param name="action">Must not throw.</param>
    /// <returns>False if the thread is stopping: the action is not run.</returns>
    bool Enqueue(Action action);

    /// <summary>Rejects further actions, and completes when the queued ones have run.</summary>
    Task StopAsync();
}

/// <summary>The operating system's threads.</summary>
public sealed class SystemThreads : IThreadFactory
{
    private SystemThreads()
    {
    }

    public static SystemThreads Instance { get; } = new();

    public IDiskThreads CreatePool(string name, int maxThreads) => new DiskThreads(name, maxThreads);

    public IWorkThread StartWorkThread(string name) => new WorkThread(name);

    public Task RunOnOwnThread(Action action) => OwnThreads.Run(action);
}
