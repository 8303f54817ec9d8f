using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Describes groups of all types. Each type has its own API, and only the coordinator knows a group's type, so the APIs
/// are tried in turn.
/// </summary>
internal sealed class GroupDescriber(AdminRequest<string, GroupDescription> request, bool includeAuthorizedOperations)
{
    private const string DeadState = "Dead";

    /// <summary>The groups that none of the APIs tried so far has found.</summary>
    private readonly List<string> _remainingGroups = [.. request.Keys];

    public async Task DescribeAsync()
    {
        await DescribeConsumerGroupsAsync().ConfigureAwait(false);
        await DescribeClassicGroupsAsync().ConfigureAwait(false);
        await DescribeShareGroupsAsync().ConfigureAwait(false);
        await DescribeStreamsGroupsAsync().ConfigureAwait(false);
        foreach (var group in _remainingGroups.ToList())
        {
            request.SetResult(group, ErrorCode.GroupIdNotFound, "There is no such group.", value: null!);
        }
    }

    /// <summary>Groups of the protocol of KIP-848.</summary>
    private async Task DescribeConsumerGroupsAsync()
    {
        if (!ShouldTryApi(ApiKey.ConsumerGroupDescribe))
        {
            return;
        }

        var response = await request.RequestAsync(new ConsumerGroupDescribeRequest
        {
            GroupIds = [.. _remainingGroups],
            IncludeAuthorizedOperations = includeAuthorizedOperations
        }).ConfigureAwait(false);
        foreach (var group in response.Groups)
        {
            var members = group.Members.Select(member => new MemberDescription(
                member.MemberId,
                member.InstanceId,
                member.ClientId,
                member.ClientHost,
                [.. member.Assignment.TopicPartitions.SelectMany(
                    topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))]));
            CompleteGroupIfFound(group.ErrorCode, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "consumer", GroupMessages.ProtocolType, group.AssignorName,
                request.Broker, [.. members],
                AuthorizedOperations.FromBitMask(group.AuthorizedOperations)));
        }
    }

    private async Task DescribeClassicGroupsAsync()
    {
        if (!ShouldTryApi(ApiKey.DescribeGroups))
        {
            return;
        }

        var response = await request.RequestAsync(
            new DescribeGroupsRequest
            {
                Groups = [.. _remainingGroups],
                IncludeAuthorizedOperations = includeAuthorizedOperations,
            }).ConfigureAwait(false);
        foreach (var group in response.Groups)
        {
            // Before Kafka 4.0, a group that does not exist is reported as Dead.
            var isMissing = group.ErrorCode == ErrorCode.None && group.GroupState == DeadState;
            var code = isMissing ? ErrorCode.GroupIdNotFound : group.ErrorCode;
            var members = group.Members.Select(member => DescribeClassicMember(member, group.ProtocolType));
            CompleteGroupIfFound(code, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "classic", group.ProtocolType, group.ProtocolData, request.Broker,
                [.. members],
                AuthorizedOperations.FromBitMask(group.AuthorizedOperations)));
        }
    }

    private static MemberDescription DescribeClassicMember(
        DescribeGroupsResponse.DescribedGroupMember member, string protocolType)
    {
        // The assignments of other protocols, such as that of Connect's workers, do not consist of partitions.
        var isConsumer = protocolType == GroupMessages.ProtocolType;
        var partitions = isConsumer ? GroupMessages.DecodeAssignment(member.MemberAssignment) : [];

        byte[]? userData = null;
        if (isConsumer && member.MemberMetadata.Length > 0)
        {
            var subscription = GroupMessages.DecodeSubscription(
                member.MemberId, member.GroupInstanceId, member.MemberMetadata);
            userData = subscription.UserData?.ToArray();
        }

        return new MemberDescription(
            member.MemberId, member.GroupInstanceId, member.ClientId, member.ClientHost, partitions)
        {
            UserData = userData,
        };
    }

    /// <summary>Describes share groups (KIP-932).</summary>
    private async Task DescribeShareGroupsAsync()
    {
        if (!ShouldTryApi(ApiKey.ShareGroupDescribe))
        {
            return;
        }

        var response = await request.RequestAsync(
            new ShareGroupDescribeRequest
            {
                GroupIds = [.. _remainingGroups],
                IncludeAuthorizedOperations = includeAuthorizedOperations,
            })
            .ConfigureAwait(false);
        foreach (var group in response.Groups)
        {
            var members = group.Members.Select(member => new MemberDescription(
                member.MemberId,
                InstanceId: null,
                member.ClientId,
                member.ClientHost,
                [.. member.Assignment.TopicPartitions.SelectMany(
                    topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))]));
            CompleteGroupIfFound(group.ErrorCode, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "share", "share", group.AssignorName, request.Broker, [.. members],
                AuthorizedOperations.FromBitMask(group.AuthorizedOperations)));
        }
    }

    /// <summary>Kafka Streams applications (KIP-1071).</summary>
    private async Task DescribeStreamsGroupsAsync()
    {
        if (!ShouldTryApi(ApiKey.StreamsGroupDescribe))
        {
            return;
        }

        var response = await request.RequestAsync(new StreamsGroupDescribeRequest
        {
            GroupIds = [.. _remainingGroups],
            IncludeAuthorizedOperations = includeAuthorizedOperations
        }).ConfigureAwait(false);
        foreach (var group in response.Groups)
        {
            // Task n reads partition n of each source topic of its subtopology.
            var subtopologies = group.Topology?.Subtopologies ?? [];
            var sources = subtopologies.ToDictionary(
                subtopology => subtopology.SubtopologyId,
                subtopology => subtopology.SourceTopics
                    .Concat(subtopology.RepartitionSourceTopics.Select(topic => topic.Name))
                    .ToList());

            IEnumerable<TopicPartition> GetTaskPartitions(StreamsGroupDescribeResponse.TaskIds tasks) =>
                sources.GetValueOrDefault(tasks.SubtopologyId, [])
                    .SelectMany(topic => tasks.Partitions.Select(partition => new TopicPartition(topic, partition)));

            var members = group.Members.Select(member => new MemberDescription(
                member.MemberId,
                member.InstanceId,
                member.ClientId,
                member.ClientHost,
                [.. member.Assignment.ActiveTasks.SelectMany(GetTaskPartitions)]));
            CompleteGroupIfFound(group.ErrorCode, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "streams", "streams", Assignor: "", request.Broker, [.. members],
                AuthorizedOperations.FromBitMask(group.AuthorizedOperations)));
        }
    }

    private bool ShouldTryApi(ApiKey key) => _remainingGroups.Count > 0 && request.VersionOf(key) >= 0;

    private void CompleteGroupIfFound(ErrorCode code, string? message, GroupDescription group)
    {
        // Both codes mean that the group has another type or does not exist. UNSUPPORTED_VERSION comes from brokers
        // that have this type disabled.
        if (code is not (ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion))
        {
            _remainingGroups.Remove(group.Id);
            request.SetResult(group.Id, code, message, group);
        }
    }
}
