using Milena.Metadata.Image;
using Milena.Replication;

namespace Milena.Broker.Fetching;

/// <summary>
/// Chooses a follower for a consumer to read from, like Kafka's rack-aware selector: an in-sync replica in the
/// consumer's rack that has reached the fetch offset (KIP-392).
/// </summary>
internal sealed class RackAwareReplicaSelector(BrokerContext broker)
{
    /// <returns>Null if the consumer should stay with this replica, or if this replica is not the leader.</returns>
    public int? Find(Replica replica, long fetchOffset, string rack)
    {
        if (!replica.Leadership.IsLeader
            || FindRack(broker.BrokerId) == rack
            || FindRegistration(replica) is not { } partition)
        {
            return null;
        }

        int? best = null;
        foreach (var candidate in partition.Isr)
        {
            var isEligible = replica.FollowerEnd(candidate) >= fetchOffset && FindRack(candidate) == rack;
            if (!isEligible)
            {
                continue;
            }

            if (best is null || replica.FollowerEnd(candidate) > replica.FollowerEnd(best.Value))
            {
                best = candidate;
            }
        }

        return best;
    }

    private string? FindRack(int brokerId)
    {
        if (!broker.Image.Brokers.TryGetValue(brokerId, out var registration) || registration.Fenced)
        {
            return null;
        }

        return registration.Rack;
    }

    private PartitionRegistration? FindRegistration(Replica replica) =>
        broker.Image.FindTopic(replica.Id.TopicId)?.Find(replica.Id.Partition);
}
