using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Entities;

/// <summary>What nodes know of the queries that they run.</summary>
internal interface IQueryView
{
    /// <summary>The push queries that clients are reading now. Their sinks are not in the catalog.</summary>
    IReadOnlyList<Plan> PushQueries { get; }

    /// <summary>Asks the cluster which nodes run each query. The result is used until the next call.</summary>
    Task RefreshAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <returns>Null for a query that does not run on any node.</returns>
    QueryStatus? StatusOf(string query);

    /// <summary>
    /// What the queries on each node that responds have read from topics and written to them, by topic.
    /// </summary>
    Task<ILookup<string, HostStatistic>> CountRecordsAsync(CancellationToken cancellation);

    /// <summary>The tasks of a query that nodes had at the last <see cref="RefreshAsync"/>.</summary>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyList<TaskMetadata>> TasksOfAsync(string query, CancellationToken cancellation);
}

/// <param name="ByNode">RUNNING, ERROR, PAUSED or UNRESPONSIVE, by the address of each node.</param>
/// <param name="Group">The consumer group whose members share the work.</param>
/// <param name="Errors">The most recent errors.</param>
/// <param name="Dropped">Of all nodes that respond; null for a paused query.</param>
internal sealed record QueryStatus(
    IReadOnlyDictionary<string, string> ByNode,
    string Group,
    IReadOnlyList<QueryError> Errors,
    DropReport? Dropped = null,
    WorkHealth? Health = null);
