using Milena.Protocol;
using Subtopology = Milena.Protocol.StreamsGroupHeartbeatRequest.Subtopology;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Scenarios of streams groups (KIP-1071). The groups are minimal, because Kafka's and Milena's assignors may choose
/// differently when several assignments are possible.
/// </summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> StreamsGroupHeartbeat(short version)
    {
        const string group = "streams";
        static Subtopology CreateSubtopology() => new() { SubtopologyId = "0", SourceTopics = [group] };
        static StreamsGroupHeartbeatRequest CreateModifiedJoin(Action<StreamsGroupHeartbeatRequest> change)
        {
            var request = CreateStreamsJoin(group, "three", CreateSubtopology());
            change(request);
            return request;
        }

        yield return session =>
        {
            AwaitGroupCoordinators(session);
            session.EnsureTopic(group);
            AwaitTopicAtCoordinator(session, group, group);
            return CreateStreamsJoin(group, "one", CreateSubtopology());
        };
        yield return _ => CreateStreamsJoin(group, "two", CreateSubtopology());
        yield return _ => CreateStreamsHeartbeat(group, "one", 2);
        yield return _ => CreateStreamsHeartbeat(group, "one", -1);
        yield return _ => CreateStreamsHeartbeat(group, "two", 3);
        yield return _ => CreateStreamsHeartbeat(group, "two", 9);
        yield return _ => CreateStreamsHeartbeat(group, "one", 3);
        yield return _ => CreateStreamsHeartbeat(group, "", 1);
        yield return _ => CreateStreamsHeartbeat(group, "two", -2);
        yield return _ => CreateStreamsHeartbeat(group, "two", -7);
        yield return _ => CreateStreamsHeartbeat("no-such-group", "one", 1);
        yield return _ => CreateModifiedJoin(request => request.Topology = null);
        yield return _ => CreateModifiedJoin(request => request.ActiveTasks = null);
        yield return _ => CreateModifiedJoin(request => request.RebalanceTimeoutMs = -1);
        yield return _ => CreateModifiedJoin(request => request.InstanceId = "static");
        yield return _ => CreateModifiedJoin(request => request.Topology!.Subtopologies[0].SourceTopicRegex = ["a.*"]);
        yield return _ => CreateModifiedJoin(request => request.Topology!.Subtopologies[0].SourceTopics = ["a/b"]);
        yield return _ =>
            CreateModifiedJoin(request => request.Topology!.Subtopologies[0].SourceTopics = ["__consumer_offsets"]);
        yield return _ => CreateModifiedJoin(request => request.Topology!.Subtopologies[0].SourceTopics = ["another"]);
        yield return _ => CreateModifiedJoin(request => request.ShutdownApplication = true);
        yield return _ => CreateStreamsJoin(
            "streams-without-source", "one", new() { SubtopologyId = "0", SourceTopics = ["no-such-topic"] });
        yield return session =>
            CreateStreamsJoin(JoinClassicGroup(session, "streams-classic"), "one", CreateSubtopology());
    }

    private static IEnumerable<Func<Session, IRequestMessage>> StreamsGroupDescribe(short version)
    {
        const string group = "streams-told";
        static StreamsGroupDescribeRequest Describe(params string[] groups) =>
            new() { GroupIds = [.. groups], IncludeAuthorizedOperations = true };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            session.EnsureTopic($"{group}-log", 2);
            session.EnsureTopic(group, 2);
            AwaitTopicAtCoordinator(session, group, group);
            var subtopology = new Subtopology
            {
                SubtopologyId = "0",
                SourceTopics = [group],
                StateChangelogTopics = [new() { Name = $"{group}-log" }],
            };
            session.Prepare<StreamsGroupHeartbeatResponse>(
                ApiKey.StreamsGroupHeartbeat, 0, CreateStreamsJoin(group, "one", subtopology));
            return Describe(group);
        };
        yield return _ => Describe("no-such-group");
        yield return session => Describe(JoinClassicGroup(session, "streams-told-classic"));
        yield return session =>
        {
            session.Prepare<StreamsGroupHeartbeatResponse>(
                ApiKey.StreamsGroupHeartbeat, 0, CreateStreamsHeartbeat(group, "one", -1));
            return Describe(group);
        };
    }

    private static StreamsGroupHeartbeatRequest CreateStreamsJoin(
        string group, string member, Subtopology subtopology) => new()
        {
            GroupId = group,
            MemberId = member,
            ProcessId = member,
            RebalanceTimeoutMs = 60_000,
            Topology = new() { Subtopologies = [subtopology] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };

    private static StreamsGroupHeartbeatRequest CreateStreamsHeartbeat(string group, string member, int epoch) =>
        new() { GroupId = group, MemberId = member, MemberEpoch = epoch };
}
