using Milena.Coordinators.Groups.Sharing;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>CopyGroupOffsets: a mirror reads and sets the offsets of groups on its topics, also while the groups have members.</summary>
/// <remarks>
/// The mirror decides which offset holds. Each change names the state that it was decided on, and is skipped if that state is gone: so neither a
/// slow mirror nor two at once overwrite a later offset. A share group has its offsets at the share coordinators, and here only what was copied.
/// </remarks>
internal sealed class OffsetCopyHandler(GroupSettings settings, GroupTable groups)
{
    private const long None = -1;

    /// <summary>The offset of a partition, unless it was committed for an earlier topic of the same name.</summary>
    public static CommittedOffset? Find(Group? group, string topic, Guid topicId, int partition) =>
        group is not null && group.Offsets.TryGet(topic, partition, out var found) && (found.TopicId == topicId || found.TopicId == Guid.Empty)
            ? found
            : null;

    public void Handle(in CoordinatorRequest envelope, CopyGroupOffsetsRequest request, in Step step)
    {
        var response = new CopyGroupOffsetsResponse();
        var budget = (long)settings.MaxBatchBytes;
        foreach (var asked in request.Groups)
        {
            groups.TryGet(asked.GroupId, out var group);
            var result = new CopyGroupOffsetsResponse.CopiedGroup { GroupId = asked.GroupId, ErrorCode = Check(group, asked) };
            response.Groups.Add(result);
            if (result.ErrorCode != ErrorCode.None)
            {
                continue;
            }

            foreach (var change in asked.Changes)
            {
                result.Skipped += TryApply(ref group, asked, change, ref budget, step) ? 0 : 1;
            }

            Describe(group, result, step);
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static ErrorCode Check(Group? group, CopyGroupOffsetsRequest.GroupChanges asked) =>
        asked.GroupId.Length == 0 || Names.IsTooLong(asked.GroupId) ? ErrorCode.InvalidGroupId
        : asked.Changes.Exists(change => Names.IsTooLong(change.Metadata)) ? ErrorCode.OffsetMetadataTooLarge
        : asked.Changes.Count > 0 && asked.IsShare != group is ShareGroup ? ErrorCode.GroupIdNotFound
        : ErrorCode.None;

    private static void Describe(Group? group, CopyGroupOffsetsResponse.CopiedGroup response, in Step step)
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
            response.Offsets.AddRange(partitions.Where(partition => Find(group, name, topic.Id, partition.Key) is not null)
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

    private bool TryApply(
        ref Group? group, CopyGroupOffsetsRequest.GroupChanges asked, CopyGroupOffsetsRequest.OffsetChange change, ref long budget, in Step step)
    {
        // A record outside of a transaction would discard the offset that an open one has committed here.
        if (step.Cluster.FindTopic(change.TopicId) is not { } topic || topic.Find(change.PartitionIndex) is null
            || step.Cluster.Mirrors.Find(topic.Id)?.Epoch != change.TopicEpoch
            || groups.InTransactions.Has(asked.GroupId, topic.Name, change.PartitionIndex))
        {
            return false;
        }

        var former = Find(group, topic.Name, topic.Id, change.PartitionIndex);
        var keepsOffset = change.Offset == None;
        if ((former?.SourceOffset ?? None) != change.FormerSourceOffset
            || (keepsOffset ? former is null : (former?.Offset ?? None) != change.FormerOffset || (former?.IsCopied ?? false) != change.WasCopied))
        {
            return false;
        }

        // The source's leader epochs mean nothing in this cluster's logs. Only records without an expiry of their own can hold the source's offset.
        var next = keepsOffset
            ? former!.Value with { SourceOffset = change.SourceOffset, ExpireTimestampMs = null, TopicId = topic.Id }
            : new CommittedOffset(change.Offset, LeaderEpoch: -1, change.Metadata, step.WallTimeMs, ExpireTimestampMs: null, topic.Id)
            {
                SourceOffset = change.SourceOffset,
                IsCopied = change.IsCopied,
            };
        budget -= OffsetRecords.MaxBytesOfOffset(asked.GroupId, topic.Name, next.Metadata) + OffsetRecords.MaxBytesOfSource;
        if (budget < 0)
        {
            return false;
        }

        group ??= groups.ForOffsets(asked.GroupId);
        group.Offsets.Set(topic.Name, change.PartitionIndex, next);
        step.Effects.Append(OffsetRecords.OfOffset(group.Id, topic.Name, change.PartitionIndex, next));
        return true;
    }
}
