using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using static Milena.Metadata.Controller.MirrorDecisions;

namespace Milena.Metadata.Controller;

/// <summary>
/// Stores the truncations that a mirror of this cluster orders for a failback. Each begins a leader epoch, whose leader
/// carries it out.
/// </summary>
internal static class TruncationDecision
{
    public static Decision Decide(MetadataImage image, AlterMirrorRequest request)
    {
        if (request.Topics is not [var wanted])
        {
            return Reject(ErrorCode.InvalidRequest, "A truncation names one topic.");
        }

        if (image.FindTopic(wanted.Name) is not { } topic || topic.Id != wanted.TopicId)
        {
            return Reject(ErrorCode.ResourceNotFound, $"The topic '{wanted.Name}' does not exist with this id.");
        }

        if (TopicNames.IsInternal(topic.Name) || image.Mirrors.Find(topic.Id) is { IsReadOnly: true })
        {
            return Reject(ErrorCode.PolicyViolation, $"The topic '{topic.Name}' is read-only.");
        }

        if (wanted.Truncations.Count > 0 && StatefulFeatures.FindTopic(topic.Name) is { IsSigned: true })
        {
            return Reject(
                ErrorCode.PolicyViolation,
                $"A truncation of '{topic.Name}' could bring back a removed plug-in. Fail back without this topic.");
        }

        var records = new List<IMessage>();
        var seenPartitions = new HashSet<int>();
        foreach (var truncation in wanted.Truncations)
        {
            var index = truncation.PartitionIndex;
            var hasRecords = truncation.Offset >= 0 && truncation.Offset < truncation.SavedEndOffset;
            if (topic.Find(index) is not { } partition || !hasRecords || !seenPartitions.Add(index))
            {
                return Reject(ErrorCode.InvalidRequest, $"The truncation of partition {index} is invalid.");
            }

            // Another leader may have other records at the saved offsets.
            if (truncation.LeaderEpoch != partition.LeaderEpoch || partition.Leader == PartitionRegistration.NoLeader)
            {
                return Reject(ErrorCode.InvalidUpdateVersion, $"The leader of {topic.Name}-{index} has changed.");
            }

            var range = new PartitionTruncation(truncation.LeaderEpoch, truncation.Offset, truncation.SavedEndOffset);
            records.Add(MirrorRecords.CreateTruncationRecord(topic.Id, index, new(range, partition.Leader)));
            records.Add(BeginEpochWithoutFollowers(topic.Id, index, partition));
        }

        return Accept(request.ValidateOnly ? [] : records, topics: []);
    }

    /// <summary>
    /// No follower may be elected until it has caught up again. It still has the removed records, or has compacted them
    /// and must copy the whole log.
    /// </summary>
    private static PartitionChangeRecord BeginEpochWithoutFollowers(
        Guid topicId, int index, PartitionRegistration partition)
    {
        return new PartitionChangeRecord
        {
            TopicId = topicId,
            PartitionId = index,
            Leader = partition.Leader,
            Isr = [partition.Leader],
            EligibleLeaderReplicas = partition.EligibleLeaderReplicas.IsEmpty ? null : [],
            LastKnownElr = partition.LastKnownElr.IsEmpty ? null : [],
        };
    }
}
