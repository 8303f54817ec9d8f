using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;

namespace Milena.Sql.Server.Running;

/// <summary>What this node knows about each query: the state of its own part, and which other nodes run the query.</summary>
/// <param name="address">The address at which clients reach this node.</param>
internal sealed class QueryView(string address, ClusterHost host, ReaderQueries readers, Func<Catalog> catalog, OtherNodes others) : IQueryView
{
    private const string Running = "RUNNING";
    private const string Error = "ERROR";

    public IReadOnlyList<Plan> PushQueries => readers.Running;

    /// <summary>The errors of a node's failed queries that are waiting to restart, by query id.</summary>
    public static IReadOnlyDictionary<string, QueryError> FailuresOf(ClusterHost host) =>
        host.Queries.Where(query => query.Value is { HasFailed: true, LastError: not null })
            .ToDictionary(query => query.Key, query => ErrorOf(query.Value.LastError!.Value));

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        try
        {
            await others.RefreshAsync(catalog().Queries, cancellation);
        }
        catch (ClientException)
        {
            // If the cluster does not answer, this node still reports its own part.
        }
    }

    public QueryStatus? StatusOf(string query)
    {
        if (host.Queries.GetValueOrDefault(query) is { } running)
        {
            // UNRESPONSIVE is a node that runs other queries, but not this one, and reports no failure. Its part is about to start, or
            // the node does not answer.
            var byNode = others.Known.Keys.Union(others.Failures.Keys).ToDictionary(
                node => node,
                node => others.Known.GetValueOrDefault(node)?.ContainsKey(query) == true ? Running
                    : others.Failures.GetValueOrDefault(node)?.ContainsKey(query) == true ? Error
                    : "UNRESPONSIVE");
            byNode[address] = running.HasFailed ? Error : Running;
            var elsewhere = others.Failures.Where(node => node.Value.ContainsKey(query))
                .Select(node => node.Value[query] with { ErrorMessage = $"{node.Key}: {node.Value[query].ErrorMessage}" });
            return new QueryStatus(
                byNode, running.ApplicationId, [.. running.LastError is { } error ? [ErrorOf(error)] : Array.Empty<QueryError>(), .. elsewhere]);
        }

        return catalog().Queries.FirstOrDefault(plan => plan.Id == query) is { IsPaused: true } paused
            ? new QueryStatus(
                others.Known.Keys.Union(others.Failures.Keys).Append(address).ToDictionary(node => node, _ => "PAUSED"), host.GroupOf(paused), [])
            : readers.Running.Any(plan => plan.Id == query) ? new QueryStatus(new Dictionary<string, string> { [address] = Running }, "", []) : null;
    }

    private static QueryError ErrorOf((DateTimeOffset At, string Message) error) => new(error.At.ToUnixTimeMilliseconds(), error.Message, "UNKNOWN");
}
