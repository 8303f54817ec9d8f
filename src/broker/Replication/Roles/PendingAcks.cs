using Akka.Actor;
using Milena.Model;

namespace Milena.Replication;

/// <summary>The appends that a leader has written and not acknowledged yet, and the timer for their timeouts.</summary>
internal sealed class PendingAcks(ReplicaHost host, ITimerScheduler timers)
{
    /// <summary>Time to check whether a waiting append has reached its timeout.</summary>
    public sealed record TimeoutDue : INoSerializationVerificationNeeded
    {
        public static TimeoutDue Instance { get; } = new();
    }

    /// <summary>
    /// How late a timeout may be reported for an append whose deadline is earlier than that of the appends before it.
    /// </summary>
    private const long MaxCheckIntervalMs = 1000;

    private bool _isTimerRunning;

    /// <summary>The appends that wait for the high watermark.</summary>
    public PendingAppends Uncommitted { get; } = new();

    public int Count => Uncommitted.Count;

    public void FailAll(ErrorCode error) => Uncommitted.FailAll(error);

    public void EnsureTimer()
    {
        if (Count > 0 && !_isTimerRunning)
        {
            OnTimeoutDue();
        }
    }

    public void OnTimeoutDue()
    {
        var now = host.NowMs;
        var nextDeadline = Uncommitted.Expire(now) ?? long.MaxValue;
        _isTimerRunning = nextDeadline < long.MaxValue;
        if (!_isTimerRunning)
        {
            return;
        }

        var delay = TimeSpan.FromMilliseconds(Math.Min(nextDeadline - now, MaxCheckIntervalMs));
        timers.StartSingleTimer(TimeoutDue.Instance, TimeoutDue.Instance, delay);
    }
}
