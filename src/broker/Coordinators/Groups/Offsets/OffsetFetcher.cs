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
/// A group that has an offset under a topic's name reads all of that topic. A partition without a valid offset was
/// added, was empty, or belongs to a recreated topic. It gets offset 0 if the client might otherwise skip its records.
/// </remarks>
internal sealed class OffsetFetcher(GroupTable groups)
{
    private const long NoOffset = -1;
    private const int NoLeaderEpoch = -1;

    public void Handle(in CoordinatorRequest envelope, OffsetFetchRequest request, in Step step)
    {
        var response = new OffsetFetchResponse();
        var mayResetToEnd = ClientDefaults.MayResetToEnd(envelope.ClientSoftwareName);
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

            if (group is not null && envelope.EmptyTopics is { } emptyTopics)
            {
                CommitEmptyTopics(group, emptyTopics, step);
            }

            var groupResponse = new OffsetFetchResponse.OffsetFetchResponseGroup
            {
                GroupId = groupRequest.GroupId,
                Topics = groupRequest.Topics is null
                    ? FetchAllOffsets(group)
                    : groupRequest.Topics.ConvertAll(topic => FetchTopicOffsets(group, topic)),
            };
            if (group is not null && groupRequest.Topics is not null && mayResetToEnd)
            {
                StartMissingPartitions(group, groupResponse, step);
            }

            if (request.RequireStable && groups.PendingOffsets.HasAny(groupRequest.GroupId))
            {
                HideUnstableOffsets(groupResponse);
            }

            response.Groups.Add(groupResponse);
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static void StartMissingPartitions(
        Group group, OffsetFetchResponse.OffsetFetchResponseGroup groupResponse, in Step step)
    {
        foreach (var topic in groupResponse.Topics)
        {
            if (step.Cluster.FindTopic(topic.TopicId) is not { } image || !group.Offsets.TryGetTopic(image.Name, out _))
            {
                continue;
            }

            foreach (var partition in topic.Partitions)
            {
                var index = partition.PartitionIndex;
                var hasOffset = OffsetCopyHandler.FindOffset(group, image.Name, image.Id, index) is not null;
                if (!hasOffset && image.Find(index) is not null)
                {
                    partition.CommittedOffset = 0;
                }
            }
        }
    }

    /// <summary>
    /// Makes a group known as the reader of topics that have no records yet, for which librdkafka commits nothing. In
    /// an empty topic, every reset policy chooses the same offset.
    /// </summary>
    private void CommitEmptyTopics(Group group, IReadOnlyDictionary<Guid, long> emptyTopics, in Step step)
    {
        // A plain commit would discard the pending offset of a transaction.
        if (group.State == GroupState.Empty || groups.PendingOffsets.HasAny(group.Id))
        {
            return;
        }

        foreach (var (topicId, endOffset) in emptyTopics)
        {
            if (step.Cluster.FindTopic(topicId) is { } topic
                && group.IsSubscribedTo(topic.Name)
                && !group.Offsets.TryGetTopic(topic.Name, out _))
            {
                var committed = new CommittedOffset(
                    endOffset, NoLeaderEpoch, Metadata: "", step.WallTimeMs, ExpireTimestampMs: null, topicId);
                group.Offsets.Set(topic.Name, partition: 0, committed);
                step.Effects.Append(OffsetRecords.OfOffset(group.Id, topic.Name, partition: 0, committed));
            }
        }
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
        if (OffsetCopyHandler.FindOffset(group, topic.Name, topic.TopicId, partition) is { } committed)
        {
            return CreateOffsetResult(partition, committed);
        }

        return CreateNoOffsetResult(partition);
    }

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
