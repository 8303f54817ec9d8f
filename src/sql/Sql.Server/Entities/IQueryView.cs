using Milena.Platform;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Entities;

/// <summary>Provides the runtime status of queries across all nodes.</summary>
internal interface IQueryView
{
    /// <summary>The push queries that clients are reading now. Their sinks are not in the catalog.</summary>
    IReadOnlyList<Plan> PushQueries { get; }

    /// <summary>Asks the cluster which nodes run each query. The result is used until the next call.</summary>
    Task RefreshAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <returns>Null for a query that does not run on any node.</returns>
    QueryStatus? StatusOf(string query);

    /// <summary>
    /// Collects, from every reachable node, the counts of records that its queries have read and written, grouped by
    /// topic.
    /// </summary>
    Task<ILookup<string, HostStatistic>> CountRecordsAsync(CancellationToken cancellation);

    /// <summary>Returns the query's tasks, as assigned to nodes at the last <see cref="RefreshAsync"/>.</summary>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyList<TaskMetadata>> TasksOfAsync(string query, CancellationToken cancellation);
}

/// <param name="ByNode">RUNNING, ERROR, PAUSED or UNRESPONSIVE, by the address of each node.</param>
/// <param name="Group">The consumer group whose members share the work.</param>
/// <param name="Errors">The most recent errors.</param>
/// <param name="Dropped">The records dropped on all reachable nodes; null for a paused query.</param>
internal sealed record QueryStatus(
    IReadOnlyDictionary<string, string> ByNode,
    string Group,
    IReadOnlyList<QueryError> Errors,
    DropReport? Dropped = null,
    WorkHealth? Health = null);
