using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>Turns an <see cref="AddQuery"/> into the query that runs, with its id, group and topology.</summary>
/// <param name="usedGroups">The consumer groups of all queries so far, including terminated queries.</param>
internal sealed class PlanFactory(Catalog catalog, IReadOnlySet<string> usedGroups)
{
    /// <param name="replaced">The query whose id, state and offsets it continues with; null for none.</param>
    /// <param name="number">The statement's number.</param>
    /// <param name="text">The statement's text.</param>
    /// <exception cref="SqlException">A source is missing, or this node has prepared an invalid query.</exception>
    public Plan Create(AddQuery add, Plan? replaced, long number, string text)
    {
        var id = replaced?.Id ?? FindUnusedQueryId(add, number);
        List<Source> sources = [.. add.SourceNames.Select(catalog.Find)];
        var plan = new Plan(id, new StreamsBuilder().Build(), add.Sink, sources)
        {
            Query = add.Query,
            View = add.View,
            Inputs = QueryInputs.Of(sources, add.View?.Query, catalog),
            CreatesSink = add.CreatesSink,
            Text = text,
            Settings = add.Settings,
            AlignsStreamToTable = add.AlignsStreamToTable,
            Repartitioning = add.Repartitioning,
            IsPaused = add.IsPaused,
            IsUnstartedCopy = add.IsPaused,
            Begins = add.Begins,
            // Never reuse a group: a terminated query with the same id may still have offsets and state in the cluster.
            Group = usedGroups.Contains(id) ? $"{id}_{number}" : id,
            Logs = add.Logs,
            CreatedAt = add.WrittenAt,
            Owner = add.Owner,
            IsTakenOver = add is { Begins: null, IsPaused: false },
            Outdated = add.Outdated,
        };
        return AddTopology(replaced is null ? plan : Inherit(plan, replaced, add.KeepsRepartitionColumns), add);
    }

    /// <summary>The new query processes the records that the replaced query has not read yet.</summary>
    private static Plan Inherit(Plan plan, Plan replaced, bool keepsRepartitionColumns) => plan with
    {
        AlignsStreamToTable = replaced.AlignsStreamToTable,
        Repartitioning = replaced.Repartitioning,
        AlwaysRepartitions = replaced.AlwaysRepartitions,
        FirstSource = keepsRepartitionColumns ? replaced.FirstSource ?? replaced.Sources[0] : null,
        IsUnstartedCopy = plan.IsPaused && replaced.IsUnstartedCopy,
        Begins = replaced.Begins,
        Group = replaced.Group,
        Logs = replaced.Logs,
        CreatedAt = replaced.CreatedAt ?? plan.CreatedAt,
        IsTakenOver = replaced.IsTakenOver,
        Rebuild = replaced.Rebuild,
        Outdated = replaced.Outdated ?? plan.Outdated,
    };

    /// <summary>
    /// A query that another node has accepted exists on every node. A node that cannot plan it keeps the empty
    /// topology, and records why.
    /// </summary>
    private Plan AddTopology(Plan plan, AddQuery add)
    {
        var isPreparedHere = add.Planned is not null || add.PlannedView is not null;
        try
        {
            var isPlannedAsItRuns = plan is { AlwaysRepartitions: false, FirstSource: null }
                && plan.AlignsStreamToTable == add.AlignsStreamToTable
                && plan.Repartitioning == add.Repartitioning;
            return QueryTopology.Build(plan, catalog, isPlannedAsItRuns ? add.Planned : null);
        }
        catch (SqlException e) when (!isPreparedHere && !FailureClassifier.IsTransient(e))
        {
            return plan with { Problem = e.Message };
        }
    }

    /// <summary>
    /// Finds an id that no query uses. The preferred id can be taken if another node saved the same id concurrently, or
    /// if statements were lost and a statement number is used again.
    /// </summary>
    private string FindUnusedQueryId(AddQuery add, long number)
    {
        var preferredId = add.IdAt(number);
        if (!IsInUse(preferredId))
        {
            return preferredId;
        }

        var numberedId = (add with { Id = null }).IdAt(number);
        var candidate = numberedId;
        for (var suffix = 2; IsInUse(candidate); suffix++)
        {
            candidate = $"{numberedId}_{suffix}";
        }

        return candidate;

        bool IsInUse(string id) => catalog.Queries.Any(query => query.Id == id);
    }
}
