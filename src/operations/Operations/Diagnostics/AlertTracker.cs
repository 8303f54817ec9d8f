using Milena.Platform;

namespace Milena.Operations.Diagnostics;

/// <summary>A cluster problem that is tracked over time.</summary>
/// <param name="Id">Stays the same while the problem lasts, and if it recurs.</param>
/// <param name="Since">When the problem was first seen.</param>
/// <param name="Until">When the problem was first seen to be resolved; null while it is active.</param>
public sealed record Alert(string Id, Finding Finding, DateTimeOffset Since, DateTimeOffset? Until = null)
{
    /// <summary><see cref="Since"/> by the tracker's monotonic clock.</summary>
    internal DateTimeOffset BeganAt { get; init; }

    /// <summary><see cref="Until"/> by the tracker's monotonic clock.</summary>
    internal DateTimeOffset? EndedAt { get; init; }
}

/// <summary>
/// Tracks a cluster's problems across checks, and which of them are not yet reported. No I/O; safe for several threads.
/// </summary>
/// <param name="hold">How long a problem must last, or stay resolved, before that is reported.</param>
public sealed class AlertTracker(TimeSpan hold, TimeProvider time)
{
    private readonly MonotonicClock _clock = new(time);
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Alert> _alerts = [];

    /// <summary>The alerts whose start was reported, with the highest danger reported.</summary>
    private readonly Dictionary<string, Danger> _reported = [];
    private volatile IReadOnlyList<Alert> _activeAlerts = [];

    /// <summary>The active alerts, most severe first.</summary>
    public IReadOnlyList<Alert> Present => _activeAlerts;

    /// <summary>Updates the alerts from the current facts.</summary>
    public void Enter(Facts facts)
    {
        using var lockScope = _lock.EnterScope();
        var wallTime = time.GetUtcNow();
        var now = _clock.Now;
        var resolvedIds = _alerts.Keys.ToHashSet();
        foreach (var check in Checks.Health)
        {
            foreach (var finding in check.Check(facts))
            {
                var id = $"{check.GetType().Name} {finding.About}".TrimEnd();
                resolvedIds.Remove(id);
                var previous = _alerts.GetValueOrDefault(id);
                var since = previous?.Since ?? finding.Since ?? wallTime;
                var age = since < wallTime ? wallTime - since : TimeSpan.Zero;
                _alerts[id] = new Alert(id, finding, since) { BeganAt = previous?.BeganAt ?? now - age };
            }
        }

        foreach (var id in resolvedIds)
        {
            if (_reported.ContainsKey(id))
            {
                _alerts[id] = _alerts[id] with
                {
                    Until = _alerts[id].Until ?? wallTime,
                    EndedAt = _alerts[id].EndedAt ?? now,
                };
            }
            else
            {
                _alerts.Remove(id);
            }
        }

        _activeAlerts =
            [
                .. _alerts.Values.Where(alert => alert.Until is null)
                    .OrderByDescending(alert => alert.Finding.Danger)
                    .ThenBy(alert => alert.Since),
            ];
    }

    /// <summary>
    /// The alerts that have begun, become more dangerous or ended, and are not yet reported; highest danger first.
    /// </summary>
    /// <param name="grace">Added to the hold time.</param>
    public IReadOnlyList<Alert> Unreported(TimeSpan grace = default)
    {
        using var lockScope = _lock.EnterScope();
        return
        [
            .. _alerts.Values.Where(
                alert => IsUnreported(alert) && _clock.Now - (alert.EndedAt ?? alert.BeganAt) >= hold + grace)
                .OrderByDescending(alert => alert.Finding.Danger)
        ];
    }

    /// <param name="alert">One of <see cref="Unreported"/>.</param>
    public void MarkReported(Alert alert)
    {
        // A check may have resolved or reopened the alert while it was being sent.
        using var lockScope = _lock.EnterScope();
        if (alert.Until is null)
        {
            _reported[alert.Id] = alert.Finding.Danger;
            _alerts.TryAdd(alert.Id, alert);
        }
        else
        {
            _reported.Remove(alert.Id);
            if (_alerts.GetValueOrDefault(alert.Id)?.Until is not null)
            {
                _alerts.Remove(alert.Id);
            }
        }
    }

    private bool IsUnreported(Alert alert)
    {
        var hasEnded = alert.Until is not null;
        if (!_reported.TryGetValue(alert.Id, out var reportedDanger))
        {
            return !hasEnded;
        }

        return hasEnded || alert.Finding.Danger > reportedDanger;
    }
}
