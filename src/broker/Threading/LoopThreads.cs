namespace Milena.Threading;

/// <summary>
/// The threads that run event loops. A thread that has lost its loop waits for a while to take over another.
/// </summary>
internal static class LoopThreads
{
    /// <summary>Enough concurrent reads to keep a disk busy.</summary>
    private const int MaxBlockedThreads = 32;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);
    private static readonly Queue<Turn> OfferedTurns = new();
    private static int _threadCount;
    private static int _idleThreadCount;

    /// <summary>
    /// Estimates whether another thread may become blocked. If not, only the watchdog adds threads, and slowly.
    /// </summary>
    public static bool HasCapacity =>
        Volatile.Read(ref _threadCount) - Volatile.Read(ref _idleThreadCount)
        < Environment.ProcessorCount + MaxBlockedThreads;

    /// <summary>Asks another thread to take over the loop, unless the running work item ends first.</summary>
    public static void Offer(Turn turn)
    {
        lock (OfferedTurns)
        {
            if (OfferedTurns.Contains(turn))
            {
                return;
            }

            try
            {
                if (OfferedTurns.Count >= _idleThreadCount)
                {
                    StartThread();
                }

                OfferedTurns.Enqueue(turn);
                Monitor.Pulse(OfferedTurns);
            }
            catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
            {
                // No thread could be created. The loop keeps its current thread, and the watchdog tries again later.
            }
        }
    }

    private static void StartThread()
    {
        new Thread(RunOfferedLoops) { IsBackground = true, Name = "milena.loop" }.UnsafeStart();
        _threadCount++;
        _idleThreadCount++;
    }

    private static void RunOfferedLoops()
    {
        while (TryTakeOfferedTurn(out var turn))
        {
            turn.Loop!.TakeOverAndRun(turn.Number);
            lock (OfferedTurns)
            {
                _idleThreadCount++;
            }
        }
    }

    /// <returns>False if this thread is to end.</returns>
    private static bool TryTakeOfferedTurn(out Turn turn)
    {
        lock (OfferedTurns)
        {
            var wasPulsed = true;
            while (OfferedTurns.Count == 0 && wasPulsed)
            {
                wasPulsed = Monitor.Wait(OfferedTurns, IdleTimeout);
            }

            _idleThreadCount--;
            if (OfferedTurns.TryDequeue(out turn))
            {
                return true;
            }

            _threadCount--;
            return false;
        }
    }
}
