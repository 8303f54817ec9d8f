using Milena.Coordinators.Groups;
using Milena.Host.Modules;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Data.Modules;

/// <summary>
/// Detects that a consumer group has no working coordinator. Connect and SQL distribute their work through groups, so
/// without a coordinator, the work of a dead node is still reported as RUNNING.
/// </summary>
public static class GroupCoordination
{
    /// <summary>Returns a sentence that explains why a group's members cannot be confirmed. Sends no request.</summary>
    /// <returns>Null if no problem is known, or if this node does not have the broker role.</returns>
    public static string? FindCoordinatorProblem(this NodeContext node, string group)
    {
        if (node.OwnBroker is not { } broker)
        {
            return null;
        }

        // This stays false during a quorum election, so a rolling restart reports no problem.
        if (broker.HasLostQuorum)
        {
            return "The node hears no leader of the metadata quorum.";
        }

        if (broker.Metadata.Current.FindTopic(TopicNames.ConsumerOffsets) is not { } offsetsTopic)
        {
            return null;
        }

        var partitions = offsetsTopic.Partitions;
        var groupPartition = partitions[GroupCoordinator.PartitionFor(group, partitions.Length)];
        if (groupPartition.Leader == PartitionRegistration.NoLeader)
        {
            return $"Its group has no coordinator, because a partition of {TopicNames.ConsumerOffsets} has no leader.";
        }

        return null;
    }
}
