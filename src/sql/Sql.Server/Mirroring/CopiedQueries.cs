using System.Security.Cryptography;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Mirroring;

/// <summary>The rules for statements about queries that came by a mirror.</summary>
internal static class CopiedQueries
{
    /// <summary>
    /// Assigns new consumer groups to the copies without a state that a RESUME starts for the first time. Their old
    /// groups may have offsets of the source, which would skip the records from which they compute their state.
    /// </summary>
    /// <remarks>
    /// The suffix is random. A fixed name could already be in use on the source cluster, if the query was mirrored to
    /// it in the same way.
    /// </remarks>
    public static PauseOrResume WithNewGroups(PauseOrResume resume, Catalog catalog)
    {
        var resumedQueries = catalog.Queries.Where(query => resume.Id is null || query.Id == resume.Id);
        var groups = resumedQueries.Where(NeedsNewGroup)
            .ToDictionary(
                query => query.Id, query => $"{query.Group}_{RandomNumberGenerator.GetHexString(12, lowercase: true)}");
        return groups.Count > 0 ? resume with { NewGroups = groups } : resume;
    }

    /// <exception cref="SqlException">
    /// The statement resumes a copy before its cutover. That would end the copying of its offsets.
    /// </exception>
    public static async Task CheckResumeAsync(
        AdminClient admin, ResumeQuery resume, Catalog catalog, CancellationToken cancellation)
    {
        var copies = catalog.Queries.Where(query => query.IsPaused)
            .Where(query => resume.Id is null || query.Id == resume.Id)
            .ToList();
        var roles = await admin.DescribeStandbyAsync(
            copies.Select(query => query.Sink.Topic), brokerId: null, cancellation);
        if (copies.Find(query => roles.GetValueOrDefault(query.Sink.Topic).Role == SiteRole.Mirrored) is { } early)
        {
            throw new SqlException(
                $"The query {early.Id} came by a mirror, and would repeat the source's results. Cut over its topic "
                + "first: 'milena mirror status' says how.");
        }
    }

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
        if (replacedQueries.FirstOrDefault(query => query.IsUnstartedCopy && IsStateful(query)) is { } copy)
        {
            throw new SqlException(
                $"The query {copy.Id} came by a mirror and has no state here yet. RESUME or TERMINATE it before you replace it.");
        }
    }

    /// <summary>Whether a stateful copy has no saved start, as with a query of ksqlDB.</summary>
    public static bool NeedsNewGroup(Plan query) =>
        query is { IsUnstartedCopy: true, Begins: null } && IsStateful(query);

    public static bool IsStateful(Plan query) =>
        query.View is not null || query.Topology.Stores.Count > 0 || query.Topology.InternalTopics.Count > 0;
}
