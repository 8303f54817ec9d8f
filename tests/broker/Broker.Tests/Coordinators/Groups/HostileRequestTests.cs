using Milena.Coordinators.Groups;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>
/// Nonsensical requests in every version are answered or parked. None throws, and the log matches the live state.
/// </summary>
public sealed class HostileRequestTests
{
    private const int Requests = 4_000;

    private static readonly int[] Numbers = [int.MinValue, -2, -1, 0, 1, 2, 3, 6_000, 60_000, int.MaxValue];
    private static readonly long[] LongNumbers = [long.MinValue, -2, -1, 0, 1, 1_000, long.MaxValue];
    private static readonly string[] Words =
        [
            "", "g", "group", "consumer", "range", "sticky", "orders", "payments", "ü\0€", new('x', 5_000),
            new('ß', 16_001),
        ];
    private static readonly byte[][] Bytes =
        [[], [0], [0, 3, 0xFF, 0xFF, 0xFF, 0xFF], GroupMemberClient.Subscription("orders"), new byte[3_000]];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Set", "Full")]
    public void Random_requests_in_every_version_get_a_response_and_keep_the_log_consistent(int seed)
    {
        var random = new Random(seed);
        var settings = new GroupSettings
        {
            MaxSize = 5,
            MaxBatchBytes = 20_000,
            OffsetsRetention = TimeSpan.FromMinutes(15),
        };
        var harness = new GroupHarness(settings, seed);
        var memberIds = new List<string> { "stranger" };
        harness.Responded += ticket =>
        {
            if (ticket.Response is JoinGroupResponse { MemberId.Length: > 0 } joined && memberIds.Count < 50)
            {
                memberIds.Add(joined.MemberId);
            }
        };
        var generator = new Generator(random, memberIds);
        for (var index = 0; index < Requests; index++)
        {
            var (request, version) = generator.Next();
            var ticket = harness.Send(request, version, random.Next(50) == 0 ? new string('c', 32_001) : "client");
            Assert.True(
                ticket.HasResponse || request is JoinGroupRequest or SyncGroupRequest,
                $"{request.GetType().Name} has no response.");
            harness.Advance(TimeSpan.FromMilliseconds(random.Next(3_000)));
        }

        harness.Advance(TimeSpan.FromDays(30));
        Assert.All(
            harness.Tickets,
            ticket => Assert.True(ticket.HasResponse, $"{ticket.Request.GetType().Name} has no response."));
        Assert.Equal(harness.Live.Snapshot(), harness.CreateCoordinatorFromLog().Snapshot());
        Assert.True(harness.Log.Count > 100, "Hardly anything was recorded: the requests were too wild to matter.");
    }

    private sealed class Generator(Random random, List<string> memberIds)
    {
        public (IRequestMessage Request, short Version) Next() => random.Next(12) switch
        {
            < 3 => CreateInRandomVersion(9, CreateJoin),
            3 => CreateInRandomVersion(5, CreateSync),
            4 => CreateInRandomVersion(4, CreateHeartbeat),
            5 => CreateInRandomVersion(5, CreateLeave),
            6 or 7 => CreateInRandomVersion(9, CreateCommit, lowest: 2),
            8 => CreateInRandomVersion(9, CreateFetch, lowest: 1),
            9 => (CreateOffsetDelete(), 0),
            10 => CreateInRandomVersion(6, _ => new DescribeGroupsRequest { Groups = CreateRandomList(PickGroupId) }),
            _ => CreateDeleteOrList(),
        };

        private SyncGroupRequest CreateSync(short version) => new()
        {
            GroupId = PickGroupId(),
            GenerationId = PickGeneration(),
            MemberId = PickMemberId(),
            GroupInstanceId = PickInstanceId(version, firstVersion: 3),
            ProtocolType = PickWordOrNull(),
            ProtocolName = PickWordOrNull(),
            Assignments = CreateRandomList(
                () => new SyncGroupRequest.SyncGroupRequestAssignment
                {
                    MemberId = PickMemberId(),
                    Assignment = Pick(Bytes),
                }),
        };

        private HeartbeatRequest CreateHeartbeat(short version) => new()
        {
            GroupId = PickGroupId(),
            GenerationId = PickGeneration(),
            MemberId = PickMemberId(),
            GroupInstanceId = PickInstanceId(version, firstVersion: 3),
        };

        private LeaveGroupRequest CreateLeave(short version)
        {
            if (version < 3)
            {
                return new() { GroupId = PickGroupId(), MemberId = PickMemberId(), Members = [] };
            }

            return new()
            {
                GroupId = PickGroupId(),
                MemberId = "",
                Members = CreateRandomList(
                    () => new LeaveGroupRequest.MemberIdentity
                    {
                        MemberId = PickMemberId(),
                        GroupInstanceId = PickWordOrNull(),
                    }),
            };
        }

        private OffsetDeleteRequest CreateOffsetDelete() => new()
        {
            GroupId = PickGroupId(),
            Topics = CreateRandomList(() => new OffsetDeleteRequest.OffsetDeleteRequestTopic
            {
                Name = PickWord(),
                Partitions = CreateRandomList(
                    () => new OffsetDeleteRequest.OffsetDeleteRequestPartition { PartitionIndex = Pick(Numbers) }),
            }),
        };

        private (IRequestMessage Request, short Version) CreateDeleteOrList()
        {
            if (random.Next(3) == 0)
            {
                return CreateInRandomVersion(
                    2, _ => new DeleteGroupsRequest { GroupsNames = CreateRandomList(PickGroupId) });
            }

            return CreateInRandomVersion(5, CreateListGroups);
        }

        private ListGroupsRequest CreateListGroups(short version)
        {
            var states = version >= 4 ? CreateRandomList(PickWord) : [];
            var types = version >= 5 ? CreateRandomList(PickWord) : [];
            return new() { StatesFilter = states, TypesFilter = types };
        }

        private JoinGroupRequest CreateJoin(short version) => new()
        {
            GroupId = PickGroupId(),
            SessionTimeoutMs = Pick(Numbers),
            RebalanceTimeoutMs = Pick(Numbers),
            MemberId = random.Next(2) == 0 ? "" : PickMemberId(),
            GroupInstanceId = PickInstanceId(version, firstVersion: 5),
            ProtocolType = PickProtocolType(),
            Protocols = CreateRandomList(CreateProtocol),
        };

        private JoinGroupRequest.JoinGroupRequestProtocol CreateProtocol() => new()
        {
            Name = random.Next(2) == 0 ? "range" : PickWord(),
            Metadata = Pick(Bytes),
        };

        private OffsetCommitRequest CreateCommit(short version) => new()
        {
            GroupId = PickGroupId(),
            GenerationIdOrMemberEpoch = PickGeneration(),
            MemberId = PickMemberId(),
            GroupInstanceId = PickInstanceId(version, firstVersion: 7),
            RetentionTimeMs = version <= 4 ? Pick(LongNumbers) : -1,
            Topics = CreateRandomList(() => new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = PickWord(),
                Partitions = CreateRandomList(() => new OffsetCommitRequest.OffsetCommitRequestPartition
                {
                    PartitionIndex = Pick(Numbers),
                    CommittedOffset = Pick(LongNumbers),
                    CommittedLeaderEpoch = Pick(Numbers),
                    CommittedMetadata = PickWordOrNull(),
                }),
            }),
        };

        private OffsetFetchRequest CreateFetch(short version)
        {
            if (version >= 8)
            {
                return new() { Groups = CreateRandomList(CreateFetchGroup) };
            }

            return new()
            {
                GroupId = PickGroupId(),
                Topics = version >= 2 && random.Next(2) == 0
                    ? null
                    : CreateRandomList(() => new OffsetFetchRequest.OffsetFetchRequestTopic
                    {
                        Name = PickWord(),
                        PartitionIndexes = CreateRandomList(() => Pick(Numbers)),
                    }),
            };
        }

        private OffsetFetchRequest.OffsetFetchRequestGroup CreateFetchGroup() => new()
        {
            GroupId = PickGroupId(),
            Topics = random.Next(2) == 0 ? null : CreateRandomList(() => new OffsetFetchRequest.OffsetFetchRequestTopics
            {
                Name = PickWord(),
                PartitionIndexes = CreateRandomList(() => Pick(Numbers)),
            }),
        };

        private string? PickInstanceId(short version, short firstVersion) =>
            version >= firstVersion ? PickWordOrNull() : null;

        private string PickProtocolType() => random.Next(4) == 0 ? PickWord() : "consumer";

        private (IRequestMessage Request, short Version) CreateInRandomVersion(
            short highest, Func<short, IRequestMessage> make, short lowest = 0)
        {
            var version = (short)random.Next(lowest, highest + 1);
            return (make(version), version);
        }

        private T Pick<T>(T[] from) => from[random.Next(from.Length)];

        private List<T> CreateRandomList<T>(Func<T> make) =>
            [.. Enumerable.Range(0, random.Next(4)).Select(_ => make())];

        private string PickGroupId() => random.Next(8) == 0 ? PickWord() : $"group-{random.Next(3)}";

        private string PickMemberId() => random.Next(4) == 0 ? PickWord() : memberIds[random.Next(memberIds.Count)];

        private int PickGeneration() => random.Next(2) == 0 ? Pick(Numbers) : random.Next(10);

        private string? PickWordOrNull() => random.Next(2) == 0 ? null : PickWord();

        private string PickWord() => Pick(Words);
    }
}
