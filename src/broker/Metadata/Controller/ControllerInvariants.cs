using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller;

/// <summary>The invariants that every decision of the controller must preserve.</summary>
/// <remarks>
/// Only the changes of a decision are checked. Records replayed from the log are not checked, because another version
/// may have written them.
/// </remarks>
internal static class ControllerInvariants
{
    /// <param name="after">The image that <paramref name="delta"/> has produced.</param>
    public static void CheckDecision(MetadataDelta delta, MetadataImage after, InvariantCheck check)
    {
        var before = delta.Base;
        check(after.Offset > before.Offset);

        // Otherwise two producers could get the same id.
        check(after.NextProducerId >= before.NextProducerId);

        CheckBrokers(before, after, check);
        foreach (var topicId in delta.ChangedTopics)
        {
            CheckTopic(before.FindTopic(topicId), after.TopicsById[topicId], after, check);
        }
    }

    private static void CheckBrokers(MetadataImage before, MetadataImage after, InvariantCheck check)
    {
        foreach (var previous in before.Brokers.Values)
        {
            // The broker epoch fences the requests of an earlier process.
            if (after.Brokers.TryGetValue(previous.Id, out var broker)
                && broker.IncarnationId != previous.IncarnationId)
            {
                check(broker.Epoch > previous.Epoch);
            }

            // A broker loses its leaderships in the same batch that fences, stops or unregisters it.
            if (IsActive(before, previous.Id) && !IsActive(after, previous.Id))
            {
                check(!LeadsAnyPartition(after, previous.Id));
            }
        }
    }

    private static void CheckTopic(
        TopicImage? previousTopic, TopicImage topic, MetadataImage image, InvariantCheck check)
    {
        foreach (var (index, partition) in topic.Partitions.Index())
        {
            var previous = previousTopic?.Find(index);
            if (ReferenceEquals(previous, partition))
            {
                continue;
            }

            // A decision need not repair a partition that was already inconsistent in the log.
            if (previous is null || HasConsistentReplicaSets(previous))
            {
                CheckReplicaSets(partition, check);
            }

            if (previous is not null)
            {
                CheckEpochs(previous, partition, check);
            }

            if (partition.Leader != PartitionRegistration.NoLeader && partition.Leader != previous?.Leader)
            {
                check(IsActive(image, partition.Leader));
            }
        }
    }

    private static void CheckReplicaSets(PartitionRegistration partition, InvariantCheck check)
    {
        var replicas = partition.Replicas;
        check(!replicas.IsEmpty && AreDistinct(replicas));
        check(AreDistinct(partition.Isr) && partition.Isr.All(replicas.Contains));
        check(partition.Leader == PartitionRegistration.NoLeader || partition.Isr.Contains(partition.Leader));
        check(partition.EligibleLeaderReplicas.All(replicas.Contains));
        check(!partition.EligibleLeaderReplicas.Any(partition.Isr.Contains));
        check(partition.AddingReplicas.All(replicas.Contains));
        check(partition.RemovingReplicas.All(replicas.Contains));
        check(!partition.AddingReplicas.Any(partition.RemovingReplicas.Contains));
    }

    private static void CheckEpochs(
        PartitionRegistration previous, PartitionRegistration partition, InvariantCheck check)
    {
        // The partition epoch fences an ISR proposal that is based on the previous state.
        check(partition.PartitionEpoch > previous.PartitionEpoch);

        // A mirror request can set an arbitrarily high leader epoch, which may then overflow. Skip the checks then.
        if (partition.LeaderEpoch < 0)
        {
            return;
        }

        // The leader epoch fences the previous leader, and removed replicas.
        var needsNewEpoch = partition.Leader != previous.Leader || !previous.Replicas.All(partition.Replicas.Contains);
        check(partition.LeaderEpoch >= previous.LeaderEpoch);
        check(!needsNewEpoch || partition.LeaderEpoch > previous.LeaderEpoch);
    }

    private static bool HasConsistentReplicaSets(PartitionRegistration partition)
    {
        var isConsistent = true;
        CheckReplicaSets(partition, (holds, _) => isConsistent &= holds);
        return isConsistent;
    }

    private static bool AreDistinct(ImmutableArray<int> brokerIds) => brokerIds.Distinct().Count() == brokerIds.Length;

    private static bool IsActive(MetadataImage image, int brokerId) =>
        image.Brokers.GetValueOrDefault(brokerId) is { Fenced: false, InControlledShutdown: false };

    private static bool LeadsAnyPartition(MetadataImage image, int brokerId) =>
        image.TopicsById.Values.Any(topic => topic.Partitions.Any(partition => partition.Leader == brokerId));
}
