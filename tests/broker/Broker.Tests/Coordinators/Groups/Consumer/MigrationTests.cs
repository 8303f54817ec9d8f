using Milena.Coordinators.Groups;
using Milena.Coordinators.Groups.Consumer;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups.Consumer;

/// <summary>
/// Online migration between the classic and the consumer protocol (KIP-848). A classic member keeps working when its
/// group is upgraded, and when the group is downgraded after the last consumer-protocol member leaves.
/// </summary>
public sealed class MigrationTests
{
    private string _classicId = "";
    private int _generation;

    [Fact]
    public void A_classic_join_with_a_client_id_too_long_to_store_is_rejected()
    {
        var harness = CreateHarness(MigrationPolicy.Bidirectional);
        new SimulatedConsumer(harness, "group", "new").Heartbeat();
        var joined = harness.Send(new JoinGroupRequest
        {
            GroupId = "group",
            SessionTimeoutMs = 30_000,
            RebalanceTimeoutMs = 30_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = Subscription([]) }],
        }, 3, clientId: new string('c', short.MaxValue));
        Assert.Equal(ErrorCode.InvalidRequest, joined.GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void A_classic_group_upgrades_when_a_consumer_protocol_member_joins_and_downgrades_when_it_leaves()
    {
        var harness = CreateHarness(MigrationPolicy.Bidirectional);
        Assert.Equal([0, 1, 2, 3], JoinAsClassicMember(harness, assigns: [0, 1, 2, 3]));

        var consumer = new SimulatedConsumer(harness, "group", "new");
        Assert.Empty(consumer.Heartbeat().Assignment!.TopicPartitions);
        Assert.Equal(
            ("consumer", GroupState.Reconciling), (ListSingleGroup(harness).GroupType, harness.Group("group").State));

        // The classic member is told to rebalance, revokes partitions 2 and 3, and rejoins with the remaining ones.
        Assert.Equal(ErrorCode.RebalanceInProgress, Heartbeat(harness));
        Assert.Equal([0, 1], JoinAsClassicMember(harness, owned: [0, 1, 2, 3]));
        Assert.Equal([0, 1], JoinAsClassicMember(harness, owned: [0, 1]));
        Assert.Equal(ErrorCode.None, Heartbeat(harness));
        Assert.Equal([2, 3], Assert.Single(consumer.Heartbeat().Assignment!.TopicPartitions).Partitions);
        Assert.Equal(GroupState.Stable, harness.Group("group").State);

        harness.FailOver();
        consumer.Leave();
        Assert.Equal("classic", ListSingleGroup(harness).GroupType);
        Assert.Equal(ErrorCode.RebalanceInProgress, Heartbeat(harness));
        Assert.Equal([0, 1, 2, 3], JoinAsClassicMember(harness, owned: [0, 1], assigns: [0, 1, 2, 3]));
    }

    [Fact]
    public void A_classic_group_rejects_consumer_protocol_members_when_migration_is_disabled()
    {
        var harness = CreateHarness(MigrationPolicy.Disabled);
        JoinAsClassicMember(harness, assigns: [0, 1, 2, 3]);
        Assert.Equal(ErrorCode.GroupIdNotFound, new SimulatedConsumer(harness, "group", "new").Heartbeat().ErrorCode);
        Assert.Equal(ErrorCode.None, Heartbeat(harness));
    }

    [Fact]
    public void An_empty_group_serves_either_protocol_and_keeps_its_offsets()
    {
        var harness = CreateHarness(MigrationPolicy.Disabled);
        var consumer = new SimulatedConsumer(harness, "group", "new");
        consumer.Heartbeat();
        harness.Send(new OffsetCommitRequest
        {
            GroupId = "group",
            MemberId = "new",
            GenerationIdOrMemberEpoch = consumer.Epoch,
            Topics = [new() { Name = "a", Partitions = [new() { PartitionIndex = 1, CommittedOffset = 17 }] }],
        }, 9);
        consumer.Leave();
        JoinAsClassicMember(harness, assigns: [0]);
        Assert.Contains("a-1 CommittedOffset { Offset = 17", harness.Group("group").Offsets);

        harness.Send(new LeaveGroupRequest { GroupId = "group", Members = [new() { MemberId = _classicId }] }, 5);
        Assert.Equal(ErrorCode.None, consumer.Heartbeat().ErrorCode);
        Assert.Contains("a-1 CommittedOffset { Offset = 17", harness.Group("group").Offsets);
    }

    private static GroupHarness CreateHarness(MigrationPolicy policy) =>
        new(
            new GroupSettings
            {
                InitialRebalanceDelay = TimeSpan.Zero,
                Consumer = new() { AssignmentInterval = new(0, 0, 15_000), MigrationPolicy = policy }
            })
        {
            Cluster = TestCluster.With(("a", 4)),
        };

    private static ListGroupsResponse.ListedGroup ListSingleGroup(GroupHarness harness) =>
        Assert.Single(harness.Send(new ListGroupsRequest(), 5).GetResponse<ListGroupsResponse>().Groups);

    private ErrorCode Heartbeat(GroupHarness harness) =>
        harness.Send(new HeartbeatRequest { GroupId = "group", MemberId = _classicId, GenerationId = _generation }, 4)
            .GetResponse<HeartbeatResponse>().ErrorCode;

    /// <summary>Sends JoinGroup and SyncGroup as the classic member, and returns its assigned partitions.</summary>
    /// <param name="assigns">The partitions that the member assigns to itself if it is the group leader.</param>
    private int[] JoinAsClassicMember(GroupHarness harness, int[]? owned = null, int[]? assigns = null)
    {
        JoinGroupResponse Join()
        {
            var ticket = harness.Send(new JoinGroupRequest
            {
                GroupId = "group",
                MemberId = _classicId,
                SessionTimeoutMs = 30_000,
                RebalanceTimeoutMs = 30_000,
                ProtocolType = "consumer",
                Protocols = [new() { Name = "cooperative-sticky", Metadata = Subscription(owned ?? []) }],
            }, 9);
            harness.AdvanceUntilResponse(ticket);
            return ticket.GetResponse<JoinGroupResponse>();
        }

        var joined = Join();
        if (joined.ErrorCode == ErrorCode.MemberIdRequired)
        {
            _classicId = joined.MemberId;
            joined = Join();
        }

        Assert.Equal(ErrorCode.None, joined.ErrorCode);
        _generation = joined.GenerationId;
        var synced = harness.Send(new SyncGroupRequest
        {
            GroupId = "group",
            MemberId = _classicId,
            GenerationId = _generation,
            ProtocolType = "consumer",
            ProtocolName = "cooperative-sticky",
            Assignments = joined.Leader == _classicId
                ? [new() { MemberId = _classicId, Assignment = Assignment(assigns!) }]
                : [],
        }, 5).GetResponse<SyncGroupResponse>();
        Assert.Equal(ErrorCode.None, synced.ErrorCode);
        Assert.True(ConsumerProtocolAssignment.TryRead(synced.Assignment[2..], 1, out var assignment));
        return [.. assignment.AssignedPartitions.SelectMany(topic => topic.Partitions)];
    }

    // Subscriptions and assignments start with a two-byte version, here 1.
    private static byte[] Subscription(int[] owned) => [0, 1, .. GroupHarness.Encode(new ConsumerProtocolSubscription
    {
        Topics = ["a"],
        OwnedPartitions = owned.Length == 0 ? [] : [new() { Topic = "a", Partitions = [.. owned] }],
    }, 1)];

    private static byte[] Assignment(int[] partitions) =>
        [
            0,
            1,
            .. GroupHarness.Encode(
                new ConsumerProtocolAssignment
                {
                    AssignedPartitions = [new() { Topic = "a", Partitions = [.. partitions] }],
                },
                1)
        ];
}
