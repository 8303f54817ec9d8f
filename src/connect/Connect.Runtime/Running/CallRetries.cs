using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Counts the consecutive failures of a task's call to its plug-in, and says when the call is repeated.
/// </summary>
internal sealed class CallRetries(TaskRunner task, ErrorPolicy errors, TimeProvider time)
{
    private int _failures;
    private long _failingSince;
    private long _failedAt;

    public bool IsFailing => _failures > 0;

    /// <summary>The pause after the last failure.</summary>
    public TimeSpan Pause { get; private set; }

    /// <summary>
    /// The time left until the next call, but no more than <paramref name="max"/>: a task has other work during a long
    /// pause.
    /// </summary>
    public TimeSpan GetRemainingPause(TimeSpan max)
    {
        var remaining = IsFailing ? Pause - time.GetElapsedTime(_failedAt) : TimeSpan.Zero;
        if (remaining < TimeSpan.FromMilliseconds(1))
        {
            // Timers count whole milliseconds.
            return TimeSpan.Zero;
        }

        return remaining < max ? remaining : max;
    }

    /// <summary>Clears the failure state after the call has succeeded or is no longer needed.</summary>
    public void ResetFailures()
    {
        if (IsFailing)
        {
            _failures = 0;
            task.SetFailure(FailureTracker.Calls, reason: null);
        }
    }

    /// <returns>False if the call has failed for longer than <c>errors.retry.timeout</c>.</returns>
    public bool TryScheduleRetry(RetriableException failure)
    {
        _failedAt = time.GetTimestamp();
        if (_failures == 0)
        {
            _failingSince = _failedAt;
        }

        _failures++;
        task.SetFailure(FailureTracker.Calls, failure.Message);
        Pause = errors.GetRetryDelay(_failures, failure);
        return !errors.IsRetryTimeoutExceeded(time.GetElapsedTime(_failingSince));
    }
}
