using Milena.Model;

namespace Milena.Operations.Partitions;

/// <summary>
/// Distributes partitions among brokers: evenly, moving few replicas, and across racks if there are enough.
/// </summary>
public static class ReassignmentPlan
{
    /// <param name="partitions">The current replicas of each partition, the preferred leader first.</param>
    /// <param name="brokers">The brokers that may hold them, with their racks.</param>
    /// <param name="replicas">How many brokers are to hold each partition; null for as many as now.</param>
    /// <returns>The new replicas of those partitions that change.</returns>
    /// <exception cref="ArgumentException">There are fewer brokers than replicas.</exception>
    public static IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> Make(
        IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> partitions,
        IReadOnlyDictionary<int, string?> brokers,
        int? replicas = null)
    {
        int GetReplicationFactor(IReadOnlyList<int> current) => replicas ?? current.Count;
        var max = partitions.Values.Select(GetReplicationFactor).DefaultIfEmpty().Max();
        if (max > brokers.Count || replicas < 1)
        {
            throw new ArgumentException(
                $"{brokers.Count} brokers cannot hold {max} replicas of each partition.", nameof(brokers));
        }

        // Each broker keeps at most the average number of replicas (rounded up), so that new brokers receive some.
        var maxReplicasPerBroker = brokers.Count == 0
            ? 0
            : (partitions.Values.Sum(GetReplicationFactor) + brokers.Count - 1) / brokers.Count;
        var replicaCounts = brokers.Keys.ToDictionary(broker => broker, _ => 0);
        var leaderCounts = brokers.Keys.ToDictionary(broker => broker, _ => 0);
        var retainedReplicas = new Dictionary<TopicPartition, List<int>>();
        foreach (var (partition, current) in SortPartitions(partitions))
        {
            retainedReplicas[partition] =
            [
                .. current.Where(
                    broker => replicaCounts.TryGetValue(broker, out var count) && count < maxReplicasPerBroker)
                    .Take(GetReplicationFactor(current)),
            ];
            retainedReplicas[partition].ForEach(broker => replicaCounts[broker]++);
        }

        var plan = new Dictionary<TopicPartition, IReadOnlyList<int>>();
        foreach (var (partition, current) in SortPartitions(partitions))
        {
            var chosen = retainedReplicas[partition];
            while (chosen.Count < GetReplicationFactor(current))
            {
                var racks = chosen.Select(broker => brokers[broker]).ToHashSet();
                var next = brokers.Keys.Except(chosen)
                    .OrderBy(broker => brokers[broker] is { } rack && racks.Contains(rack))
                    .ThenBy(broker => replicaCounts[broker])
                    .ThenBy(broker => broker)
                    .First();
                replicaCounts[next]++;
                chosen.Add(next);
            }

            // The first replica is the preferred leader. Keep the current one if possible, unless another broker leads
            // far fewer partitions.
            var leader = chosen.MinBy(broker =>
            {
                var currentLeaderBonus = broker == current[0] ? 1 : 0;
                return (leaderCounts[broker] - currentLeaderBonus, chosen.IndexOf(broker));
            });
            leaderCounts[leader]++;
            int[] ordered = [leader, .. chosen.Where(broker => broker != leader)];
            if (!ordered.SequenceEqual(current))
            {
                plan[partition] = ordered;
            }
        }

        return plan;
    }

    private static IEnumerable<KeyValuePair<TopicPartition, IReadOnlyList<int>>> SortPartitions(
        IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> partitions) =>
        partitions.OrderBy(partition => partition.Key.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Key.Partition);
}
