namespace Milena.Platform;

/// <summary>
/// Starts all workers of .NET's thread pool in advance, so that none inherits the priority of a service thread or meets
/// a shortage of threads.
/// </summary>
/// <remarks>
/// The pool starts a missing worker on whichever thread queues work. It still decides how many of the workers run; the
/// others sleep. The limit rises only while all workers stay busy, because blocked workers could otherwise wait for
/// each other forever. It rises only if the system has threads to give, because .NET ends a process whose pool cannot
/// start a worker.
/// </remarks>
internal static class FixedThreadPool
{
    /// <summary>With -1 in the program's runtime configuration, idle workers do not end.</summary>
    private const string KeepAliveSetting = "System.Threading.ThreadPool.ThreadsToKeepAlive";

    private const int SpareWorkers = 16;

    /// <summary>About as many as a node starts beside the pool.</summary>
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
    /// False if threads are short, or the runtime's configuration lets workers end, or fixes the limits of the pool.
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
        // Only a lower maximum resets the number of workers that the pool runs at the same time.
        ThreadPool.SetMaxThreads(min, maxPorts);
        ThreadPool.SetMaxThreads(workers, maxPorts);
        new Thread(GrowWhileExhausted) { IsBackground = true, Name = "milena.pool" }.UnsafeStart();
        return hasStarted;
    }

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
