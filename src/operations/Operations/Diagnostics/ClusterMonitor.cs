namespace Milena.Operations.Diagnostics;

/// <summary>A cluster's active alerts, most severe first.</summary>
/// <param name="IsCurrent">
/// False if a check is still running. The alerts are then those of the previous check, if any.
/// </param>
/// <param name="CheckedAt">When the cluster was last read; null if it never was.</param>
public sealed record HealthReport(IReadOnlyList<Alert> Alerts, bool IsCurrent, DateTimeOffset? CheckedAt = null);

/// <summary>Checks a cluster's health on demand. Concurrent callers share one check.</summary>
/// <param name="read">Reads the facts. Whatever it throws becomes an alert.</param>
/// <param name="tracker">Gets the findings of each check.</param>
/// <param name="maxPause">The longest time for which a result counts as current, in a small cluster.</param>
public sealed class ClusterMonitor(
    Func<CancellationToken, Task<Facts>> read, AlertTracker tracker, TimeSpan maxPause, TimeProvider time)
    : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60), MinPause = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The pause after a check, as a multiple of its duration. Limits the load from probes and pages.
    /// </summary>
    private const int PauseFactor = 20;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private Task _currentCheck = Task.CompletedTask;
    private long? _checkedAt;
    private TimeSpan _checkDuration = MinPause / PauseFactor / 2;
    private volatile Facts _facts = new();

    /// <summary>Why the last check has failed; null if it has not.</summary>
    public string? Problem => _facts.Problem;

    /// <summary>
    /// The factor by which pauses grow with the cluster, because each node's check queries all brokers.
    /// </summary>
    public int Slowdown => 1 + (_facts.Brokers.Count / 10);

    /// <summary>Checks the cluster unless the last check is recent.</summary>
    /// <param name="timeout">How long to wait for the check. After a timeout it continues in the background.</param>
    public async Task<HealthReport> GetHealthAsync(TimeSpan timeout, CancellationToken cancellation = default)
    {
        Task check;
        lock (_lock)
        {
            var wantedPauseTicks = Math.Max(_checkDuration.Ticks * PauseFactor, MinPause.Ticks);
            var pause = TimeSpan.FromTicks(Math.Min(wantedPauseTicks, maxPause.Ticks) * Slowdown);
            var isRecent = _checkedAt is { } at && time.GetElapsedTime(at) < pause;
            check = isRecent ? Task.CompletedTask : CheckAsync();
        }

        await check.WaitAsync(timeout, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        var isCurrent = check.IsCompleted;
        var checkedAt = _facts.At;
        return new HealthReport(tracker.Present, isCurrent, checkedAt == default ? null : checkedAt);
    }

    /// <summary>Checks the cluster now, or joins the check that is running.</summary>
    public Task CheckAsync()
    {
        lock (_lock)
        {
            if (_currentCheck.IsCompleted && !_stopping.IsCancellationRequested)
            {
                _currentCheck = Task.Run(RunCheckAsync);
            }

            return _currentCheck;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await CheckAsync().ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task RunCheckAsync()
    {
        var began = time.GetTimestamp();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        timeout.CancelAfter(Timeout);
        try
        {
            _facts = (await read(timeout.Token).ConfigureAwait(false)).Following(_facts);
        }
        catch (Exception) when (_stopping.IsCancellationRequested)
        {
            // The monitor is stopping and cancelled the requests, so this is not a cluster problem.
            return;
        }
        catch (Exception e)
        {
            var hasTimedOut = e is OperationCanceledException;
            var problem = hasTimedOut ? $"it has not responded within {Timeout.TotalSeconds} s." : e.Message;
            _facts = _facts with { Problem = problem };
        }

        tracker.Enter(_facts);
        lock (_lock)
        {
            _checkedAt = time.GetTimestamp();

            // The estimate at most doubles, so that one slow check, such as the first, does not delay the next.
            var maxTicks = Math.Max(_checkDuration.Ticks, 1) * 2;
            _checkDuration = TimeSpan.FromTicks(Math.Min(time.GetElapsedTime(began).Ticks, maxTicks));
        }
    }
}
