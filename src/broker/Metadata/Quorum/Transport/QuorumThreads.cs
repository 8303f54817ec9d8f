using Milena.Platform;

namespace Milena.Metadata.Quorum;

/// <summary>Threads that carry the quorum's requests, and block while they wait. An idle one is used again.</summary>
/// <remarks>
/// On a busy node, work can wait in .NET's thread pool for longer than the quorum's timeouts, while the system runs a
/// thread that mostly sleeps at once. Work that gets no such thread runs on the pool, and does not block there.
/// </remarks>
internal static class QuorumThreads
{
    /// <summary>Each accepted connection holds one, and so does each request that is being sent.</summary>
    private const int MaxThreads = 256;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);
    private static readonly Lock Gate = new();

    /// <summary>The last one is used first, so that the others end.</summary>
    private static readonly List<IdleThread> IdleThreads = [];

    private static int _threadCount;

    [field: ThreadStatic]
    public static bool IsCurrent { get; private set; }

    /// <param name="work">An async method, which continues on the thread pool once it really has to await.</param>
    public static Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        var started = new TaskCompletionSource<Task<T>>();
        QueueWork(() => started.SetResult(work()));
        return started.Task.Unwrap();
    }

    /// <inheritdoc cref="RunAsync{T}"/>
    public static Task RunAsync(Func<Task> work)
    {
        var started = new TaskCompletionSource<Task>();
        QueueWork(() => started.SetResult(work()));
        return started.Task.Unwrap();
    }

    /// <summary>Waits for a task, and stays on the current thread if it is one of these.</summary>
    public static Task<T> WaitAsync<T>(Task<T> task, CancellationToken cancellation)
    {
        if (IsCurrent && !task.IsCompleted)
        {
            // Task.Wait would first yield the processor many times, and on a busy machine each time for long.
            WaitHandle.WaitAny([((IAsyncResult)task).AsyncWaitHandle, cancellation.WaitHandle]);
        }

        return task.WaitAsync(cancellation);
    }

    private static void QueueWork(Action work)
    {
        lock (Gate)
        {
            if (IdleThreads is [.., var idle])
            {
                IdleThreads.RemoveAt(IdleThreads.Count - 1);
                idle.Work = work;
                idle.HasWork.Set();
                return;
            }
        }

        // A new thread would inherit the low priority of a service thread.
        if (ServiceThreads.IsCurrent || !TryStartThread(work))
        {
            ThreadPool.UnsafeQueueUserWorkItem(static run => run(), work, preferLocal: false);
        }
    }

    private static bool TryStartThread(Action work)
    {
        var count = Interlocked.Increment(ref _threadCount);
        try
        {
            if (count <= MaxThreads)
            {
                new Thread(() => RunUntilIdle(work)) { IsBackground = true, Name = "milena.quorum" }.UnsafeStart();
                return true;
            }
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            // The process has reached its limit of threads.
        }

        Interlocked.Decrement(ref _threadCount);
        return false;
    }

    private static void RunUntilIdle(Action firstWork)
    {
        IsCurrent = true;
        using var hasWork = new ManualResetEventSlim(initialState: false, spinCount: 0);
        var self = new IdleThread(hasWork);
        for (var work = firstWork; work is not null; work = WaitForWork(self))
        {
            work();
        }

        Interlocked.Decrement(ref _threadCount);
    }

    /// <returns>Null if this thread is to end.</returns>
    private static Action? WaitForWork(IdleThread self)
    {
        lock (Gate)
        {
            self.Work = null;
            self.HasWork.Reset();
            IdleThreads.Add(self);
        }

        self.HasWork.Wait(IdleTimeout);
        lock (Gate)
        {
            IdleThreads.Remove(self);
            return self.Work;
        }
    }

    private sealed class IdleThread(ManualResetEventSlim hasWork)
    {
        public ManualResetEventSlim HasWork => hasWork;

        public Action? Work { get; set; }
    }
}
