using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Server.Status;

/// <summary>Finds the problems of a running query that need an operator. Thread-safe, except for refreshes.</summary>
/// <remarks>All users of the console see alerts, so the texts name no source and no column.</remarks>
internal sealed class QueryWarnings(Plan query, SqlOptions options, AdminClient admin)
{
    private volatile bool _hasFailedValues;

    /// <summary>Views and single tasks take keys from any partition. Windowed keys follow another rule.</summary>
    private bool NeedsPlacedKeys =>
        query is { View: null, Topology.HasOneTask: false } && query.Sources.All(source => source.Window is null);

    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        // A server with a file of statements refuses RESUME, so its operator could not end that alert.
        if (query.View is { Query.IsPostgres: true } && options.QueriesFile is null)
        {
            var committed = await admin.ListGroupOffsetsAsync(options.GroupOf(query), cancellation);
            _hasFailedValues = DropTotals.Read(committed, query).Failed > 0;
        }
    }

    /// <param name="raised">The warnings of the query's present run; null while it does not run.</param>
    public IEnumerable<ServiceWarning> List(ApplicationWarnings? raised, bool hasWrappedSum)
    {
        if (_hasFailedValues)
        {
            yield return CreateWarning(
                "failed values",
                $"The query {query.Id} cannot compute some values, and takes them as null.",
                "In psql, SELECT * FROM milena_queries names the expression. Correct the rows or the view. "
                    + $"{RecoveryPlanner.FormatResume(query)} KEEP STATE; accepts them.");
        }

        if (hasWrappedSum)
        {
            yield return CreateWarning(
                "wrapped sum",
                $"A sum of integers in the query {query.Id} has wrapped around, so it may be wrong.",
                $"{QueryDrops.WrappedSumAdvice} Then create the query again.");
        }

        if (NeedsPlacedKeys && raised?.HasWarning(WarningKind.MissedJoins) == true)
        {
            yield return CreateWarning(
                "missed joins",
                $"A join of the query {query.Id} misses matches, because its topics are partitioned differently.",
                "The node's log names them. Use a materialized view, or fill a new topic with Java's partitioner: "
                    + "in librdkafka, partitioner=murmur2_random.");
        }

        if (raised?.HasWarning(WarningKind.GrowingTopic) == true)
        {
            yield return CreateWarning(
                "growing topic",
                $"An internal topic of the query {query.Id} grows without bound, because it cannot be trimmed.",
                "The node's log names it. Give Service:sql the ACL Delete on it, and keep 'delete' in its "
                    + "cleanup.policy.");
        }
    }

    private ServiceWarning CreateWarning(string kind, string problem, string remedy) =>
        new($"{query.Id} {kind}", problem, remedy) { Query = query.Id };
}
