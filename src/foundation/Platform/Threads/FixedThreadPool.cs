namespace Milena.Platform;

/// <summary>
/// Starts all workers of .NET's thread pool in advance. A worker that started later could inherit the low priority of a
/// service thread, or fail to start because the system has run out of threads.
/// </summary>
/// <remarks>
/// Normally, the thread that queues work also starts any additional worker. With all workers started in advance, the
/// pool still decides how many are active, and the others sleep. If all workers stay busy, the pool's maximum is
/// raised, because blocked workers could otherwise deadlock. It is raised only if more threads can be started, because
/// .NET terminates the process when the pool fails to start a worker.
/// </remarks>
internal static class FixedThreadPool
{
    /// <summary>The runtime setting that, if -1, keeps idle workers from exiting.</summary>
    private const string KeepAliveSetting = "System.Threading.ThreadPool.ThreadsToKeepAlive";

    private const int SpareWorkers = 16;

    /// <summary>The approximate number of threads that a node starts outside the pool.</summary>
    private const int OtherThreads = 32;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    public static bool HasStarted { get; private set; }

    /// <summary>
    /// Call it only in a process that belongs to the node. It does nothing on other systems than Linux.
    /// </summary>
    public static void Start()
    {
        if (OperatingSystem.IsLinux() && !HasStarted)
        {
            HasStarted = TryStart();
        }
    }

    /// <returns>
    /// False if too few threads are available, or if the runtime configuration lets idle workers exit or pins the
    /// pool's limits.
    /// </returns>
    private static bool TryStart()
    {
        ThreadPool.GetMinThreads(out var min, out var minPorts);
        ThreadPool.GetMaxThreads(out var max, out var maxPorts);
        var workers = (2 * min) + SpareWorkers;
        var keepsIdleWorkers = AppContext.GetData(KeepAliveSetting) is "-1";
        if (!keepsIdleWorkers || !OwnThreads.CanStart(workers + OtherThreads))
        {
            return false;
        }

        // Setting the current maximum changes nothing, but fails if the runtime's configuration fixes it.
        var canSetMaximum = ThreadPool.SetMaxThreads(max, maxPorts);
        if (!canSetMaximum)
        {
            return false;
        }

        var hasRaisedMinimum = ThreadPool.SetMinThreads(workers, minPorts);
        if (!hasRaisedMinimum)
        {
            return false;
        }

        var hasStarted = TryStartWorkers(workers);
        ThreadPool.SetMinThreads(min, minPorts);
        // Lower the maximum briefly, because nothing else resets the pool's target number of active workers.
        ThreadPool.SetMaxThreads(min, maxPorts);
        ThreadPool.SetMaxThreads(workers, maxPorts);
        new Thread(GrowWhileExhausted) { IsBackground = true, Name = "milena.pool" }.UnsafeStart();
        return hasStarted;
    }

    /// <summary>Forces the pool to start its workers by queuing work items that block until all are running.</summary>
    private static bool TryStartWorkers(int workers)
    {
        // Not disposed: a worker may reach its wait after this method has returned.
        var missing = new CountdownEvent(Thread.CurrentThread.IsThreadPoolThread ? workers - 1 : workers);
        for (var i = 0; i < missing.InitialCount; i++)
        {
            ThreadPool.UnsafeQueueUserWorkItem(OccupyWorker, missing, preferLocal: false);
        }

        return missing.Wait(StartTimeout);

        static void OccupyWorker(CountdownEvent missing)
        {
            missing.Signal();
            missing.Wait(StartTimeout);
        }
    }

    private static void GrowWhileExhausted()
    {
        var wasExhausted = false;
        while (true)
        {
            Thread.Sleep(CheckInterval);
            ThreadPool.GetAvailableThreads(out var available, out _);
            if (available == 0 && wasExhausted && OwnThreads.CanStart(Environment.ProcessorCount))
            {
                ThreadPool.GetMaxThreads(out var max, out var maxPorts);
                ThreadPool.SetMaxThreads(max + Environment.ProcessorCount, maxPorts);
            }

            wasExhausted = available == 0;
        }
    }
}
