using System.Globalization;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using static Milena.Metadata.Controller.MirrorDecisions;

namespace Milena.Metadata.Controller;

/// <summary>
/// Stores the truncations that a mirror of this cluster orders for a failback. Each begins a leader epoch, whose leader
/// carries it out.
/// </summary>
/// <remarks>The request has one topic. Its values map partitions to their <see cref="PartitionTruncation"/>.</remarks>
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

        var records = new List<IMessage>();
        var seenPartitions = new HashSet<int>();
        foreach (var value in wanted.Values)
        {
            var isNumber = int.TryParse(value.Name, NumberStyles.None, CultureInfo.InvariantCulture, out var index);
            var partition = isNumber ? topic.Find(index) : null;
            var truncation = PartitionTruncation.TryParse(value.Value);
            if (partition is null || truncation is null || !seenPartitions.Add(index))
            {
                return Reject(ErrorCode.InvalidRequest, $"The truncation of partition '{value.Name}' is invalid.");
            }

            // Another leader may have other records at the saved offsets.
            if (truncation.LeaderEpoch != partition.LeaderEpoch)
            {
                return Reject(ErrorCode.InvalidUpdateVersion, $"The leader of {topic.Name}-{index} has changed.");
            }

            records.Add(MirrorRecords.WriteTruncation(topic.Id, index, truncation));
            records.Add(
                new PartitionChangeRecord { TopicId = topic.Id, PartitionId = index, Leader = partition.Leader });
        }

        return Accept(request.ValidateOnly ? [] : records, topics: []);
    }
}
