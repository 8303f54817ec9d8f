namespace Milena.Operations.Diagnostics;

/// <summary>Something that is wrong with a cluster.</summary>
/// <param name="Id">Stays the same while the problem lasts, and when it returns.</param>
/// <param name="Since">When it was first seen.</param>
/// <param name="Until">When it was first seen to be resolved; null while it lasts.</param>
public sealed record Alert(string Id, Finding Finding, DateTimeOffset Since, DateTimeOffset? Until = null);

/// <summary>Tracks a cluster's problems across checks, and which of them are not yet reported. No I/O.</summary>
/// <param name="hold">How long a problem must last, or stay resolved, before that is reported.</param>
public sealed class AlertBook(TimeSpan hold)
{
    private readonly Dictionary<string, Alert> _alerts = [];

    /// <summary>The alerts whose start was reported, with the highest danger reported.</summary>
    private readonly Dictionary<string, Danger> _told = [];
    private volatile IReadOnlyList<Alert> _present = [];

    /// <summary>What is wrong now, the greatest danger first. Can be read from any thread.</summary>
    public IReadOnlyList<Alert> Present => _present;

    /// <summary>Updates the alerts from the current facts.</summary>
    public void Enter(Facts facts, DateTimeOffset now)
    {
        var missing = _alerts.Keys.ToHashSet();
        foreach (var check in Checks.Watched)
        {
            foreach (var finding in check.Look(facts))
            {
                var id = $"{check.GetType().Name} {finding.About}".TrimEnd();
                missing.Remove(id);
                _alerts[id] = new Alert(id, finding, _alerts.TryGetValue(id, out var before) ? before.Since : now);
            }
        }

        foreach (var id in missing)
        {
            if (_told.ContainsKey(id))
            {
                _alerts[id] = _alerts[id] with { Until = _alerts[id].Until ?? now };
            }
            else
            {
                _alerts.Remove(id);
            }
        }

        _present =
            [.. _alerts.Values.Where(alert => alert.Until is null).OrderByDescending(alert => alert.Finding.Danger).ThenBy(alert => alert.Since)];
    }

    /// <summary>The alerts that have begun, become more dangerous or ended, and are not yet reported; highest danger first.</summary>
    /// <param name="grace">Added to the hold time.</param>
    public IReadOnlyList<Alert> Untold(DateTimeOffset now, TimeSpan grace = default) =>
        [
            .. _alerts.Values.Where(alert => IsUntold(alert) && now - (alert.Until ?? alert.Since) >= hold + grace)
                .OrderByDescending(alert => alert.Finding.Danger)
        ];

    /// <param name="alert">One of <see cref="Untold"/>.</param>
    public void MarkTold(Alert alert)
    {
        if (alert.Until is null)
        {
            _told[alert.Id] = alert.Finding.Danger;
        }
        else
        {
            _told.Remove(alert.Id);
            _alerts.Remove(alert.Id);
        }
    }

    private bool IsUntold(Alert alert) =>
        _told.TryGetValue(alert.Id, out var danger) ? alert.Until is not null || alert.Finding.Danger > danger : alert.Until is null;
}
