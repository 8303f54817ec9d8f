using Milena.Coordinators.Groups;
using Milena.Host.Modules;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Data.Modules;

/// <summary>
/// Connect and SQL share their work through consumer groups. Without a coordinator, a dead node's work stays RUNNING.
/// </summary>
public static class GroupCoordination
{
    /// <summary>Says in a sentence why the members of a group cannot be confirmed. It sends no request.</summary>
    /// <returns>Null if they can, and on a node without the broker role.</returns>
    public static string? FindCoordinatorProblem(this NodeContext node, string group)
    {
        if (node.Broker is not { } broker)
        {
            return null;
        }

        // The contact is not lost during an election, which every rolling restart causes.
        if (broker.Replicas.Contact.IsLost)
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
