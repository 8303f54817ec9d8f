namespace Milena.Replication;

/// <summary>
/// Is notified when a partition has something new. Called on the replica actor's thread with a lock held, so it must be
/// quick.
/// </summary>
public interface IFetchWaiter
{
    void Wake();
}

/// <summary>
/// The requests that wait for more records in one partition. They do not poll: the code that moves the partition's
/// readable end wakes them.
/// </summary>
public sealed class FetchWaiters
{
    private readonly Lock _gate = new();
    private readonly HashSet<IFetchWaiter> _waiters = [];
    private volatile bool _hasWaiters;

    public void Add(IFetchWaiter wait)
    {
        lock (_gate)
        {
            _waiters.Add(wait);
            _hasWaiters = true;
        }
    }

    public void Remove(IFetchWaiter wait)
    {
        lock (_gate)
        {
            _waiters.Remove(wait);
            _hasWaiters = _waiters.Count > 0;
        }
    }

    /// <summary>
    /// Wakes all waiters; each checks for itself whether it now has enough. Takes no lock if there are none.
    /// </summary>
    public void Wake()
    {
        // Publish the caller's change before reading _hasWaiters. Otherwise a waiter that is just registering could
        // neither see the change nor be woken.
        Interlocked.MemoryBarrier();
        if (!_hasWaiters)
        {
            return;
        }

        lock (_gate)
        {
            foreach (var wait in _waiters)
            {
                wait.Wake();
            }
        }
    }
}

/// <summary>
/// One waiting fetch, registered with each of its partitions. A wake that comes before the wait is not lost.
/// </summary>
public sealed class FetchWait : IFetchWaiter
{
    private TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Wake() => Volatile.Read(ref _woken).TrySetResult();

    /// <summary>Completes at the next wake after the last <see cref="Rearm"/>.</summary>
    public Task Woken => Volatile.Read(ref _woken).Task;

    /// <summary>Begins a wait for which the timeout and the token count as wakes. Dispose it afterwards.</summary>
    /// <remarks><c>Task.WaitAsync</c> would take each wake through the thread pool.</remarks>
    public TimedWait BeginWait(TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken) =>
        new(Volatile.Read(ref _woken), timeout, time, cancellationToken);

    /// <summary>
    /// Call it before checking the partitions again, so that a change during the check ends the next wait.
    /// </summary>
    public void Rearm()
    {
        if (_woken.Task.IsCompleted)
        {
            // A full fence: the partitions must be read after the new source is visible.
            Interlocked.Exchange(
                ref _woken, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }
}

/// <summary>One wait of a <see cref="FetchWait"/>. A struct, because thousands of fetches may wait at once.</summary>
public readonly struct TimedWait : IDisposable
{
    private readonly ITimer _timer;
    private readonly CancellationTokenRegistration _registration;

    internal TimedWait(
        TaskCompletionSource woken, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        Ended = woken.Task;
        _timer = time.CreateTimer(Complete, woken, timeout, Timeout.InfiniteTimeSpan);
        _registration = cancellationToken.UnsafeRegister(Complete, woken);
    }

    public Task Ended { get; }

    public void Dispose()
    {
        _registration.Dispose();
        _timer.Dispose();
    }

    private static void Complete(object? source) => ((TaskCompletionSource)source!).TrySetResult();
}
