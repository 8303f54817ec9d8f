namespace Milena.Threading;

/// <summary>
/// Hands a loop to another thread when one work item blocks or computes for long. Sleeps while all loops are idle.
/// </summary>
internal static class LoopWatchdog
{
    /// <summary>
    /// How many checks a stalled loop waits for a new thread when many threads are already blocked. New threads would
    /// probably block too, so they are added as slowly as the .NET thread pool adds them.
    /// </summary>
    private const int ChecksWithoutCapacity = 50;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);
    private static readonly AutoResetEvent Resumed = new(initialState: false);

    /// <summary>The turn of each loop at the last check, and how many checks it had lasted.</summary>
    private static readonly List<(Turn Turn, int Checks)> ObservedTurns = [];
    private static bool _isPaused;

    public static void Add(EventLoop loop)
    {
        lock (ObservedTurns)
        {
            if (ObservedTurns.Count == 0)
            {
                new Thread(WatchLoops) { IsBackground = true, Name = "milena.watchdog" }.UnsafeStart();
            }

            ObservedTurns.Add((new Turn(loop, 0), 0));
        }

        Resumed.Set();
    }

    /// <summary>Wakes the watchdog if it is sleeping. Call this when a loop starts a work item.</summary>
    public static void Resume()
    {
        if (!Volatile.Read(ref _isPaused))
        {
            return;
        }

        var wasPaused = Interlocked.Exchange(ref _isPaused, false);
        if (wasPaused)
        {
            Resumed.Set();
        }
    }

    private static void WatchLoops()
    {
        while (true)
        {
            Thread.Sleep(Interval);
            var isBusy = CheckLoops();
            if (isBusy)
            {
                continue;
            }

            // Check again after setting the flag: a turn that began just before has not seen it.
            Interlocked.Exchange(ref _isPaused, true);
            isBusy = CheckLoops();
            if (!isBusy)
            {
                Resumed.WaitOne();
            }
        }
    }

    /// <returns>Whether any loop is running a work item, or has run one since the last check.</returns>
    private static bool CheckLoops()
    {
        var isBusy = false;
        lock (ObservedTurns)
        {
            for (var i = 0; i < ObservedTurns.Count; i++)
            {
                var previous = ObservedTurns[i];
                var turn = previous.Turn.Loop!.CurrentTurn;
                var hasMoved = turn != previous.Turn;
                var isStalled = turn.IsWork && !hasMoved;
                var stalledChecks = isStalled ? previous.Checks + 1 : 0;

                var checksUntilHandOff = LoopThreads.HasCapacity ? 1 : ChecksWithoutCapacity;
                if (stalledChecks >= checksUntilHandOff)
                {
                    LoopThreads.Offer(turn);
                }

                isBusy |= turn.IsWork || hasMoved;
                ObservedTurns[i] = (turn, stalledChecks);
            }
        }

        return isBusy;
    }
}
