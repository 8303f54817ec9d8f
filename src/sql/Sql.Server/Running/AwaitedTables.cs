using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Chooses the <see cref="Streams.StreamsOptions.AwaitedTables"/> of a persistent query.</summary>
internal static class AwaitedTables
{
    /// <summary>A join of tables waits for none, because it revises its results. So does a view.</summary>
    public static IReadOnlyCollection<string> Find(Plan plan)
    {
        if (plan.View is not null || plan.Sources[0].IsTable)
        {
            return [];
        }

        var topics = plan.Topology.InternalTopics.Keys;
        return [.. topics.Where(topic => topic.Contains(JoinSide.TableTopic, StringComparison.Ordinal))];
    }
}
