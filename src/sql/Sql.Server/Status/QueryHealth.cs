using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Server.Status;

/// <summary>What speaks against the results of one query.</summary>
/// <param name="Staleness">Null if the results are current.</param>
/// <param name="Drops">Null if the brokers do not tell.</param>
internal sealed record QueryCondition(Plan Query, Staleness? Staleness, DropTotals? Drops, bool HasLeftoverRows)
{
    /// <summary>Null if the query names no cuts, or the brokers do not tell.</summary>
    public ResultCut? Cut { get; init; }
}

/// <summary>Judges queries by their commits, which show the work of all nodes, and by this node's instances.</summary>
internal sealed class QueryHealth(
    IReadOnlyDictionary<string, PersistentQuery> running,
    QueryTrackers trackers,
    FailureNotices notices,
    SqlOptions options)
{
    /// <param name="catchUpTimeout">
    /// How long to wait for a view that is not known to have caught up; null to judge it by its lag alone.
    /// </param>
    public async ValueTask<QueryCondition> CheckAsync(
        Plan query, TimeSpan? catchUpTimeout, CancellationToken cancellation)
    {
        var instance = running.GetValueOrDefault(query.Id);
        var isRestoring = instance?.Restoring.Count > 0;
        var tracker = trackers.GetTracker(query);
        CommitStatus? commits = null;
        if (options.FindCoordinatorProblem(options.GroupOf(query)) is null)
        {
            commits = await tracker.ReadAsync(query, isStrict: isRestoring, options.ResponseTimeout, cancellation);
        }

        var staleness = FindHalt(query, instance) ?? FindLag(commits, instance, isRestoring);
        if (staleness is null && query.View is not null && catchUpTimeout is { } timeout)
        {
            if (!await tracker.HasCaughtUpAsync(query, timeout, cancellation))
            {
                return new QueryCondition(query, Staleness.Starting, commits?.Drops, HasLeftoverRows: false);
            }

            // The view may have dropped records during the wait.
            commits = await tracker.ReadAsync(query, isStrict: isRestoring, options.ResponseTimeout, cancellation);
        }

        var hasLeftoverRows = instance?.Guard.FindLeftoverRows() is not null;
        return new QueryCondition(query, staleness, commits?.Drops, hasLeftoverRows) { Cut = commits?.Cut };
    }

    /// <inheritdoc cref="QueryTracker.CountLagAsync"/>
    public Task<long> CountLagAsync(Plan query, CancellationToken cancellation) =>
        trackers.GetTracker(query).CountLagAsync(cancellation);

    /// <inheritdoc cref="QueryTracker.MarkCaughtUp"/>
    public void MarkCaughtUp(Plan query)
    {
        trackers.GetTracker(query).MarkCaughtUp();
        notices.Forget(query);
    }

    private static Staleness? FindLag(CommitStatus? commits, PersistentQuery? instance, bool isRestoring) =>
        commits switch
        {
            null => Staleness.Unknown,
            { LacksInput: true } => Staleness.LacksInput,
            { IsBehind: false } => null,
            _ when isRestoring => Staleness.Restoring,
            _ when instance is { IsStalled: true } => Staleness.Stalled,
            _ => Staleness.Behind,
        };

    private Staleness? FindHalt(Plan query, PersistentQuery? instance)
    {
        if (query.IsPaused)
        {
            return Staleness.Paused;
        }

        if (instance is { HasFailed: true } || notices.HasFailedElsewhere(query))
        {
            return Staleness.Failed;
        }

        if (query.Rebuild is not null)
        {
            return Staleness.Rebuilding;
        }

        return instance is { Guard.IsHeld: true } ? Staleness.Waiting : null;
    }
}
