using Akka.Actor;

namespace Milena.Coordinators.Runtime;

/// <summary>The timers of one coordinator, by the clock that it reads: sessions and offsets expire when that clock says so, also where a test moves it.</summary>
/// <remarks>Used by the coordinator's actor alone. A timer that was cancelled, or set anew, is not heard of any more, even where its message was on the way.</remarks>
internal sealed class CoordinatorTimers(TimeProvider time, IActorRef coordinator)
{
    /// <summary>A timer's time has come, as far as the sender knows: <see cref="Take"/> says whether it counts.</summary>
    /// <param name="At">By the time of the step that set it. A clock that was set back meanwhile tells an earlier one.</param>
    /// <param name="Left">What is left of a time that was too long for one timer.</param>
    public sealed record Due(TimerName Name, DateTimeOffset At, TimeSpan Left) : INoSerializationVerificationNeeded;

    /// <summary>The system's timers take no more than 49 days.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromDays(30);

    private readonly Dictionary<TimerName, (Due Due, ITimer Timer)> _timers = [];

    public void Start(TimerName name, TimeSpan after, DateTimeOffset now)
    {
        Cancel(name);
        var first = TimeSpan.FromTicks(Math.Clamp(after.Ticks, 0, Longest.Ticks));
        var due = new Due(name, now + first, after - first);
        _timers[name] = (due, time.CreateTimer(_ => coordinator.Tell(due, ActorRefs.NoSender), null, first, Timeout.InfiniteTimeSpan));
    }

    public void Cancel(TimerName name)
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
            Cancel(name);
        }
    }

    /// <returns>Whether the coordinator is to act on it.</returns>
    public bool Take(Due due)
    {
        if (!_timers.TryGetValue(due.Name, out var current) || !ReferenceEquals(current.Due, due))
        {
            return false;
        }

        Cancel(due.Name);
        if (due.Left <= TimeSpan.Zero)
        {
            return true;
        }

        Start(due.Name, due.Left, due.At);
        return false;
    }
}
