namespace Milena.Connectors.Changes;

/// <summary>
/// Tracks the tables whose incremental snapshots are refreshing their topics. Without <see cref="TableSync"/> there are
/// none. No I/O.
/// </summary>
internal sealed class TableRefreshes(ChangeSettings settings)
{
    /// <summary>The tables whose refresh has begun, as they were listed then.</summary>
    private readonly List<ListedTable> _begun = [];
    private (string Topic, RefreshStep Step)? _unsentStep;

    public bool HasOpenRefresh => _begun.Count > 0;

    /// <summary>Whether a table has no refresh, or has been altered since its refresh began.</summary>
    public bool MustBegin(ListedTable table) =>
        settings.SyncsTables && !_begun.Exists(begun => begun.HasSameName(table) && begun.Version == table.Version);

    public void Begin(ListedTable table)
    {
        Cancel(table);
        _begun.Add(table);
        _unsentStep = (settings.TopicOf(table.Schema, table.Name), RefreshStep.Begin);
    }

    public void End(ListedTable table)
    {
        if (_begun.RemoveAll(table.HasSameName) > 0)
        {
            _unsentStep = (settings.TopicOf(table.Schema, table.Name), RefreshStep.End);
        }
    }

    public void Cancel(ListedTable table) => _begun.RemoveAll(table.HasSameName);

    /// <summary>A table that is not listed for a while loses its changes, so its refresh must begin again.</summary>
    public void CancelAllExcept(List<ListedTable> pending) =>
        _begun.RemoveAll(table => !pending.Exists(table.HasSameName));

    /// <returns>What the last call of <see cref="Begin"/> or <see cref="End"/> asks of the worker, once.</returns>
    public (string Topic, RefreshStep Step)? TakeStep()
    {
        var step = _unsentStep;
        _unsentStep = null;
        return step;
    }
}
