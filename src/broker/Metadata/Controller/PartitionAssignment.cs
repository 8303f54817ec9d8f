using System.Collections.Immutable;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Assigns brokers to a new partition, automatically or as the request says, and builds its record.</summary>
public static class PartitionAssignment
{
    /// <summary>
    /// The limit per request. The records of more partitions would not fit into one atomic metadata append.
    /// </summary>
    public const int MaxNewPartitions = 10_000;

    /// <summary>
    /// Whether the controller may place new replicas on the broker: it is active, is not leaving, and has a log
    /// directory that is not cordoned.
    /// </summary>
    public static bool AcceptsReplicas(MetadataImage image, BrokerRegistration broker) =>
        broker is { Fenced: false, InControlledShutdown: false, IsCordoned: false }
        && !BalancerSettings.IsLeaving(image, broker.Id);

    /// <param name="partitions">The number of partitions that this topic asks for.</param>
    /// <param name="before">The number of partitions that earlier topics of the request received.</param>
    public static string? CheckCount(int partitions, int before)
    {
        if (partitions > MaxNewPartitions - before)
        {
            return $"One request may create {MaxNewPartitions} partitions, and {partitions} after {before} are more. Split the request.";
        }

        return null;
    }

    /// <summary>Chooses the brokers for new partitions automatically.</summary>
    public static (ErrorCode Error, string Message) PlaceNew(
        MetadataImage image,
        int partitions,
        int replicationFactor,
        ControllerContext context,
        out ImmutableArray<ImmutableArray<int>> assignment)
    {
        assignment = [];
        var usable = image.Brokers.Values.Where(broker => AcceptsReplicas(image, broker)).ToList();
        if (replicationFactor > usable.Count)
        {
            var down = image.Brokers.Values.Where(broker => broker.Fenced).Select(broker => broker.Id).Order().ToList();
            var advice = down.Count > 0
                ? $"Start the broker(s) {string.Join(", ", down)}, which are down, or leave the factor unset."
                : "Lower it, or add brokers.";
            return (ErrorCode.InvalidReplicationFactor,
                $"The replication factor {replicationFactor} needs as many brokers, and only {usable.Count} broker(s) "
                    + $"are registered with a log directory that takes new replicas. {advice}");
        }

        assignment = ReplicaPlacer.Place(usable, partitions, replicationFactor, context.Random.Next(usable.Count));
        return (ErrorCode.None, "");
    }

    /// <summary>Validates the replica assignment of a CreateTopics request, and orders it by partition.</summary>
    public static (ErrorCode Error, string Message) TakeManual(
        MetadataImage image,
        List<CreateTopicsRequest.CreatableReplicaAssignment> manual,
        out ImmutableArray<ImmutableArray<int>> assignment)
    {
        assignment = [];
        var byIndex = manual.OrderBy(partition => partition.PartitionIndex).ToList();
        for (var index = 0; index < byIndex.Count; index++)
        {
            if (byIndex[index].PartitionIndex != index)
            {
                if (index > 0 && byIndex[index].PartitionIndex == index - 1)
                {
                    return (ErrorCode.InvalidReplicaAssignment, $"The assignment lists partition {index - 1} twice.");
                }

                return (ErrorCode.InvalidReplicaAssignment,
                    $"The assignment lacks partition {index}. Number the partitions from 0, without gaps.");
            }
        }

        return TakeManual(
            image, [.. byIndex.Select(partition => partition.BrokerIds)], byIndex[0].BrokerIds.Count, out assignment);
    }

    /// <summary>Validates an explicit replica list for each partition.</summary>
    /// <param name="replicationFactor">The number of replicas that every partition of the topic has.</param>
    /// <param name="held">
    /// For a reassignment, the current replicas, which may stay on cordoned brokers. Omitted for new partitions.
    /// </param>
    public static (ErrorCode Error, string Message) TakeManual(
        MetadataImage image,
        IReadOnlyList<List<int>> manual,
        int replicationFactor,
        out ImmutableArray<ImmutableArray<int>> assignment,
        ImmutableArray<int> held = default)
    {
        assignment = [];
        foreach (var replicas in manual)
        {
            if (replicas.Count == 0)
            {
                return (ErrorCode.InvalidReplicaAssignment,
                    "The assignment gives a partition no replicas. Name at least one broker.");
            }

            if (replicas.Distinct().Count() != replicas.Count)
            {
                return (ErrorCode.InvalidReplicaAssignment,
                    $"The assignment names broker {replicas.GroupBy(id => id).First(group => group.Count() > 1).Key} twice for one partition.");
            }

            var unknown = replicas.FindIndex(id => !image.Brokers.ContainsKey(id));
            if (unknown >= 0)
            {
                return (ErrorCode.InvalidReplicaAssignment,
                    $"The assignment names broker {replicas[unknown]}, which is not registered.");
            }

            var cordoned = replicas.FindIndex(
                id => image.Brokers[id].IsCordoned && (held.IsDefault || !held.Contains(id)));
            if (cordoned >= 0)
            {
                return (ErrorCode.InvalidReplicaAssignment,
                    $"The assignment names broker {replicas[cordoned]}, and none of its log directories takes new replicas.");
            }

            if (held.IsDefault
                && !replicas.Exists(id => image.Brokers[id] is { Fenced: false, InControlledShutdown: false }))
            {
                // Only replicas on active brokers begin in sync. Without one, the partition would never get a leader.
                return (ErrorCode.InvalidReplicaAssignment,
                    "The assignment leaves a partition without a leader: each of its brokers is fenced or stopping. Add a running broker.");
            }

            if (replicas.Count != replicationFactor)
            {
                return (ErrorCode.InvalidReplicaAssignment,
                    $"The assignment gives one partition {replicas.Count} replica(s) and others {replicationFactor}. Give all the same number.");
            }
        }

        assignment = [.. manual.Select(replicas => replicas.ToImmutableArray())];
        return (ErrorCode.None, "");
    }

    /// <summary>
    /// The record of a partition that starts empty: all unfenced replicas are in sync, the first of them leads.
    /// </summary>
    public static PartitionRecord NewPartition(
        MetadataImage image, Guid topicId, int index, ImmutableArray<int> replicas)
    {
        var inSync = replicas.Where(
            id => image.Brokers.TryGetValue(id, out var broker)
                && !broker.Fenced
                && !broker.InControlledShutdown).ToList();
        return new PartitionRecord
        {
            PartitionId = index,
            TopicId = topicId,
            Replicas = [.. replicas],
            Isr = inSync,
            Leader = inSync.Count == 0 ? PartitionRegistration.NoLeader : inSync[0],
            LeaderEpoch = 0,
            PartitionEpoch = 0,
            Directories =
            [
                .. replicas.Select(id => image.Brokers.GetValueOrDefault(id)?.OnlyDirectory ?? DirectoryIds.Unassigned),
            ],
        };
    }
}
