using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Finds out whether the partitions of a table's keys make the aggregates or joins of a persistent query wrong.
/// Thread-safe.
/// </summary>
/// <remarks>
/// ksqlDB's planner treats each partition as a table of its own. Views and push queries do not depend on partitions.
/// </remarks>
internal sealed class MisplacedKeys(Plan plan)
{
    private const string Advice = "Use a materialized view, or give all producers of the table Java's partitioner: "
        + "in librdkafka, partitioner=murmur2_random.";

    /// <summary>Null if the placement of keys does not matter to the query.</summary>
    public PlacementEvidence? Evidence { get; } = CreateEvidence(plan);

    /// <summary>Null if nothing is known against the results. It names no source, as the user may not see it.</summary>
    public string? Problem
    {
        get
        {
            // An aggregate needs only that each key stays in one partition, whichever partitioner has chosen it.
            if (Evidence is { HasMixedPartitioners: true })
            {
                return "A table that the query groups or joins may have a key in several partitions, and the query "
                    + $"then takes it for several rows. {Advice}";
            }

            if (Evidence is { HasOtherPartitioner: true } && plan.Query.Joins.Count > 0)
            {
                return "A joined table has keys in other partitions than Java's partitioner chooses, so the join may "
                    + $"miss them. {Advice}";
            }

            return null;
        }
    }

    public WorkHealth? Health => Problem is { } problem ? new WorkHealth("MISPLACED", problem) : null;

    /// <summary>Learns what the other nodes and earlier runs have seen.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task RefreshAsync(AdminClient admin, string group, CancellationToken cancellation)
    {
        if (Evidence is not null)
        {
            Evidence.Restore(await admin.ListGroupOffsetsAsync(group, cancellation));
        }
    }

    private static PlacementEvidence? CreateEvidence(Plan plan)
    {
        if (plan.View is not null || plan.Topology.HasOneTask || plan.Query is { GroupBy.Count: 0, Joins.Count: 0 })
        {
            return null;
        }

        // A windowed key is placed without its window, and a view keeps each of its keys in one partition.
        var topics = plan.Sources.Where(source => source is { IsTable: true, Window: null, IsMaintained: false })
            .Select(table => table.Topic)
            .ToList();
        return topics.Count == 0 ? null : new PlacementEvidence(topics);
    }
}
