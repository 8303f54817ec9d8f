using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Scenarios of groups and their offsets.</summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> FindCoordinator(short version)
    {
        FindCoordinatorRequest Find(sbyte type, params string[] keys) => version switch
        {
            >= 4 => new() { KeyType = type, CoordinatorKeys = [.. keys] },
            >= 1 => new() { KeyType = type, Key = keys[0] },
            _ => new() { KeyType = 0, Key = keys[0] },
        };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return Find(0, $"found-{version}");
        };
        yield return _ => Find(0, "");
        if (version >= 4)
        {
            yield return _ => Find(0, "one", "two", "three");
            yield return _ => Find(0);
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> JoinGroup(short version)
    {
        var rebalanceTimeoutMs = version >= 1 ? 60_000 : -1;
        JoinGroupRequest Join(
            string group, string member = "", int session = 60_000, string type = "consumer", bool protocols = true) =>
                new()
                {
                    GroupId = group,
                    MemberId = member,
                    SessionTimeoutMs = session,
                    RebalanceTimeoutMs = rebalanceTimeoutMs,
                    ProtocolType = type,
                    Protocols = protocols
                    ? [new() { Name = "range", Metadata = new byte[] { 0, 1, 0, 0, 0, 0, 0, 0, 0, 0 } }]
                    : [],
                };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return Join($"join-{version}");
        };
        if (version >= 4)
        {
            yield return session => Join($"join-{version}", ((JoinGroupResponse)session.Last!).MemberId);
        }

        yield return _ => Join("");
        yield return _ => Join($"join-{version}", "nobody");
        yield return _ => Join($"join-x-{version}", "nobody");
        yield return _ => Join($"join-x-{version}", session: 1);
        yield return _ => Join($"join-x-{version}", session: int.MaxValue);
        yield return _ => Join($"join-x-{version}", type: "");
        yield return _ => Join($"join-x-{version}", protocols: false);
        yield return _ => Join($"join-{version}", type: "connect");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> SyncGroup(short version)
    {
        SyncGroupRequest Sync(string group, string member) =>
            new() { GroupId = group, MemberId = member, GenerationId = 1 };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return Sync("no-such-group", "nobody");
        };
        yield return _ => Sync("", "nobody");
        yield return session => Sync(JoinClassicGroup(session, $"sync-{version}"), "nobody");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> Heartbeat(short version)
    {
        HeartbeatRequest CreateRequest(string group, string member) =>
            new() { GroupId = group, MemberId = member, GenerationId = 1 };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return CreateRequest("no-such-group", "nobody");
        };
        yield return _ => CreateRequest("", "nobody");
        yield return session => CreateRequest(JoinClassicGroup(session, $"beat-{version}"), "nobody");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> LeaveGroup(short version)
    {
        LeaveGroupRequest Leave(string group, string member) => version >= 3
            ? new() { GroupId = group, Members = [new() { MemberId = member }] }
            : new() { GroupId = group, MemberId = member };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            return Leave("no-such-group", "nobody");
        };
        yield return _ => Leave("", "nobody");
        yield return session => Leave(JoinClassicGroup(session, $"leave-{version}"), "nobody");
    }

    /// <summary>Offset requests identify a topic by its id from version 10 on, and by its name before.</summary>
    /// <param name="unknownTopic">If set, the request is for this missing topic instead.</param>
    private static (string Name, Guid Id) IdentifyTopic(
        Session session, short version, string topic, string? unknownTopic)
    {
        if (version < 10)
        {
            return (unknownTopic ?? topic, Guid.Empty);
        }

        var id = unknownTopic is null ? session.EnsureTopic(topic) : Guid.NewGuid();
        return ("", id);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> OffsetCommit(short version)
    {
        var topic = $"commit-{version}";
        OffsetCommitRequest Commit(
            Session session,
            string group,
            long offset,
            string? name = null,
            int partition = 0,
            int generation = -1,
            string member = "",
            string? metadata = "m")
        {
            var (topicName, topicId) = IdentifyTopic(session, version, topic, name);
            return new()
            {
                GroupId = group,
                GenerationIdOrMemberEpoch = generation,
                MemberId = member,
                Topics =
                [
                    new()
                    {
                        Name = topicName,
                        TopicId = topicId,
                        Partitions =
                        [
                            new()
                            {
                                PartitionIndex = partition,
                                CommittedOffset = offset,
                                CommittedMetadata = metadata,
                            },
                        ],
                    },
                ],
            };
        }

        yield return session =>
        {
            AwaitGroupCoordinators(session);
            session.EnsureTopic(topic);
            return Commit(session, $"commit-{version}", 5);
        };
        yield return session => Commit(session, $"commit-{version}", 6, metadata: null);
        yield return session => Commit(session, $"commit-{version}", 6, name: "no-such-topic");
        yield return session => Commit(session, $"commit-{version}", 6, partition: 8);
        yield return session => Commit(session, $"commit-{version}", 6, metadata: new string('x', 5000));
        yield return session => Commit(session, $"commit-{version}", 6, generation: 3, member: "nobody");
        yield return session => Commit(session, $"commit-none-{version}", 6, generation: 3, member: "nobody");
        yield return session => Commit(session, $"commit-{version}", -5);
        yield return session => Commit(session, "", 5);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> OffsetFetch(short version)
    {
        var group = $"offsets-{version}";
        var topic = $"offsets-{version}";
        OffsetFetchRequest FetchOffsets(Session session, string groupId, bool all, string? name = null)
        {
            if (version >= 8)
            {
                var request = new OffsetFetchRequest { Groups = [new() { GroupId = groupId, Topics = null }] };
                if (!all)
                {
                    var (topicName, topicId) = IdentifyTopic(session, version, topic, name);
                    request.Groups[0].Topics =
                    [
                        new() { Name = topicName, TopicId = topicId, PartitionIndexes = [0, 1, 7] },
                    ];
                }

                return request;
            }

            return new()
            {
                GroupId = groupId,
                Topics = all ? null : [new() { Name = name ?? topic, PartitionIndexes = [0, 1, 7] }],
            };
        }

        yield return session =>
        {
            AwaitGroupCoordinators(session);
            CommitOffset(session, group, topic);
            return FetchOffsets(session, group, all: false);
        };
        if (version >= 2)
        {
            yield return session => FetchOffsets(session, group, all: true);
            yield return session => FetchOffsets(session, "no-such-group", all: true);
        }

        yield return session => FetchOffsets(session, "no-such-group", all: false);
        yield return session => FetchOffsets(session, group, all: false, name: "no-such-topic");
        yield return session => FetchOffsets(session, "", all: false);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> OffsetDelete(short version)
    {
        var group = $"forget-{version}";
        var topic = $"forget-{version}";
        OffsetDeleteRequest Delete(string groupId, string name, int partition) => new()
        {
            GroupId = groupId,
            Topics = [new() { Name = name, Partitions = [new() { PartitionIndex = partition }] }],
        };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            CommitOffset(session, group, topic);
            return Delete(group, topic, 0);
        };
        yield return _ => Delete(group, topic, 9);
        yield return _ => Delete(group, "no-such-topic", 0);
        yield return _ => Delete("no-such-group", topic, 0);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeGroups(short version)
    {
        DescribeGroupsRequest Describe(params string[] groups) =>
            new() { Groups = [.. groups], IncludeAuthorizedOperations = version >= 3 };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            CommitOffset(session, $"described-{version}", $"described-{version}");
            return Describe($"described-{version}");
        };
        yield return _ => Describe("no-such-group");
        yield return _ => Describe();
        yield return _ => Describe($"described-{version}", "no-such-group");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DeleteGroups(short version)
    {
        DeleteGroupsRequest Delete(params string[] groups) => new() { GroupsNames = [.. groups] };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            CommitOffset(session, $"gone-{version}", $"gone-{version}");
            return Delete($"gone-{version}", "no-such-group");
        };
        yield return _ => Delete($"gone-{version}");
        yield return session => Delete(JoinClassicGroup(session, $"busy-{version}"));
        yield return _ => Delete("");
    }

    internal static void AwaitGroupCoordinators(Session session)
    {
        // The first FindCoordinator creates the offsets topic, whose partitions then load independently. These four
        // group ids cover all four partitions.
        foreach (var group in (string[])["a", "b", "c", "d"])
        {
            Session.Await($"coordinator of the group {group}", () =>
            {
                var found = session.Prepare<FindCoordinatorResponse>(
                    ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { CoordinatorKeys = [group] });
                // Probe with DescribeGroups, because heartbeats succeed even while the coordinator is loading.
                var described = session.Prepare<DescribeGroupsResponse>(
                    ApiKey.DescribeGroups, 5, new DescribeGroupsRequest { Groups = [group] });
                return found.Coordinators[0].ErrorCode == ErrorCode.None
                    && described.Groups[0].ErrorCode is not (ErrorCode.NotCoordinator
                        or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress);
            });
        }
    }

    internal static void CommitOffset(Session session, string group, string topic)
    {
        session.EnsureTopic(topic, 2);
        var committed = session.Prepare<OffsetCommitResponse>(ApiKey.OffsetCommit, 8, new OffsetCommitRequest
        {
            GroupId = group,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions = [new() { PartitionIndex = 0, CommittedOffset = 42, CommittedMetadata = "note" }],
                },
            ],
        });
        Assert.Equal(ErrorCode.None, committed.Topics[0].Partitions[0].ErrorCode);
    }

    /// <summary>Creates a stable classic group with one member, and returns the group id.</summary>
    private static string JoinClassicGroup(Session session, string group)
    {
        var join = new JoinGroupRequest
        {
            GroupId = group,
            SessionTimeoutMs = 60_000,
            RebalanceTimeoutMs = 60_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = new byte[] { 0, 1, 0, 0, 0, 0, 0, 0, 0, 0 } }],
        };
        join.MemberId = session.Prepare<JoinGroupResponse>(ApiKey.JoinGroup, 4, join).MemberId;
        var joined = session.Prepare<JoinGroupResponse>(ApiKey.JoinGroup, 4, join);
        session.Prepare<SyncGroupResponse>(
            ApiKey.SyncGroup,
            3,
            new SyncGroupRequest { GroupId = group, MemberId = join.MemberId, GenerationId = joined.GenerationId });
        return group;
    }
}
