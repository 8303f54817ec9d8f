namespace Milena.Threading;

/// <summary>The threads that run event loops. A thread that has lost its loop waits for a while to take over another.</summary>
internal static class LoopThreads
{
    /// <summary>Enough concurrent reads to keep a disk busy.</summary>
    private const int MaxBlocked = 32;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);
    private static readonly Queue<Turn> Offered = new();
    private static int _count;
    private static int _idle;

    /// <summary>An estimate. Without capacity, only the watchdog adds threads, and slowly.</summary>
    public static bool HasCapacity => Volatile.Read(ref _count) - Volatile.Read(ref _idle) < Environment.ProcessorCount + MaxBlocked;

    /// <summary>Has another thread take over the loop, unless the turn ends first.</summary>
    public static void Offer(Turn turn)
    {
        lock (Offered)
        {
            if (Offered.Contains(turn)) return;
            try
            {
                if (Offered.Count >= _idle) StartThread();
                Offered.Enqueue(turn);
                Monitor.Pulse(Offered);
            }
            catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
            {
                // The system has no thread left. The loop keeps its present one, and the watchdog offers it again.
            }
        }
    }

    private static void StartThread()
    {
        new Thread(Run) { IsBackground = true, Name = "milena.loop" }.UnsafeStart();
        _count++;
        _idle++;
    }

    private static void Run()
    {
        while (TryTake(out var turn))
        {
            turn.Loop!.RunAfter(turn.Number);
            lock (Offered) _idle++;
        }
    }

    /// <returns>False if this thread is to end.</returns>
    private static bool TryTake(out Turn turn)
    {
        lock (Offered)
        {
            var wasPulsed = true;
            while (Offered.Count == 0 && wasPulsed) wasPulsed = Monitor.Wait(Offered, IdleTimeout);
            _idle--;
            if (Offered.TryDequeue(out turn)) return true;
            _count--;
            return false;
        }
    }
}
