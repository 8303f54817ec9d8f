using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Groups.Offsets;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>
/// Handles ShareGroupDescribe (API key 77) and the requests that describe, alter and delete the offsets of share groups
/// (API keys 90 to 92).
/// </summary>
internal sealed class ShareOffsets(GroupTable groups, ShareWork work, int maxBatchBytes)
{
    private const string BusyMessage = "Another change of the group is under way.";

    /// <remarks>
    /// The caller fills in the authorized operations, and hides the topics that the principal may not see.
    /// </remarks>
    public void Handle(in CoordinatorRequest envelope, ShareGroupDescribeRequest request, in Step step)
    {
        var response = new ShareGroupDescribeResponse();
        foreach (var groupId in request.GroupIds)
        {
            if (groups.TryGet(groupId, out ShareGroup? group))
            {
                response.Groups.Add(DescribeGroup(group, step.Cluster));
                continue;
            }

            response.Groups.Add(new()
            {
                GroupId = groupId,
                ErrorCode = ErrorCode.GroupIdNotFound,
                ErrorMessage = ErrorText.Clip(groups.GetNotFoundMessage(groupId, ShareGroup.TypeName)),
            });
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    /// <summary>
    /// Lists the partitions for which a group has offsets. The caller gets the offsets from the share coordinators.
    /// </summary>
    public void Handle(in CoordinatorRequest envelope, DescribeShareGroupOffsetsRequest request, in Step step)
    {
        var cluster = step.Cluster;
        var described = request.Groups.ConvertAll(groupRequest => DescribeGroupPartitions(groupRequest, cluster));
        step.Effects.Reply(envelope.ReplyTo, new DescribeShareGroupOffsetsResponse { Groups = described });
    }

    public void Handle(in CoordinatorRequest envelope, AlterShareGroupOffsetsRequest request, in Step step)
    {
        var cluster = step.Cluster;
        var offsets = ResolveStartOffsets(request, cluster);
        if (!groups.TryGet(request.GroupId, out _))
        {
            if (offsets.Count == 0)
            {
                step.Effects.Reply(envelope.ReplyTo, CreateAlterResponse(request, cluster, _ => ErrorCode.None));
                return;
            }

            // As in Kafka, an administrator may set a group's start offsets before the first member joins.
            groups.Set(new ShareGroup(request.GroupId, work));
        }

        // The forced cutover of a mirror lowers start offsets to the log end offsets. This is allowed even while the
        // group has members, because the cutover then raises the leader epochs, so leaders load the new state.
        var isForcedCutover = offsets.Count > 0 && offsets.TrueForAll(
            offset => cluster.Mirrors.Find(offset.Partition.Topic) is { State: MirrorState.Sealing, IsForced: true });
        if (FindGroupForChange(request.GroupId, out var group, mayHaveMembers: isForcedCutover)
            is { Error: not ErrorCode.None } rejection)
        {
            step.Effects.Reply(envelope.ReplyTo,
                new AlterShareGroupOffsetsResponse { ErrorCode = rejection.Error, ErrorMessage = rejection.Message });
            return;
        }

        group.Epoch++;
        step.Effects.Append(ShareGroupRecords.OfEpoch(group));
        group.Initializing = PartitionSet.Of(offsets.Select(offset => offset.Partition));
        step.Effects.Append(ShareGroupRecords.OfStates(group, cluster));
        var call = new ShareStateCall(group.Id, ShareStateAction.Reset, group.Epoch, offsets);
        work.StartCallForClient(call, envelope.ReplyTo, CreateResponse, step);

        AlterShareGroupOffsetsResponse CreateResponse(ErrorCode? error)
        {
            if (error is { } failure)
            {
                return new AlterShareGroupOffsetsResponse { ErrorCode = failure };
            }

            return CreateAlterResponse(request, cluster, call.ErrorOf);
        }
    }

    public void Handle(in CoordinatorRequest envelope, DeleteShareGroupOffsetsRequest request, in Step step)
    {
        if (FindGroupForChange(request.GroupId, out var group) is { Error: not ErrorCode.None } rejection)
        {
            step.Effects.Reply(envelope.ReplyTo,
                new DeleteShareGroupOffsetsResponse { ErrorCode = rejection.Error, ErrorMessage = rejection.Message });
            return;
        }

        if (!TryDeleteMirrorCopies(group, request.Topics.Select(topic => topic.TopicName), step))
        {
            step.Effects.Reply(envelope.ReplyTo,
                new DeleteShareGroupOffsetsResponse { ErrorCode = ErrorCode.CoordinatorLoadInProgress });
            return;
        }

        var cluster = step.Cluster;
        var topics = request.Topics.ConvertAll(
            topic => (Name: topic.TopicName, Id: cluster.FindTopic(topic.TopicName)?.Id ?? Guid.Empty));
        var topicIds = topics.Select(topic => topic.Id).ToHashSet();
        var partitions = group.Initialized.Union(group.Initializing)
            .Where(partition => topicIds.Contains(partition.Topic));
        var call = group.DeleteStates(partitions, step);
        work.StartCallForClient(call, envelope.ReplyTo, CreateResponse, step);

        DeleteShareGroupOffsetsResponse CreateResponse(ErrorCode? error)
        {
            if (error is { } failure)
            {
                return new DeleteShareGroupOffsetsResponse { ErrorCode = failure };
            }

            var response = new DeleteShareGroupOffsetsResponse();
            foreach (var (name, id) in topics)
            {
                response.Responses.Add(new() { TopicName = name, TopicId = id, ErrorCode = GetTopicError(id) });
            }

            return response;
        }

        ErrorCode GetTopicError(Guid topicId)
        {
            if (topicId == Guid.Empty)
            {
                return ErrorCode.UnknownTopicOrPartition;
            }

            var errors = partitions.Where(partition => partition.Topic == topicId).Select(call.ErrorOf);
            return errors.FirstOrDefault(code => code != ErrorCode.None);
        }
    }

    /// <summary>Applies the result of a finished call to the share coordinators.</summary>
    public void CompleteStateCall(ShareStateCall call, in Step step)
    {
        if (groups.TryGet(call.GroupId, out ShareGroup? group) && call.Action == ShareStateAction.Restore)
        {
            // Failed partitions are checked again at the next heartbeat of a member.
            group.Unchecked = PartitionSet.Of(call.Errors.Keys);
        }
        else if (group is not null)
        {
            if (call.Action == ShareStateAction.Delete)
            {
                group.Deleting = [];
                // States that could not be deleted still exist.
                group.Initialized = group.Initialized.Union(PartitionSet.Of(call.Errors.Keys));
            }
            else
            {
                // Failed partitions are retried at the next heartbeat of a member.
                var succeeded = call.Partitions
                    .Select(entry => entry.Partition)
                    .Where(partition => call.ErrorOf(partition) == ErrorCode.None);
                group.Initialized = group.Initialized.Union(PartitionSet.Of(succeeded));
                group.Initializing = PartitionSet.Empty;
            }

            step.Effects.Append(ShareGroupRecords.OfStates(group, step.Cluster));
        }

        work.CompleteCall(call, step);
        if (group is null && call.Action != ShareStateAction.Delete)
        {
            // The group was deleted during the call, so its deletion missed the states that the call created.
            work.StartCall(
                new ShareStateCall(call.GroupId, ShareStateAction.Delete, call.StateEpoch, call.Partitions), step);
        }
    }

    /// <summary>Continues the deletions that the former coordinator had started.</summary>
    public void Loaded(in Step step)
    {
        foreach (var group in groups.All.OfType<ShareGroup>().Where(group => group.Deleting.Count > 0))
        {
            var cluster = step.Cluster;
            var partitions = group.Deleting.Select(cluster.FindTopic).OfType<TopicImage>()
                .SelectMany(
                    topic => Enumerable.Range(0, topic.Partitions.Length)
                        .Select(partition => (new PartitionId(topic.Id, partition), StartOffset: 0L)));
            work.StartCall(new ShareStateCall(group.Id, ShareStateAction.Delete, group.Epoch, [.. partitions]), step);
        }
    }

    /// <summary>Returns the requested start offsets of existing partitions. The first duplicate wins.</summary>
    private static List<(PartitionId Partition, long StartOffset)> ResolveStartOffsets(
        AlterShareGroupOffsetsRequest request, MetadataImage cluster)
    {
        var offsets = new List<(PartitionId Partition, long StartOffset)>();
        foreach (var topicRequest in request.Topics)
        {
            var topic = cluster.FindTopic(topicRequest.TopicName);
            foreach (var partition in topicRequest.Partitions)
            {
                if (topic?.Find(partition.PartitionIndex) is not null)
                {
                    offsets.Add((new PartitionId(topic.Id, partition.PartitionIndex), partition.StartOffset));
                }
            }
        }

        return [.. offsets.DistinctBy(entry => entry.Partition)];
    }

    private static AlterShareGroupOffsetsResponse CreateAlterResponse(
        AlterShareGroupOffsetsRequest request, MetadataImage cluster, Func<PartitionId, ErrorCode> getError)
    {
        var response = new AlterShareGroupOffsetsResponse();
        foreach (var topicRequest in request.Topics)
        {
            var topic = cluster.FindTopic(topicRequest.TopicName);
            var topicResponse = new AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponseTopic
            {
                TopicName = topicRequest.TopicName,
                TopicId = topic?.Id ?? Guid.Empty,
            };
            foreach (var partition in topicRequest.Partitions)
            {
                var error = ErrorCode.UnknownTopicOrPartition;
                if (topic?.Find(partition.PartitionIndex) is not null)
                {
                    error = getError(new PartitionId(topic.Id, partition.PartitionIndex));
                }

                topicResponse.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex, ErrorCode = error });
            }

            response.Responses.Add(topicResponse);
        }

        return response;
    }

    /// <summary>
    /// Deletes what a mirror has recorded of a group's start offsets. A forced cutover would set them again otherwise.
    /// </summary>
    /// <returns>False if they do not fit in one batch. Each retry of the client then deletes more.</returns>
    private bool TryDeleteMirrorCopies(ShareGroup group, IEnumerable<string> topics, in Step step)
    {
        // The other half is for the record of the group's states.
        long remainingBytes = maxBatchBytes / 2;
        var names = topics.ToHashSet();
        foreach (var (topic, partitions) in group.Offsets.Topics.Where(copies => names.Contains(copies.Key)).ToArray())
        {
            foreach (var partition in partitions.Keys.ToArray())
            {
                if (remainingBytes < 0)
                {
                    return false;
                }

                remainingBytes -= OffsetRecords.MaxBytesOfTombstone(group.Id, topic);
                group.Offsets.Remove(topic, partition);
                step.Effects.Append(OffsetRecords.OffsetTombstone(group.Id, topic, partition));
            }
        }

        return true;
    }

    /// <param name="group">The group to change. Valid only if no error is returned.</param>
    private (ErrorCode Error, string? Message) FindGroupForChange(
        string groupId, out ShareGroup group, bool mayHaveMembers = false)
    {
        if (!groups.TryGet(groupId, out group!))
        {
            return (ErrorCode.GroupIdNotFound, ErrorText.Clip($"Share group {groupId} not found."));
        }

        if (group.Members.Count > 0 && !mayHaveMembers)
        {
            return (ErrorCode.NonEmptyGroup,
                "The share group has members. Its offsets can be changed when they have left.");
        }

        if (work.IsBusy(groupId))
        {
            return (ErrorCode.CoordinatorLoadInProgress, BusyMessage);
        }

        return (ErrorCode.None, null);
    }

    private static ShareGroupDescribeResponse.DescribedGroup DescribeGroup(ShareGroup group, MetadataImage cluster) =>
        new()
        {
            GroupId = group.Id,
            GroupState = group.State.ToString(),
            GroupEpoch = group.Epoch,
            AssignmentEpoch = group.AssignmentEpoch,
            AssignorName = ShareHeartbeats.AssignorName,
            Members = [.. group.Members.Select(member => new ShareGroupDescribeResponse.Member
            {
                MemberId = member.Id,
                RackId = member.Rack,
                MemberEpoch = member.Epoch,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                SubscribedTopicNames = [.. member.Topics],
                Assignment = new()
                {
                    // Topics that were deleted meanwhile have no name, and are left out.
                    TopicPartitions = [.. member.Share.ByTopic.Where(
                        topic => cluster.FindTopic(topic.Topic) is not null)
                        .Select(topic => new ShareGroupDescribeResponse.TopicPartitionsStruct
                        {
                            TopicId = topic.Topic,
                            TopicName = cluster.FindTopic(topic.Topic)!.Name,
                            Partitions = topic.Partitions,
                        })],
                },
            })],
        };

    private DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup DescribeGroupPartitions(
        DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup request, MetadataImage cluster)
    {
        if (request.Topics is null && !groups.TryGet(request.GroupId, out _))
        {
            // As in Kafka, an unknown group is no error here: it has no offsets.
            return new() { GroupId = request.GroupId };
        }

        if (!groups.TryGet(request.GroupId, out ShareGroup? group))
        {
            return new()
            {
                GroupId = request.GroupId,
                ErrorCode = ErrorCode.GroupIdNotFound,
                ErrorMessage = ErrorText.Clip($"Share group {request.GroupId} not found.")
            };
        }

        var response = new DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup
        {
            GroupId = group.Id,
        };
        if (request.Topics is not null)
        {
            foreach (var topic in request.Topics)
            {
                var topicId = cluster.FindTopic(topic.TopicName)?.Id;
                response.Topics.Add(DescribeTopic(topic.TopicName, topicId, topic.Partitions));
            }

            return response;
        }

        foreach (var (topicId, partitions) in group.Initialized.ByTopic)
        {
            var name = cluster.FindTopic(topicId)?.Name;
            if (!string.IsNullOrEmpty(name))
            {
                response.Topics.Add(DescribeTopic(name, topicId, partitions));
            }
        }

        return response;
    }

    /// <param name="topicId">Null if the topic does not exist.</param>
    private static DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic DescribeTopic(
        string name, Guid? topicId, List<int> partitions)
    {
        var error = topicId is null ? ErrorCode.UnknownTopicOrPartition : ErrorCode.None;
        var response = new DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic
        {
            TopicName = name,
            TopicId = topicId ?? Guid.Empty,
        };
        foreach (var partition in partitions)
        {
            response.Partitions.Add(new() { PartitionIndex = partition, StartOffset = -1, ErrorCode = error });
        }

        return response;
    }
}
