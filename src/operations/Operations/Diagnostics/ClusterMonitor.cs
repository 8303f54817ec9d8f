namespace Milena.Operations.Diagnostics;

/// <summary>What is wrong with a cluster, the greatest danger first.</summary>
/// <param name="IsCurrent">False if the cluster is still being asked. The alerts are then those of the look before, if there was one.</param>
/// <param name="CheckedAt">When the cluster was last read; null if it never was.</param>
public sealed record HealthReport(IReadOnlyList<Alert> Alerts, bool IsCurrent, DateTimeOffset? CheckedAt = null);

/// <summary>Judges a cluster's health for all that ask, with one look at a time. It does nothing while none asks.</summary>
/// <param name="read">Reads the facts. Whatever it throws becomes an alert.</param>
/// <param name="tracker">Gets the findings of each look.</param>
/// <param name="maxPause">The longest time for which a result counts as current, in a small cluster.</param>
public sealed class ClusterMonitor(Func<CancellationToken, Task<Facts>> read, AlertTracker tracker, TimeSpan maxPause, TimeProvider time)
    : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60), ShortestRest = TimeSpan.FromSeconds(2);

    /// <summary>Looks take at most this share of the time, however often probes and pages ask.</summary>
    private const int RestPerCheck = 20;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private Task _looking = Task.CompletedTask;
    private long? _checkedAt;
    private TimeSpan _cost = ShortestRest / RestPerCheck / 2;
    private volatile Facts _facts = new();

    /// <summary>Why the last look has failed; null if it has not.</summary>
    public string? Problem => _facts.Problem;

    /// <summary>By what the pauses between looks grow with the cluster, because each look of each node asks all brokers.</summary>
    public int Slowdown => 1 + (_facts.Brokers.Count / 10);

    /// <summary>Looks at the cluster unless the last look is recent.</summary>
    /// <param name="timeout">How long to wait for that look. It continues afterwards.</param>
    public async Task<HealthReport> GetHealthAsync(TimeSpan timeout, CancellationToken cancellation = default)
    {
        Task looking;
        lock (_lock)
        {
            var rest = TimeSpan.FromTicks(Math.Min(Math.Max(_cost.Ticks * RestPerCheck, ShortestRest.Ticks), maxPause.Ticks) * Slowdown);
            looking = _checkedAt is { } at && time.GetElapsedTime(at) < rest ? Task.CompletedTask : CheckAsync();
        }

        await looking.WaitAsync(timeout, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        var isCurrent = looking.IsCompleted;
        var checkedAt = _facts.At;
        return new HealthReport(tracker.Present, isCurrent, checkedAt == default ? null : checkedAt);
    }

    /// <summary>Looks at the cluster now, or joins the look that is under way.</summary>
    public Task CheckAsync()
    {
        lock (_lock)
        {
            return _looking.IsCompleted && !_stopping.IsCancellationRequested ? _looking = Task.Run(ReadAsync) : _looking;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await CheckAsync().ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task ReadAsync()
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
            // The stop has cut off the requests, which says nothing about the cluster.
            return;
        }
        catch (Exception e)
        {
            _facts = _facts with { Problem = e is OperationCanceledException ? $"it has not responded within {Timeout.TotalSeconds} s." : e.Message };
        }

        tracker.Enter(_facts);
        lock (_lock)
        {
            // The cost at most doubles, so that a single slow look, such as the first one, does not keep the next one away.
            (_checkedAt, _cost) = (time.GetTimestamp(), TimeSpan.FromTicks(Math.Min(time.GetElapsedTime(began).Ticks, Math.Max(_cost.Ticks, 1) * 2)));
        }
    }
}
