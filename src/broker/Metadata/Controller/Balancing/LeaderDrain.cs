using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Moves leaders off a decommissioned broker before its replicas: this copies no data and relieves the broker at once.
/// </summary>
internal static class LeaderDrain
{
    /// <summary>
    /// Where a leaving broker is the leader or preferred leader, hands the partition to an in-sync replica that stays.
    /// Leaving brokers move to the end of the replica list.
    /// </summary>
    /// <param name="max">The maximum number of changes per call, so that not all leaders move at once.</param>
    public static List<IMessage> MoveLeadersAway(
        MetadataImage image, ControllerContext context, ImmutableSortedSet<int> leaving, int max)
    {
        var changes = context.CreatePartitionChanges(image, id => !leaving.Contains(id));
        var records = new List<IMessage>();
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length && records.Count < max; index++)
            {
                var partition = topic.Partitions[index];
                var needsHandover = leaving.Contains(partition.Replicas[0]) || leaving.Contains(partition.Leader);
                if (!needsHandover || Reassignment.IsInProgress(partition))
                {
                    continue;
                }

                var hasSuccessor = partition.Isr.Any(id => !leaving.Contains(id) && MayLead(image, partition, id));
                if (!hasSuccessor)
                {
                    continue;
                }

                var reordered = Reassignment.Begin(partition, OrderLeavingBrokersLast(partition, leaving));
                if (changes.ChangePartition(topic, index, partition, reordered) is { } record)
                {
                    records.Add(record);
                }
            }
        }

        return records;
    }

    private static ImmutableArray<int> OrderLeavingBrokersLast(
        PartitionRegistration partition, ImmutableSortedSet<int> leaving) =>
        [.. partition.Replicas.Where(id => !leaving.Contains(id)), .. partition.Replicas.Where(leaving.Contains)];

    private static bool MayLead(MetadataImage image, PartitionRegistration partition, int id) =>
        image.Brokers.TryGetValue(id, out var broker)
        && !broker.Fenced
        && !broker.InControlledShutdown
        && image.HasOnlineReplica(partition, id);
}
