namespace Milena.Operations.Diagnostics;

/// <summary>Something that is wrong with a cluster.</summary>
/// <param name="Id">The same for as long as it lasts, and when it comes again.</param>
/// <param name="Since">When it was first seen.</param>
/// <param name="Until">When it was first seen to have passed; null while it lasts.</param>
public sealed record Alert(string Id, Finding Finding, DateTimeOffset Since, DateTimeOffset? Until = null);

/// <summary>Remembers what is wrong from one look at a cluster to the next, and what of it is still to be told. No I/O.</summary>
/// <param name="hold">For how long something must be wrong before it is told, and must have passed before that is told.</param>
public sealed class AlertBook(TimeSpan hold)
{
    private readonly Dictionary<string, Alert> _alerts = [];

    /// <summary>Those that were told to have begun, with the greatest danger that was told.</summary>
    private readonly Dictionary<string, Danger> _told = [];
    private volatile IReadOnlyList<Alert> _present = [];

    /// <summary>What is wrong now, the greatest danger first. Can be read from any thread.</summary>
    public IReadOnlyList<Alert> Present => _present;

    /// <summary>Takes in what a cluster looks like now.</summary>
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

        _present = [.. _alerts.Values.Where(alert => alert.Until is null).OrderByDescending(alert => alert.Finding.Danger).ThenBy(alert => alert.Since)];
    }

    /// <summary>What has begun, become more dangerous or passed, and has not been told yet, the greatest danger first.</summary>
    /// <param name="grace">How much longer than usual it must have lasted.</param>
    public IReadOnlyList<Alert> Untold(DateTimeOffset now, TimeSpan grace = default) =>
        [.. _alerts.Values.Where(alert => IsUntold(alert) && now - (alert.Until ?? alert.Since) >= hold + grace).OrderByDescending(alert => alert.Finding.Danger)];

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

    private bool IsUntold(Alert alert) => _told.TryGetValue(alert.Id, out var danger) ? alert.Until is not null || alert.Finding.Danger > danger : alert.Until is null;
}
