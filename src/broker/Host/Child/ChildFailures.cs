namespace Milena.Host.Child;

/// <summary>The failures of a node's child process.</summary>
/// <param name="IsDown">Whether no child has started its services since the last failure.</param>
/// <param name="RecentCount">The failures of the last quarter of an hour.</param>
/// <param name="LastReason">A clause, such as "it has aborted".</param>
public sealed record ChildFailureSummary(bool IsDown, int RecentCount, long TotalCount, string LastReason);

/// <summary>Counts the failures of a node's children. No I/O; thread-safe.</summary>
internal sealed class ChildFailures(TimeProvider time)
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(15);

    private readonly Lock _gate = new();

    /// <summary>Timestamps. The pauses between restarts bound their number.</summary>
    private readonly Queue<long> _recent = new();
    private long _totalCount;
    private string? _lastReason;
    private bool _isDown;

    public void RecordFailure(string reason)
    {
        lock (_gate)
        {
            ForgetOldFailures();
            _recent.Enqueue(time.GetTimestamp());
            _totalCount++;
            _lastReason = reason;
            _isDown = true;
        }
    }

    /// <returns>Whether that ends a failure.</returns>
    public bool RecordRunning()
    {
        lock (_gate)
        {
            var wasDown = _isDown;
            _isDown = false;
            return wasDown;
        }
    }

    /// <returns>Null if no child has failed.</returns>
    public ChildFailureSummary? Summarize()
    {
        lock (_gate)
        {
            ForgetOldFailures();
            return _lastReason is null ? null : new(_isDown, _recent.Count, _totalCount, _lastReason);
        }
    }

    private void ForgetOldFailures()
    {
        while (_recent.TryPeek(out var failedAt) && time.GetElapsedTime(failedAt) >= Window)
        {
            _recent.Dequeue();
        }
    }
}
