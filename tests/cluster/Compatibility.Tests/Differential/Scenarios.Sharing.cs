using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Scenarios of share groups (KIP-932).</summary>
public static partial class Scenarios
{
    private const string Member = "AAAAAAAAAAAAAAAAAAAAAQ";

    private static IEnumerable<Func<Session, IRequestMessage>> ShareGroupHeartbeat(short version)
    {
        static ShareGroupHeartbeatRequest CreateRequest(
            string group, int epoch, string member = Member, List<string>? topics = null) =>
            new() { GroupId = group, MemberId = member, MemberEpoch = epoch, SubscribedTopicNames = topics };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return CreateRequest("", 0, topics: ["none"]);
        };
        yield return _ => CreateRequest("share", 0, member: "", topics: ["none"]);
        yield return _ => CreateRequest("share", 0);
        yield return _ => CreateRequest("share", 0, topics: []);
        yield return _ => CreateRequest("share", 1);
        yield return _ => CreateRequest("share", -1);
        yield return _ => CreateRequest("share", -2);
        yield return _ => CreateRequest("share", 0, topics: ["no-such-topic"]);
        yield return _ => CreateRequest("share", 1, member: "AAAAAAAAAAAAAAAAAAAAAg");
        yield return _ => CreateRequest("share", 100);
        yield return _ => CreateRequest("share", -1);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> ShareGroupDescribe(short version)
    {
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return new ShareGroupDescribeRequest { GroupIds = ["no-such-group"] };
        };
        yield return _ => new ShareGroupDescribeRequest();
    }

    private static IEnumerable<Func<Session, IRequestMessage>> ShareFetch(short version)
    {
        static ShareFetchRequest CreateRequest(Guid topic, int epoch, string group = "fetching") => new()
        {
            GroupId = group,
            MemberId = Member,
            ShareSessionEpoch = epoch,
            MinBytes = 1,
            MaxRecords = 10,
            BatchSize = 10,
            Topics = topic == Guid.Empty
                ? []
                : [new() { TopicId = topic, Partitions = [new() { PartitionIndex = 0 }] }],
        };
        yield return _ => CreateRequest(Guid.Empty, 1);
        yield return _ => CreateRequest(Guid.Empty, -1);
        yield return _ => CreateRequest(Guid.Empty, 7);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> ShareAcknowledge(short version)
    {
        static ShareAcknowledgeRequest CreateRequest(int epoch) =>
            new() { GroupId = "acknowledging", MemberId = Member, ShareSessionEpoch = epoch };
        yield return _ => CreateRequest(0);
        yield return _ => CreateRequest(1);
        yield return _ => CreateRequest(-1);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> ShareGroupStates(short version)
    {
        var topic = Guid.Empty;
        WriteShareGroupStateRequest CreateRequest(int stateEpoch, int leaderEpoch, long start) => new()
        {
            GroupId = $"states-{version}",
            Topics =
            [
                new()
                {
                    TopicId = topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = 0,
                            StateEpoch = stateEpoch,
                            LeaderEpoch = leaderEpoch,
                            StartOffset = start,
                            StateBatches =
                            [
                                new()
                                {
                                    FirstOffset = start + 1,
                                    LastOffset = start + 3,
                                    DeliveryState = 2, // Acknowledged
                                    DeliveryCount = 1,
                                },
                            ]
                        }
                    ],
                },
            ],
        };
        yield return session =>
        {
            topic = session.EnsureTopic($"states-{version}");
            AwaitShareCoordinator(session, $"states-{version}", topic);
            return CreateRequest(0, 0, 0);
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeShareGroupOffsets(short version)
    {
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return new DescribeShareGroupOffsetsRequest
            {
                Groups = [new() { GroupId = "no-such-group", Topics = null }],
            };
        };
        yield return _ => new DescribeShareGroupOffsetsRequest();
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AlterShareGroupOffsets(short version)
    {
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return new AlterShareGroupOffsetsRequest
            {
                GroupId = "no-such-group",
                Topics = [new() { TopicName = "x", Partitions = [new()] }],
            };
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DeleteShareGroupOffsets(short version)
    {
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return new DeleteShareGroupOffsetsRequest
            {
                GroupId = "no-such-group",
                Topics = [new() { TopicName = "x" }],
            };
        };
    }

    /// <summary>Waits until the coordinator of the topic's share partition 0 serves requests.</summary>
    private static void AwaitShareCoordinator(Session session, string group, Guid topic)
    {
        var key = $"{group}:{Uuid.ToText(topic)}:0";
        Session.Await("a share coordinator", () =>
        {
            var found = session.Prepare<FindCoordinatorResponse>(
                ApiKey.FindCoordinator, 6, new FindCoordinatorRequest { KeyType = 2, CoordinatorKeys = [key] });
            if (found.Coordinators[0].ErrorCode != ErrorCode.None)
            {
                return false;
            }

            var request = new ReadShareGroupStateSummaryRequest
            {
                GroupId = group,
                Topics = [new() { TopicId = topic, Partitions = [new() { Partition = 0 }] }]
            };
            var summary = session.Prepare<ReadShareGroupStateSummaryResponse>(
                ApiKey.ReadShareGroupStateSummary, 0, request);
            return summary.Results[0].Partitions[0].ErrorCode == ErrorCode.None;
        });
    }
}
