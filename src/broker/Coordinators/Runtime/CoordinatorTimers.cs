using Akka.Actor;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// The timers of one coordinator. They use the coordinator's own <see cref="TimeProvider"/>, so sessions and offsets
/// also expire when a test advances that clock.
/// </summary>
/// <remarks>
/// Only the coordinator's actor uses this class. A timer that was cancelled or replaced is ignored, even if its message
/// was already sent.
/// </remarks>
internal sealed class CoordinatorTimers(TimeProvider time, IActorRef coordinator)
{
    /// <summary>A timer has fired. <see cref="TryComplete"/> decides whether it is still valid.</summary>
    /// <param name="At">The monotonic time at which it is due.</param>
    /// <param name="Left">The remaining delay, if the total delay exceeded <see cref="MaxDelay"/>.</param>
    public sealed record Due(TimerName Name, DateTimeOffset At, TimeSpan Left) : INoSerializationVerificationNeeded;

    /// <summary>System timers support at most 49 days, so longer delays are split into parts of this length.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromDays(30);

    private readonly Dictionary<TimerName, (Due Due, ITimer Timer)> _timers = [];

    public bool IsEmpty => _timers.Count == 0;

    /// <summary>Sets and cancels timers in the order in which a step asked for it.</summary>
    public void Apply(List<(TimerName Timer, TimeSpan? Due)> changes, DateTimeOffset now)
    {
        foreach (var (name, due) in changes)
        {
            if (due is { } delay)
            {
                StartTimer(name, delay, now);
            }
            else
            {
                CancelTimer(name);
            }
        }
    }

    private void StartTimer(TimerName name, TimeSpan delay, DateTimeOffset now)
    {
        CancelTimer(name);
        var firstDelay = TimeSpan.FromTicks(Math.Clamp(delay.Ticks, 0, MaxDelay.Ticks));
        var due = new Due(name, now + firstDelay, delay - firstDelay);
        var timer = time.CreateTimer(
            _ => coordinator.Tell(due, ActorRefs.NoSender), state: null, firstDelay, Timeout.InfiniteTimeSpan);
        _timers[name] = (due, timer);
    }

    private void CancelTimer(TimerName name)
    {
        if (_timers.Remove(name, out var old))
        {
            old.Timer.Dispose();
        }
    }

    public void CancelAll()
    {
        foreach (var name in _timers.Keys.ToList())
        {
            CancelTimer(name);
        }
    }

    /// <returns>True if the timer is still current and its whole delay has elapsed.</returns>
    public bool TryComplete(Due due)
    {
        if (!_timers.TryGetValue(due.Name, out var current) || !ReferenceEquals(current.Due, due))
        {
            return false;
        }

        CancelTimer(due.Name);
        if (due.Left <= TimeSpan.Zero)
        {
            return true;
        }

        StartTimer(due.Name, due.Left, due.At);
        return false;
    }
}
