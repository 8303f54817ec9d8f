using System.Security.Cryptography;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Mirroring;

/// <summary>Keeps a mirrored stateful query from starting in the consumer group that it had at the source.</summary>
/// <remarks>
/// The mirror may have copied the offsets of that group, and never copies the state that belongs to them.
/// </remarks>
internal static class CopiedQueries
{
    /// <summary>Names new groups for the queries that a RESUME starts for the first time.</summary>
    /// <remarks>
    /// The names are random, because the source may have got the query from another cluster in the same way.
    /// </remarks>
    /// <exception cref="SqlException">
    /// It names a view. After RESUME ALL, such a query fails if its topic has rows.
    /// </exception>
    public static PauseOrResume WithNewGroups(PauseOrResume resume, Catalog catalog)
    {
        var resumedQueries = catalog.Queries.Where(query => resume.Id is null || query.Id == resume.Id);
        var view = resumedQueries.FirstOrDefault(query => query is { IsUnstartedCopy: true, View: not null });
        if (resume.Id is not null && view is not null)
        {
            throw new SqlException($"The query {view.Id} came by a mirror. {FormatViewAdvice(view)}");
        }

        var groups = resumedQueries.Where(NeedsNewGroup)
            .ToDictionary(
                query => query.Id, query => $"{query.Group}_{RandomNumberGenerator.GetHexString(12, lowercase: true)}");
        return groups.Count > 0 ? resume with { NewGroups = groups } : resume;
    }

    public static string FormatViewAdvice(Plan query) =>
        $"Its state is not copied, and its rows cannot be continued without it. After the cutover of {query.Sink.Topic}, drop {query.Sink.Name} "
            + "with its topic, and create it again.";

    /// <exception cref="SqlException">The statement replaces such a query, and would start in its group.</exception>
    public static void CheckReplacement(Statement statement, Catalog catalog)
    {
        if (statement is not CreateAs { OrReplace: true } create)
        {
            return;
        }

        var replacedQueries = catalog.Queries.Where(query => query.CreatesSink && query.Sink.Name == create.Name);
        if (replacedQueries.FirstOrDefault(NeedsNewGroup) is { } copy)
        {
            throw new SqlException(
                $"The query {copy.Id} came by a mirror and has no state here yet. RESUME or TERMINATE it before you replace it.");
        }
    }

    private static bool NeedsNewGroup(Plan query) => query.IsUnstartedCopy && IsStateful(query);

    private static bool IsStateful(Plan query) =>
        query.View is not null || query.Topology.Stores.Count > 0 || query.Topology.InternalTopics.Count > 0;
}
