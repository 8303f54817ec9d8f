using Milena.Coordinators.Groups.Sharing;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// CopyGroupOffsets: a mirror reads and sets the offsets of groups on its topics, also while the groups have members.
/// </summary>
/// <remarks>
/// The mirror decides which offset is valid. Each change is a compare-and-set: it is skipped unless the stored offset
/// is the one that the mirror has read. So neither a slow mirror nor two concurrent mirrors overwrite a later offset.
/// The share coordinators store the offsets of a share group. This coordinator only records which of those offsets the
/// mirror has copied.
/// </remarks>
internal sealed class OffsetCopyHandler(GroupSettings settings, GroupTable groups, ShareGroups shareGroups)
{
    private const long NoOffset = -1;

    /// <summary>The offset of a partition, unless it was committed for an earlier topic of the same name.</summary>
    public static CommittedOffset? FindOffset(Group? group, string topic, Guid topicId, int partition)
    {
        if (group is null || !group.Offsets.TryGet(topic, partition, out var committed))
        {
            return null;
        }

        var isSameTopic = committed.TopicId == topicId || committed.TopicId == Guid.Empty;
        return isSameTopic ? committed : null;
    }

    public void Handle(in CoordinatorRequest envelope, CopyGroupOffsetsRequest request, in Step step)
    {
        var response = new CopyGroupOffsetsResponse();
        var remainingBytes = (long)settings.MaxBatchBytes;
        foreach (var groupRequest in request.Groups)
        {
            groups.TryGet(groupRequest.GroupId, out var group);
            var result = new CopyGroupOffsetsResponse.CopiedGroup
            {
                GroupId = groupRequest.GroupId,
                ErrorCode = ValidateChanges(group, groupRequest),
            };
            response.Groups.Add(result);
            if (result.ErrorCode != ErrorCode.None)
            {
                continue;
            }

            foreach (var change in groupRequest.Changes)
            {
                if (!TryApplyChange(ref group, groupRequest, change, ref remainingBytes, step))
                {
                    result.Skipped++;
                }
            }

            DescribeMirroredOffsets(group, result, step);
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static ErrorCode ValidateChanges(Group? group, CopyGroupOffsetsRequest.GroupChanges groupRequest)
    {
        if (groupRequest.GroupId.Length == 0 || Names.IsTooLong(groupRequest.GroupId))
        {
            return ErrorCode.InvalidGroupId;
        }

        if (groupRequest.Changes.Exists(change => Names.IsTooLong(change.Metadata)))
        {
            return ErrorCode.OffsetMetadataTooLarge;
        }

        var isOfOtherKind = group is not null && groupRequest.IsShare != (group is ShareGroup);
        if (groupRequest.Changes.Count > 0 && isOfOtherKind)
        {
            return ErrorCode.GroupIdNotFound;
        }

        return ErrorCode.None;
    }

    private static void DescribeMirroredOffsets(
        Group? group, CopyGroupOffsetsResponse.CopiedGroup response, in Step step)
    {
        if (group is null)
        {
            return;
        }

        response.Type = group.Type;
        response.HasMembers = group.State != GroupState.Empty;
        foreach (var (name, partitions) in group.Offsets.Topics)
        {
            if (step.Cluster.FindTopic(name) is not { } topic || step.Cluster.Mirrors.Find(topic.Id) is null)
            {
                continue;
            }

            var isRead = response.HasMembers && group.IsSubscribedTo(name);
            response.Offsets.AddRange(
                partitions.Where(partition => FindOffset(group, name, topic.Id, partition.Key) is not null)
                    .Select(partition => new CopyGroupOffsetsResponse.PartitionOffset
                    {
                        Topic = name,
                        PartitionIndex = partition.Key,
                        Offset = partition.Value.Offset,
                        Metadata = partition.Value.Metadata,
                        SourceOffset = partition.Value.SourceOffset,
                        IsCopied = partition.Value.IsCopied,
                        IsRead = isRead,
                    }));
        }
    }

    private bool TryApplyChange(
        ref Group? group,
        CopyGroupOffsetsRequest.GroupChanges groupRequest,
        CopyGroupOffsetsRequest.OffsetChange change,
        ref long remainingBytes,
        in Step step)
    {
        if (step.Cluster.FindTopic(change.TopicId) is not { } topic || topic.Find(change.PartitionIndex) is null)
        {
            return false;
        }

        if (step.Cluster.Mirrors.Find(topic.Id)?.Epoch != change.TopicEpoch)
        {
            return false;
        }

        // A non-transactional record would discard the pending offset of an open transaction for this partition.
        if (groups.PendingOffsets.Has(groupRequest.GroupId, topic.Name, change.PartitionIndex))
        {
            return false;
        }

        var former = FindOffset(group, topic.Name, topic.Id, change.PartitionIndex);
        if (!IsExpectedState(former, change))
        {
            return false;
        }

        var next = CreateChangedOffset(former, change, topic.Id, step.WallTimeMs);
        remainingBytes -= OffsetRecords.MaxBytesOfOffset(groupRequest.GroupId, topic.Name, next.Metadata)
            + OffsetRecords.MaxBytesOfSource;
        if (group is null && groupRequest.IsShare)
        {
            // The new group's record has the group id and fewer other fields than an offset's.
            remainingBytes -= OffsetRecords.MaxBytesOfOffset(groupRequest.GroupId, topic.Name, next.Metadata);
        }

        if (remainingBytes < 0)
        {
            return false;
        }

        group ??= groupRequest.IsShare
            ? shareGroups.CreateEmptyGroup(groupRequest.GroupId, step)
            : groups.GetOrCreateForOffsets(groupRequest.GroupId);
        group.Offsets.Set(topic.Name, change.PartitionIndex, next);
        step.Effects.Append(OffsetRecords.OfOffset(group.Id, topic.Name, change.PartitionIndex, next));
        return true;
    }

    private static bool ChangesOnlySourceOffset(CopyGroupOffsetsRequest.OffsetChange change) =>
        change.Offset == NoOffset;

    private static bool IsExpectedState(CommittedOffset? stored, CopyGroupOffsetsRequest.OffsetChange change)
    {
        var sourceOffset = stored?.SourceOffset ?? NoOffset;
        if (sourceOffset != change.FormerSourceOffset)
        {
            return false;
        }

        if (ChangesOnlySourceOffset(change))
        {
            return stored is not null;
        }

        var offset = stored?.Offset ?? NoOffset;
        var isCopied = stored?.IsCopied ?? false;
        return offset == change.FormerOffset && isCopied == change.WasCopied;
    }

    private static CommittedOffset CreateChangedOffset(
        CommittedOffset? former, CopyGroupOffsetsRequest.OffsetChange change, Guid topicId, long nowMs)
    {
        if (ChangesOnlySourceOffset(change))
        {
            // Drop the expiry time, because the record version that stores it has no field for the source offset.
            return former!.Value with
            {
                SourceOffset = change.SourceOffset,
                ExpireTimestampMs = null,
                TopicId = topicId,
            };
        }

        // The source's leader epochs mean nothing in this cluster's logs.
        return new CommittedOffset(
            change.Offset, LeaderEpoch: -1, change.Metadata, nowMs, ExpireTimestampMs: null, topicId)
        {
            SourceOffset = change.SourceOffset,
            IsCopied = change.IsCopied,
        };
    }
}
