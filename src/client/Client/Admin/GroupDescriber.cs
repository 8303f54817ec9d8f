using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Describes groups of all types. Each type has its own API, and only the coordinator knows a group's type, so the APIs are tried in turn.
/// </summary>
internal sealed class GroupDescriber(AdminRequest<string, GroupDescription> request, bool includeAuthorizedOperations)
{
    private const string Dead = "Dead";

    /// <summary>The groups that none of the APIs tried so far has found.</summary>
    private readonly List<string> _remaining = [.. request.Keys];

    public async Task DescribeAsync()
    {
        await DescribeConsumersAsync().ConfigureAwait(false);
        await DescribeClassicAsync().ConfigureAwait(false);
        await DescribeSharesAsync().ConfigureAwait(false);
        await DescribeStreamsAsync().ConfigureAwait(false);
        foreach (var group in _remaining.ToList())
        {
            request.Settle(group, ErrorCode.GroupIdNotFound, "There is no such group.", null!);
        }
    }

    /// <summary>Groups of the protocol of KIP-848.</summary>
    private async Task DescribeConsumersAsync()
    {
        if (!IsNeeded(ApiKey.ConsumerGroupDescribe))
        {
            return;
        }

        var response = await request.RequestAsync(new ConsumerGroupDescribeRequest
        {
            GroupIds = [.. _remaining],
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
            Accept(group.ErrorCode, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "consumer", GroupMessages.ProtocolType, group.AssignorName, request.Broker, [.. members],
                AuthorizedOperations.Of(group.AuthorizedOperations)));
        }
    }

    private async Task DescribeClassicAsync()
    {
        if (!IsNeeded(ApiKey.DescribeGroups))
        {
            return;
        }

        var response = await request.RequestAsync(
            new DescribeGroupsRequest { Groups = [.. _remaining], IncludeAuthorizedOperations = includeAuthorizedOperations }).ConfigureAwait(false);
        foreach (var group in response.Groups)
        {
            // Before Kafka 4.0, a group that does not exist is reported as Dead.
            var isMissing = group.ErrorCode == ErrorCode.None && group.GroupState == Dead;
            var code = isMissing ? ErrorCode.GroupIdNotFound : group.ErrorCode;
            var members = group.Members.Select(member => DescribeClassicMember(member, group.ProtocolType));
            Accept(code, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "classic", group.ProtocolType, group.ProtocolData, request.Broker, [.. members],
                AuthorizedOperations.Of(group.AuthorizedOperations)));
        }
    }

    private static MemberDescription DescribeClassicMember(
        DescribeGroupsResponse.DescribedGroupMember member, string protocolType)
    {
        // The assignments of other protocols, such as that of Connect's workers, do not consist of partitions.
        var isConsumer = protocolType == GroupMessages.ProtocolType;
        var partitions = isConsumer ? GroupMessages.PartitionsOf(member.MemberAssignment) : [];

        byte[]? userData = null;
        if (isConsumer && member.MemberMetadata.Length > 0)
        {
            var subscription = GroupMessages.SubscriptionOf(member.MemberId, member.GroupInstanceId, member.MemberMetadata);
            userData = subscription.UserData?.ToArray();
        }

        return new MemberDescription(
            member.MemberId, member.GroupInstanceId, member.ClientId, member.ClientHost, partitions)
        {
            UserData = userData,
        };
    }

    /// <summary>Describes share groups (KIP-932).</summary>
    private async Task DescribeSharesAsync()
    {
        if (!IsNeeded(ApiKey.ShareGroupDescribe))
        {
            return;
        }

        var response = await request.RequestAsync(
            new ShareGroupDescribeRequest { GroupIds = [.. _remaining], IncludeAuthorizedOperations = includeAuthorizedOperations })
            .ConfigureAwait(false);
        foreach (var group in response.Groups)
        {
            var members = group.Members.Select(member => new MemberDescription(
                member.MemberId,
                null,
                member.ClientId,
                member.ClientHost,
                [.. member.Assignment.TopicPartitions.SelectMany(
                    topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))]));
            Accept(group.ErrorCode, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "share", "share", group.AssignorName, request.Broker, [.. members],
                AuthorizedOperations.Of(group.AuthorizedOperations)));
        }
    }

    /// <summary>Kafka Streams applications (KIP-1071).</summary>
    private async Task DescribeStreamsAsync()
    {
        if (!IsNeeded(ApiKey.StreamsGroupDescribe))
        {
            return;
        }

        var response = await request.RequestAsync(new StreamsGroupDescribeRequest
        {
            GroupIds = [.. _remaining],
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
                member.MemberId, member.InstanceId, member.ClientId, member.ClientHost, [.. member.Assignment.ActiveTasks.SelectMany(GetTaskPartitions)]));
            Accept(group.ErrorCode, group.ErrorMessage, new GroupDescription(
                group.GroupId, group.GroupState, "streams", "streams", "", request.Broker, [.. members],
                AuthorizedOperations.Of(group.AuthorizedOperations)));
        }
    }

    private bool IsNeeded(ApiKey key) => _remaining.Count > 0 && request.VersionOf(key) >= 0;

    private void Accept(ErrorCode code, string? message, GroupDescription group)
    {
        // Both codes mean that the group has another type or does not exist. UNSUPPORTED_VERSION comes from brokers that have this type disabled.
        if (code is not (ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion))
        {
            _remaining.Remove(group.Id);
            request.Settle(group.Id, code, message, group);
        }
    }
}
