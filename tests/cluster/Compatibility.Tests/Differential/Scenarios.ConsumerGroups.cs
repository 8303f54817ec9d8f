using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Scenarios of groups whose partitions the coordinator assigns (KIP-848).</summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> ConsumerGroupHeartbeat(short version)
    {
        var group = $"assigned-{version}";
        var topic = $"assigned-{version}";
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            session.EnsureTopic(topic, 3);
            foreach (var groupId in (string[])[group, $"static-{version}", $"regex-{version}"])
            {
                AwaitTopicAtCoordinator(session, groupId, topic);
            }

            return CreateJoinHeartbeat(group, "one", topic);
        };
        yield return session =>
            CreateHeartbeat(group, "one", GetLastMemberEpoch(session), [0, 1, 2], session.EnsureTopic(topic));

        // A second member joins, and the first member gives up a partition.
        yield return _ => CreateJoinHeartbeat(group, "two", topic);
        yield return _ => CreateHeartbeat(group, "one", 2);
        yield return session => CreateHeartbeat(group, "one", 2, [0, 1], session.EnsureTopic(topic));
        yield return _ => CreateHeartbeat(group, "two", 3);
        yield return session => CreateHeartbeat(group, "one", 3, [0, 1], session.EnsureTopic(topic));

        // The second member leaves (epoch -1). Then come wrong epochs, unknown ids and other edge cases.
        yield return _ => CreateHeartbeat(group, "two", -1);
        yield return _ => CreateHeartbeat(group, "one", 3);
        yield return _ => CreateHeartbeat(group, "two", 3);
        yield return _ => CreateHeartbeat(group, "one", 9);
        yield return _ => CreateHeartbeat(group, "one", 0);
        yield return _ => CreateHeartbeat(group, "one", -7);
        yield return _ => CreateHeartbeat(group, "one", -2);
        yield return _ => CreateHeartbeat("", "one", 1);
        yield return _ => CreateHeartbeat(group, "", 1);
        yield return _ => CreateHeartbeat("no-such-group", "one", 1);
        yield return _ => CreateHeartbeat("no-such-group", "one", -1);
        yield return _ => CreateJoinHeartbeat(group, "three", topic, assignor: "sticky");
        yield return _ => CreateJoinHeartbeat(group, "three", topic, instance: "");
        yield return session => CreateJoinHeartbeat(JoinClassicGroup(session, $"both-{version}"), "three", topic);

        // Static members. Epoch -2 means that the member leaves temporarily.
        yield return _ => CreateJoinHeartbeat($"static-{version}", "one", topic, instance: "i");
        yield return _ => CreateJoinHeartbeat($"static-{version}", "two", topic, instance: "i");
        yield return _ => CreateHeartbeat($"static-{version}", "two", 2, instance: "i");
        yield return _ => CreateHeartbeat($"static-{version}", "one", -2, instance: "i");
        yield return _ => CreateJoinHeartbeat($"static-{version}", "two", topic, instance: "i");
        yield return _ => CreateHeartbeat($"static-{version}", "two", -1, instance: "i");
        if (version >= 1)
        {
            // Kafka resolves a regex only after it has responded. For a deterministic result, the regex matches no
            // topic, and a topic subscribed by name changes the group's assignment.
            yield return _ => CreateJoinHeartbeat($"regex-{version}", "one", topic, pattern: "no-such-.*");
            yield return _ => CreateJoinHeartbeat($"regex-{version}", "two", null, pattern: "(");
            yield return _ => CreateJoinHeartbeat($"regex-{version}", "two", null);
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> ConsumerGroupDescribe(short version)
    {
        var group = $"told-{version}";
        var topic = $"told-{version}";
        ConsumerGroupDescribeRequest Describe(params string[] groups) =>
            new() { GroupIds = [.. groups], IncludeAuthorizedOperations = true };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            session.EnsureTopic(topic, 2);
            AwaitTopicAtCoordinator(session, group, topic);
            session.Prepare<ConsumerGroupHeartbeatResponse>(
                ApiKey.ConsumerGroupHeartbeat, 1, CreateJoinHeartbeat(group, "one", topic));
            return Describe(group);
        };
        yield return _ => Describe("no-such-group");
        yield return _ => Describe();
        yield return session => Describe(JoinClassicGroup(session, $"classic-{version}"));
        yield return session =>
        {
            session.Prepare<ConsumerGroupHeartbeatResponse>(
                ApiKey.ConsumerGroupHeartbeat, 1, CreateHeartbeat(group, "one", -1));
            return Describe(group);
        };
    }

    /// <summary>
    /// Waits until the group's coordinator knows the topic, which in Kafka can be later than the broker serves it.
    /// Probes with a temporary group that has the same coordinator.
    /// </summary>
    private static void AwaitTopicAtCoordinator(Session session, string group, string topic)
    {
        var probeGroup = Enumerable.Range(0, 10).Select(digit => $"{group}-asking-{digit}")
            .First(name => OffsetsPartitionOf(name) == OffsetsPartitionOf(group));
        Session.Await(
            $"topic {topic} at the coordinator of {group}", () => session.Prepare<ConsumerGroupHeartbeatResponse>(
                ApiKey.ConsumerGroupHeartbeat,
                1,
                CreateJoinHeartbeat(probeGroup, "asking", topic)).Assignment is { TopicPartitions.Count: > 0 });
        session.Prepare<ConsumerGroupHeartbeatResponse>(
            ApiKey.ConsumerGroupHeartbeat, 1, CreateHeartbeat(probeGroup, "asking", -1));
        var deleted = session.Prepare<DeleteGroupsResponse>(
            ApiKey.DeleteGroups, 2, new DeleteGroupsRequest { GroupsNames = [probeGroup] });
        Assert.Equal(ErrorCode.None, deleted.Results[0].ErrorCode);
    }

    /// <summary>Maps a group to one of the four offsets partitions, using Java's string hash.</summary>
    private static int OffsetsPartitionOf(string group) =>
        Math.Abs(group.Aggregate(0, (hash, unit) => unchecked((31 * hash) + unit)) % 4);

    private static int GetLastMemberEpoch(Session session) =>
        ((ConsumerGroupHeartbeatResponse)session.Last!).MemberEpoch;

    private static ConsumerGroupHeartbeatRequest CreateJoinHeartbeat(
        string group,
        string member,
        string? topic,
        string? assignor = null,
        string? instance = null,
        string? pattern = null) => new()
        {
            GroupId = group,
            MemberId = member,
            InstanceId = instance,
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicNames = topic is null ? null : [topic],
            SubscribedTopicRegex = pattern,
            ServerAssignor = assignor,
            TopicPartitions = [],
        };

    private static ConsumerGroupHeartbeatRequest CreateHeartbeat(
        string group, string member, int epoch, int[]? owned = null, Guid topic = default, string? instance = null) =>
            new()
            {
                GroupId = group,
                MemberId = member,
                MemberEpoch = epoch,
                InstanceId = instance,
                TopicPartitions = owned is null ? null : [new() { TopicId = topic, Partitions = [.. owned] }],
            };
}
