using Milena.Coordinators.Groups.Sharing;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// Handles OffsetFetch in the layout of versions 8 to 10. <see cref="OffsetFetchForms"/> converts earlier versions.
/// </summary>
/// <remarks>
/// A response is sent only after all earlier records are committed. If the request sets <c>RequireStable</c>, a
/// partition with a pending offset in an open transaction gets UNSTABLE_OFFSET_COMMIT, and the client retries.
/// </remarks>
internal sealed class OffsetFetcher(GroupTable groups)
{
    private const long NoOffset = -1;
    private const int NoLeaderEpoch = -1;

    public void Handle(in CoordinatorRequest envelope, OffsetFetchRequest request, in Step step)
    {
        var response = new OffsetFetchResponse();
        foreach (var groupRequest in request.Groups)
        {
            groups.TryGet(groupRequest.GroupId, out var group);
            var error = group?.CheckFetch(groupRequest.MemberId, groupRequest.MemberEpoch) ?? ErrorCode.None;
            if (error != ErrorCode.None)
            {
                response.Groups.Add(new OffsetFetchResponse.OffsetFetchResponseGroup
                {
                    GroupId = groupRequest.GroupId,
                    ErrorCode = error,
                });
                continue;
            }

            // The offsets stored here for a share group only record what a mirror has copied.
            if (group is ShareGroup)
            {
                group = null;
            }

            var groupResponse = new OffsetFetchResponse.OffsetFetchResponseGroup
            {
                GroupId = groupRequest.GroupId,
                Topics = groupRequest.Topics is null
                    ? FetchAllOffsets(group)
                    : groupRequest.Topics.ConvertAll(topic => FetchTopicOffsets(group, topic)),
            };
            if (request.RequireStable && groups.PendingOffsets.HasAny(groupRequest.GroupId))
            {
                HideUnstableOffsets(groupResponse);
            }

            response.Groups.Add(groupResponse);
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private void HideUnstableOffsets(OffsetFetchResponse.OffsetFetchResponseGroup groupResponse)
    {
        foreach (var topic in groupResponse.Topics)
        {
            for (var index = 0; index < topic.Partitions.Count; index++)
            {
                var partition = topic.Partitions[index].PartitionIndex;
                if (groups.PendingOffsets.Has(groupResponse.GroupId, topic.Name, partition))
                {
                    topic.Partitions[index] = CreateNoOffsetResult(partition, ErrorCode.UnstableOffsetCommit);
                }
            }
        }
    }

    /// <summary>
    /// All offsets of a group. A topic name appears once for each topic id that was committed under it; the caller
    /// knows which of these topics still exists.
    /// </summary>
    private static List<OffsetFetchResponse.OffsetFetchResponseTopics> FetchAllOffsets(Group? group)
    {
        var topics = new List<OffsetFetchResponse.OffsetFetchResponseTopics>();
        if (group is null)
        {
            return topics;
        }

        foreach (var (name, partitions) in group.Offsets.Topics)
        {
            topics.AddRange(
                partitions.GroupBy(partition => partition.Value.TopicId).Select(
                    topic => new OffsetFetchResponse.OffsetFetchResponseTopics
                    {
                        Name = name,
                        TopicId = topic.Key,
                        Partitions = [.. topic.Select(partition => CreateOffsetResult(partition.Key, partition.Value))],
                    }));
        }

        return topics;
    }

    private static OffsetFetchResponse.OffsetFetchResponseTopics FetchTopicOffsets(
        Group? group, OffsetFetchRequest.OffsetFetchRequestTopics topic) => new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.PartitionIndexes.ConvertAll(partition => FetchOffset(group, topic, partition)),
        };

    private static OffsetFetchResponse.OffsetFetchResponsePartitions FetchOffset(
        Group? group, OffsetFetchRequest.OffsetFetchRequestTopics topic, int partition)
    {
        if (group is not null
            && group.Offsets.TryGet(topic.Name, partition, out var committed)
            && MatchesTopicId(committed, topic.TopicId))
        {
            return CreateOffsetResult(partition, committed);
        }

        return CreateNoOffsetResult(partition);
    }

    /// <summary>An offset of a deleted topic does not apply to a new topic with the same name.</summary>
    private static bool MatchesTopicId(in CommittedOffset committed, Guid topicId) =>
        committed.TopicId == Guid.Empty || topicId == Guid.Empty || committed.TopicId == topicId;

    private static OffsetFetchResponse.OffsetFetchResponsePartitions CreateOffsetResult(
        int partition, in CommittedOffset committed) => new()
        {
            PartitionIndex = partition,
            CommittedOffset = committed.Offset,
            CommittedLeaderEpoch = committed.LeaderEpoch,
            Metadata = committed.Metadata,
        };

    private static OffsetFetchResponse.OffsetFetchResponsePartitions CreateNoOffsetResult(
        int partition, ErrorCode error = ErrorCode.None) => new()
        {
            PartitionIndex = partition,
            CommittedOffset = NoOffset,
            CommittedLeaderEpoch = NoLeaderEpoch,
            Metadata = "",
            ErrorCode = error,
        };
}
