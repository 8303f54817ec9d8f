using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// Handles OffsetCommit (versions 2 to 10) and OffsetDelete. A TxnOffsetCommit arrives here as an OffsetCommit whose
/// envelope carries a producer.
/// </summary>
/// <remarks>
/// Topics come with their names, and with their ids if the caller knows them. The caller checks that the topics exist.
/// </remarks>
internal sealed class OffsetCommits(GroupSettings settings, GroupTable groups)
{
    /// <summary>From this version on, clients understand GROUP_ID_NOT_FOUND (KIP-848).</summary>
    private const short FirstVersionWithGroupIdNotFound = 9;

    private const long NoRetentionTime = -1;

    public void Handle(in CoordinatorRequest envelope, OffsetCommitRequest request, in Step step)
    {
        groups.TryGet(request.GroupId, out var group);
        var producer = envelope.Producer;
        var error = producer is null
            ? ValidateCommit(group, request, envelope.ApiVersion)
            : ValidateTransactionalCommit(group, request, producer.Value);
        if (error == ErrorCode.None && EstimateBatchBytes(request, step) > settings.MaxBatchBytes)
        {
            error = ErrorCode.InvalidCommitOffsetSize;
        }

        if (error == ErrorCode.None && group is not null && producer is null)
        {
            group.RenewSession(request.MemberId, step);
        }

        var response = new OffsetCommitResponse();
        foreach (var topic in request.Topics)
        {
            var topicResponse = new OffsetCommitResponse.OffsetCommitResponseTopic
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
            };
            response.Topics.Add(topicResponse);
            foreach (var partition in topic.Partitions)
            {
                var partitionError = error;
                if (error == ErrorCode.None)
                {
                    partitionError = CommitOffset(ref group, request, producer, topic, partition, step);
                }

                topicResponse.Partitions.Add(new OffsetCommitResponse.OffsetCommitResponsePartition
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = partitionError,
                });
            }
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    public void Handle(in CoordinatorRequest envelope, OffsetDeleteRequest request, in Step step)
    {
        var response = new OffsetDeleteResponse();
        if (request.GroupId.Length == 0)
        {
            response.ErrorCode = ErrorCode.InvalidGroupId;
        }
        else if (!groups.TryGet(request.GroupId, out var group))
        {
            response.ErrorCode = ErrorCode.GroupIdNotFound;
        }
        else if (!group.AllowsOffsetDeletion)
        {
            response.ErrorCode = ErrorCode.NonEmptyGroup;
        }
        else
        {
            foreach (var topic in request.Topics)
            {
                response.Topics.Add(DeleteTopicOffsets(group, topic, step));
            }
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static ErrorCode ValidateCommit(Group? group, OffsetCommitRequest request, short version)
    {
        if (group is not null)
        {
            return group.CheckCommit(request, version);
        }

        if (Names.IsTooLong(request.GroupId))
        {
            return ErrorCode.InvalidGroupId;
        }

        // A commit without a generation does not come from a member, and creates the group.
        if (request.GenerationIdOrMemberEpoch < 0)
        {
            return ErrorCode.None;
        }

        return version >= FirstVersionWithGroupIdNotFound ? ErrorCode.GroupIdNotFound : ErrorCode.IllegalGeneration;
    }

    private ErrorCode ValidateTransactionalCommit(
        Group? group, OffsetCommitRequest request, TransactionalProducer producer)
    {
        if (Names.IsTooLong(request.GroupId))
        {
            return ErrorCode.InvalidGroupId;
        }

        // Before version 3 the request does not say which member sends it.
        var identifiesMember = request.GenerationIdOrMemberEpoch >= 0
            || request.MemberId.Length > 0
            || request.GroupInstanceId is not null;
        if (identifiesMember)
        {
            var error = group?.CheckTransactionalCommit(request) ?? ErrorCode.IllegalGeneration;
            if (error != ErrorCode.None)
            {
                return error;
            }
        }

        return groups.PendingOffsets.CheckProducerEpoch(producer);
    }

    private ErrorCode CommitOffset(
        ref Group? group,
        OffsetCommitRequest request,
        TransactionalProducer? producer,
        OffsetCommitRequest.OffsetCommitRequestTopic topic,
        OffsetCommitRequest.OffsetCommitRequestPartition partition,
        in Step step)
    {
        if (partition.CommittedMetadata?.Length > settings.OffsetMetadataMaxBytes
            || Names.IsTooLong(partition.CommittedMetadata))
        {
            return ErrorCode.OffsetMetadataTooLarge;
        }

        // For a mirrored topic, preserve the offset that the mirror last read from the source cluster (-1 if none).
        var sourceOffset = -1L;
        var isMirrored = step.Cluster.Mirrors.Find(topic.TopicId) is not null;
        if (isMirrored
            && OffsetCopyHandler.FindOffset(group, topic.Name, topic.TopicId, partition.PartitionIndex) is { } former)
        {
            sourceOffset = former.SourceOffset;
        }

        var committed = OffsetRecords.AsStored(new CommittedOffset(
            partition.CommittedOffset,
            Math.Max(partition.CommittedLeaderEpoch, -1),
            partition.CommittedMetadata ?? "",
            step.WallTimeMs,
            GetExpireTimestampMs(request.RetentionTimeMs, step.WallTimeMs),
            topic.TopicId)
        {
            SourceOffset = sourceOffset,
        });
        if (producer is not null)
        {
            step.Effects.Producer = producer;
            step.Effects.Append(
                OffsetRecords.OfOffset(request.GroupId, topic.Name, partition.PartitionIndex, committed));
            groups.PendingOffsets.Set(producer.Value, request.GroupId, topic.Name, partition.PartitionIndex, committed);
            return ErrorCode.None;
        }

        group ??= groups.GetOrCreateForOffsets(request.GroupId);

        groups.PendingOffsets.Supersede(group.Id, topic.Name, partition.PartitionIndex);
        group.Offsets.Set(topic.Name, partition.PartitionIndex, committed);
        step.Effects.Append(OffsetRecords.OfOffset(group.Id, topic.Name, partition.PartitionIndex, committed));
        return ErrorCode.None;
    }

    private static long? GetExpireTimestampMs(long retentionTimeMs, long nowMs)
    {
        if (retentionTimeMs == NoRetentionTime)
        {
            return null;
        }

        // The client chooses the retention time, so the sum may overflow a long.
        return (long)Int128.Clamp((Int128)nowMs + retentionTimeMs, 0, long.MaxValue);
    }

    private static long EstimateBatchBytes(OffsetCommitRequest request, in Step step)
    {
        var bytes = 0L;
        foreach (var topic in request.Topics)
        {
            var mirrorBytes = step.Cluster.Mirrors.Find(topic.TopicId) is null ? 0 : OffsetRecords.MaxBytesOfSource;
            foreach (var partition in topic.Partitions)
            {
                bytes += mirrorBytes
                    + OffsetRecords.MaxBytesOfOffset(request.GroupId, topic.Name, partition.CommittedMetadata ?? "");
            }
        }

        return bytes;
    }

    private OffsetDeleteResponse.OffsetDeleteResponseTopic DeleteTopicOffsets(
        Group group, OffsetDeleteRequest.OffsetDeleteRequestTopic topic, in Step step)
    {
        var isSubscribed = group.IsSubscribedTo(topic.Name);
        var topicResponse = new OffsetDeleteResponse.OffsetDeleteResponseTopic { Name = topic.Name };
        foreach (var partition in topic.Partitions)
        {
            topicResponse.Partitions.Add(new OffsetDeleteResponse.OffsetDeleteResponsePartition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = isSubscribed ? ErrorCode.GroupSubscribedToTopic : ErrorCode.None,
            });
            if (isSubscribed)
            {
                continue;
            }

            if (group.Offsets.TryGet(topic.Name, partition.PartitionIndex, out _)
                || groups.PendingOffsets.Has(group.Id, topic.Name, partition.PartitionIndex))
            {
                groups.PendingOffsets.Supersede(group.Id, topic.Name, partition.PartitionIndex);
                group.Offsets.Remove(topic.Name, partition.PartitionIndex);
                step.Effects.Append(OffsetRecords.OffsetTombstone(group.Id, topic.Name, partition.PartitionIndex));
            }
        }

        return topicResponse;
    }
}
