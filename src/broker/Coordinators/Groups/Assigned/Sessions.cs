using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>Until when something is expected of members, such as their next heartbeat. Not recorded: it begins anew after a change of leader.</summary>
/// <param name="kind">Of the timers.</param>
internal sealed class Sessions(string kind)
{
    private readonly Dictionary<TimerName, (DateTimeOffset Deadline, DateTimeOffset TimerDue)> _sessions = [];

    public bool Has(string groupId, string memberId) => _sessions.ContainsKey(new TimerName(kind, groupId, memberId));

    /// <summary>Begins or prolongs. Sets a timer only if none is set that fires in time: most calls move the deadline alone.</summary>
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

    /// <summary>The timer has fired.</summary>
    /// <returns>Whether the time is up. Else another timer is set.</returns>
    public bool IsOver(TimerName timer, in Step step)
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
