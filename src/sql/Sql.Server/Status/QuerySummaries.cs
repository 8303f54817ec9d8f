using Milena.Client;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Status;

/// <summary>Collects the rows of the system view <c>milena_queries</c> for one user, from all nodes.</summary>
/// <param name="queries">Has only what the user may see.</param>
internal sealed class QuerySummaries(Catalog catalog, IQueryView queries, QueryHealth health, UserPermissions rights)
{
    /// <summary>Short, because a view that is starting should be listed as such, not waited for.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    public async Task<IReadOnlyList<QuerySummary>> ListAsync(CancellationToken cancellation)
    {
        await queries.RefreshAsync(cancellation);
        var existing = await Task.WhenAll(
            catalog.Queries.Where(rights.MaySee).Select(query => SummarizeAsync(query, cancellation)));
        var terminated =
            from source in catalog.Sources.Values
            where rights.MaySee(source.Topic) && ResultStatus.IsAbandoned(source, catalog)
            select new QuerySummary(Id: null, source.Name, Staleness.Terminated.State)
            {
                Reason = FormatReason(Staleness.Terminated),
            };
        return [.. existing, .. terminated];
    }

    private static string FormatReason(Staleness staleness) => $"The query {staleness.Predicate}.";

    /// <summary>Stale results come first, because they are what a reader of the view notices.</summary>
    private static string ChooseState(Staleness? staleness, WorkHealth? workHealth)
    {
        if (staleness is not null)
        {
            return staleness.State;
        }

        return workHealth is null ? "running" : workHealth.State.ToLowerInvariant();
    }

    /// <summary>The query's own reason comes first: it names the cause, and staleness only the effect.</summary>
    private static string? ChooseReason(Staleness? staleness, WorkHealth? workHealth)
    {
        if (workHealth?.Reason is { } reason)
        {
            return reason;
        }

        return staleness is null ? null : FormatReason(staleness);
    }

    /// <summary>The cause of the last dropped record or, without one, of the last failed expression.</summary>
    private static DropCause? FindLastCause(DropTotals? drops) => drops?.LastDrop ?? drops?.LastFailure;

    private async Task<QuerySummary> SummarizeAsync(Plan query, CancellationToken cancellation)
    {
        var (_, staleness, drops, _) = await health.CheckAsync(query, CatchUpTimeout, cancellation);
        var status = queries.StatusOf(query.Id);
        if (status?.ByNode.Values.Contains("ERROR") == true)
        {
            staleness = Staleness.Failed;
        }

        var lastError = status?.Errors.MaxBy(error => error.Timestamp);

        // A cause names a source and its columns.
        var lastDrop = rights.MaySeeSources(query) ? FindLastCause(drops) : null;
        return new QuerySummary(query.Id, query.Sink.Name, ChooseState(staleness, status?.Health))
        {
            Reason = ChooseReason(staleness, status?.Health),
            Lag = drops is null ? null : await CountLagAsync(query, cancellation),
            Dropped = drops?.Dropped,
            Failed = drops?.Failed,
            Late = drops?.Late,
            LastDrop = lastDrop?.ToString(),
            LastDropMs = lastDrop?.Timestamp,
            LastError = lastError?.ErrorMessage,
            LastErrorMs = lastError?.Timestamp,
        };
    }

    /// <returns>Null if the cluster does not tell.</returns>
    private async Task<long?> CountLagAsync(Plan query, CancellationToken cancellation)
    {
        try
        {
            return await health.CountLagAsync(query, cancellation);
        }
        catch (ClientException)
        {
            return null;
        }
    }
}
