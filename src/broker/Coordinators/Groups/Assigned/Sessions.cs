using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// Tracks per-member deadlines, such as session timeouts. They are not persisted, so they restart when the coordinator
/// moves.
/// </summary>
/// <param name="kind">The kind of the timers that this instance sets.</param>
internal sealed class Sessions(string kind)
{
    private readonly Dictionary<TimerName, (DateTimeOffset Deadline, DateTimeOffset TimerDue)> _sessions = [];

    public bool Has(string groupId, string memberId) => _sessions.ContainsKey(new TimerName(kind, groupId, memberId));

    /// <summary>
    /// Starts or extends a session. Sets a timer only if no timer fires by the deadline, so most calls only move the
    /// deadline.
    /// </summary>
    public void Begin(string groupId, string memberId, TimeSpan timeout, in Step step)
    {
        var timer = new TimerName(kind, groupId, memberId);
        var deadline = step.Now + timeout;
        if (_sessions.TryGetValue(timer, out var session) && session.TimerDue <= deadline)
        {
            _sessions[timer] = session with { Deadline = deadline };
            return;
        }

        _sessions[timer] = (deadline, deadline);
        step.Effects.SetTimer(timer, timeout);
    }

    public void End(string groupId, string memberId, in Step step)
    {
        var timer = new TimerName(kind, groupId, memberId);
        if (_sessions.Remove(timer))
        {
            step.Effects.CancelTimer(timer);
        }
    }

    /// <summary>Handles a timer that has fired.</summary>
    /// <returns>True if the deadline has passed. If the deadline was moved, another timer is set.</returns>
    public bool TryExpire(TimerName timer, in Step step)
    {
        if (!_sessions.TryGetValue(timer, out var session))
        {
            return false;
        }

        if (session.Deadline > step.Now)
        {
            _sessions[timer] = session with { TimerDue = session.Deadline };
            step.Effects.SetTimer(timer, session.Deadline - step.Now);
            return false;
        }

        _sessions.Remove(timer);
        return true;
    }
}
