using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Describes the state that a query keeps in the cluster.</summary>
internal static class PlanState
{
    extension(Plan plan)
    {
        public bool HasState => plan.Topology.Stores.Count > 0 || plan.Topology.InternalTopics.Count > 0;

        /// <summary>
        /// Whether the results add up the input, so that one missed or repeated record falsifies them for good. Filters
        /// and ksqlDB's stream joins only miss or repeat that record's own results.
        /// </summary>
        public bool IsCumulative =>
            plan.Sink.IsTable || plan.Sink.View is not null || (plan.View is not null && plan.HasState);

        /// <summary>Whether the query has anything besides its offsets that could be rebuilt.</summary>
        public bool IsRebuildable => plan.HasState || plan.Sink.IsTable || plan.View is not null;

        public IEnumerable<string> ListRepartitionTopics(string group) =>
            plan.Topology.InternalTopics.Keys.Select(topic => $"{group}-{topic}");

        public IEnumerable<string> ListChangelogs(string group) =>
            plan.Topology.Stores.Where(store => store.Value.IsLogged).Select(store => $"{group}-{store.Key}-changelog");

        public IEnumerable<string> ListInternalTopics(string group) =>
            plan.ListRepartitionTopics(group).Concat(plan.ListChangelogs(group));
    }
}
