using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>StreamsGroupDescribe, version 0.</summary>
/// <remarks>
/// The caller fills in the authorized operations, and hides groups with topics that the principal may not see.
/// </remarks>
internal sealed class StreamsGroupDescriber(GroupTable groups)
{
    public void Handle(in CoordinatorRequest envelope, StreamsGroupDescribeRequest request, in Step step)
    {
        var response = new StreamsGroupDescribeResponse();
        foreach (var groupId in request.GroupIds)
        {
            if (groups.TryGet(groupId, out StreamsGroup? group))
            {
                response.Groups.Add(DescribeGroup(group));
                continue;
            }

            response.Groups.Add(new()
            {
                GroupId = groupId,
                ErrorCode = ErrorCode.GroupIdNotFound,
                ErrorMessage = ErrorText.Clip(groups.GetNotFoundMessage(groupId, StreamsGroup.TypeName)),
            });
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static StreamsGroupDescribeResponse.DescribedGroup DescribeGroup(StreamsGroup group) => new()
    {
        GroupId = group.Id,
        GroupState = group.State.ToString(),
        GroupEpoch = group.Epoch,
        AssignmentEpoch = group.AssignmentEpoch,
        Topology = group.Topology is { } topology ? DescribeTopology(topology) : null,
        Members = [.. group.Members.Select(member => DescribeMember(group, member))],
    };

    private static StreamsGroupDescribeResponse.Member DescribeMember(StreamsGroup group, StreamsMember member) => new()
    {
        MemberId = member.Id,
        MemberEpoch = member.Epoch,
        RackId = member.Profile.Rack,
        ClientId = member.Profile.ClientId,
        ClientHost = member.Profile.ClientHost,
        TopologyEpoch = member.Profile.TopologyEpoch,
        ProcessId = member.Profile.ProcessId,
        UserEndpoint = member.Profile.Endpoint is { } endpoint
            ? new() { Host = endpoint.Host, Port = endpoint.Port }
            : null,
        ClientTags = [.. member.Profile.Tags.Select(tag => ToKeyValue(tag.Key, tag.Value))],
        Assignment = DescribeTasks(member.Tasks),
        TargetAssignment = DescribeTasks(group.GetTarget(member.Id)),
    };

    private static StreamsGroupDescribeResponse.TopologyStruct DescribeTopology(Topology topology)
    {
        static StreamsGroupDescribeResponse.TopicInfo DescribeTopic(StreamsGroupTopologyValue.TopicInfo topic) => new()
        {
            Name = topic.Name,
            Partitions = topic.Partitions,
            ReplicationFactor = topic.ReplicationFactor,
            TopicConfigs = topic.TopicConfigs.ConvertAll(config => ToKeyValue(config.Key, config.Value)),
        };
        return new()
        {
            Epoch = topology.Epoch,
            Subtopologies = [.. topology.Subtopologies.Select(
                subtopology => new StreamsGroupDescribeResponse.Subtopology
                {
                    SubtopologyId = subtopology.SubtopologyId,
                    SourceTopics = [.. subtopology.SourceTopics],
                    RepartitionSinkTopics = [.. subtopology.RepartitionSinkTopics],
                    StateChangelogTopics = subtopology.StateChangelogTopics.ConvertAll(DescribeTopic),
                    RepartitionSourceTopics = subtopology.RepartitionSourceTopics.ConvertAll(DescribeTopic),
                })],
        };
    }

    private static StreamsGroupDescribeResponse.AssignmentStruct DescribeTasks(TaskSet tasks)
    {
        static StreamsGroupDescribeResponse.TaskIds ToTaskIds(string subtopologyId, List<int> partitions) =>
            new() { SubtopologyId = subtopologyId, Partitions = partitions };
        return new()
        {
            ActiveTasks = TaskSet.GroupBySubtopology(tasks.Active, ToTaskIds),
            StandbyTasks = TaskSet.GroupBySubtopology(tasks.Standby, ToTaskIds),
        };
    }

    private static StreamsGroupDescribeResponse.KeyValue ToKeyValue(string key, string value) =>
        new() { Key = key, Value = value };
}
