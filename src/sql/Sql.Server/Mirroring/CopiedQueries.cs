using System.Security.Cryptography;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Mirroring;

/// <summary>Keeps a query with state that a mirror has copied from starting in a group of the source.</summary>
/// <remarks>The mirror may have copied the offsets of that group, and never copies the state that belongs to them.</remarks>
internal static class CopiedQueries
{
    /// <summary>Names new groups for the queries that a RESUME starts for the first time.</summary>
    /// <remarks>The names are random, because the source may have got the query from another cluster in the same way.</remarks>
    public static PauseOrResume WithNewGroups(PauseOrResume resume, Catalog catalog)
    {
        var groups = catalog.Queries.Where(query => NeedsNewGroup(query) && (resume.Id ?? query.Id) == query.Id)
            .ToDictionary(query => query.Id, query => $"{query.Group}_{RandomNumberGenerator.GetHexString(12, lowercase: true)}");
        return groups.Count > 0 ? resume with { NewGroups = groups } : resume;
    }

    /// <exception cref="SqlException">The statement replaces such a query, and would start in its group.</exception>
    public static void CheckReplacement(Statement statement, Catalog catalog)
    {
        if (statement is CreateAs { OrReplace: true } create
            && catalog.Queries.FirstOrDefault(query => query.CreatesSink && query.Sink.Name == create.Name && NeedsNewGroup(query)) is { } copy)
        {
            throw new SqlException($"The query {copy.Id} came by a mirror and has no state here yet. RESUME or TERMINATE it before you replace it.");
        }
    }

    private static bool NeedsNewGroup(Plan query) =>
        query.IsUnstartedCopy && (query.Topology.Stores.Count > 0 || query.Topology.InternalTopics.Count > 0);
}
