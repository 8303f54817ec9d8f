using System.Security.Cryptography;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Mirroring;

/// <summary>
/// Prevents a mirrored stateful query from starting in the consumer group that it used on the source cluster.
/// </summary>
/// <remarks>
/// A mirror may copy that group's offsets, but it never copies the query's state. Starting in that group would
/// therefore skip the records needed to rebuild the state.
/// </remarks>
internal static class CopiedQueries
{
    /// <summary>
    /// Assigns new consumer groups to the mirrored stateful queries that a RESUME starts for the first time.
    /// </summary>
    /// <remarks>
    /// The suffix is random. A fixed name could already be in use on the source cluster, if the query was mirrored to
    /// it in the same way.
    /// </remarks>
    /// <exception cref="SqlException">
    /// The statement names the query of a mirrored view. RESUME ALL is not rejected, but the view's query then fails if
    /// its topic already has rows.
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

    /// <exception cref="SqlException">
    /// The statement replaces a mirrored stateful query that has not started yet, and would inherit its consumer group.
    /// </exception>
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
