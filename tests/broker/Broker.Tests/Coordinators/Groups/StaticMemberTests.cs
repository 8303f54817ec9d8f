using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>KIP-345: static members keep their assignment across a restart.</summary>
public sealed class StaticMemberTests
{
    private readonly GroupHarness _harness = new();

    private GroupMemberClient[] CreateStableGroup() =>
        Scenes.CreateStableGroup(
            _harness,
            2,
            index => new GroupMemberClient(_harness, instanceId: $"instance-{index}") { SessionTimeoutMs = 30_000 });

    [Fact]
    public void A_static_member_joins_in_one_request_and_its_member_id_starts_with_its_instance_id()
    {
        var client = CreateStableGroup()[0];
        Assert.StartsWith("instance-0-", client.MemberId);
    }

    [Fact]
    public void A_restarted_follower_keeps_its_assignment_without_a_rebalance()
    {
        var clients = CreateStableGroup();
        var restarted = new GroupMemberClient(_harness, instanceId: "instance-1");
        var formerId = clients[1].MemberId;
        var joined = restarted.ApplyJoinResponse(restarted.Join());
        Assert.NotEqual(formerId, joined.MemberId);
        Assert.Equal((1, clients[0].MemberId, false), (joined.GenerationId, joined.Leader, joined.SkipAssignment));
        Assert.Equal(formerId, GroupMemberClient.AssignmentOf(restarted.Sync()));
        Assert.Equal(ErrorCode.None, clients[0].Heartbeat());
        Assert.Equal(ErrorCode.FencedInstanceId, clients[1].Heartbeat());
    }

    [Theory]
    [InlineData(9)]
    [InlineData(8)]
    public void A_restarted_leader_does_not_compute_a_new_assignment(short version)
    {
        var clients = CreateStableGroup();
        var formerId = clients[0].MemberId;
        var restarted = new GroupMemberClient(_harness, instanceId: "instance-0") { Version = version };
        var joined = restarted.ApplyJoinResponse(restarted.Join());
        if (version >= 9)
        {
            Assert.Equal((joined.MemberId, true, 2), (joined.Leader, joined.SkipAssignment, joined.Members.Count));
        }
        else
        {
            Assert.Equal((formerId, false, 0), (joined.Leader, joined.SkipAssignment, joined.Members.Count));
        }

        Assert.Equal(formerId, GroupMemberClient.AssignmentOf(restarted.Sync()));
    }

    [Fact]
    public void A_restart_that_changes_the_chosen_protocol_rebalances()
    {
        var clients = Scenes.CreateStableGroup(
            _harness,
            1,
            _ => new GroupMemberClient(_harness, instanceId: "instance") { Protocols = ["range", "sticky"] });
        var restarted = new GroupMemberClient(_harness, instanceId: "instance") { Protocols = ["sticky"] };
        var joined = restarted.ApplyJoinResponse(restarted.Join());
        Assert.Equal((2, "sticky"), (joined.GenerationId, joined.ProtocolName));
        Assert.Equal(ErrorCode.FencedInstanceId, clients[0].Heartbeat());
    }

    [Fact]
    public void A_restart_in_CompletingRebalance_starts_a_new_rebalance()
    {
        var clients = CreateStableGroup();
        var joins = clients.Select(client => client.Join()).ToArray();
        clients[0].ApplyJoinResponse(joins[0]);
        clients[1].ApplyJoinResponse(joins[1]);
        var waiting = clients[1].Sync();
        var restarted = new GroupMemberClient(_harness, instanceId: "instance-1");
        var join = restarted.Join();
        Assert.Equal(ErrorCode.FencedInstanceId, waiting.GetResponse<SyncGroupResponse>().ErrorCode);
        Assert.Equal(GroupState.PreparingRebalance, _harness.Group("group").State);
        var rejoin = clients[0].Join();
        Assert.Equal(3, restarted.ApplyJoinResponse(join).GenerationId);
        Assert.Equal(3, clients[0].ApplyJoinResponse(rejoin).GenerationId);
    }

    [Fact]
    public void A_second_join_with_the_same_instance_id_fences_the_pending_join()
    {
        var first = new GroupMemberClient(_harness, instanceId: "instance").Join();
        var second = new GroupMemberClient(_harness, instanceId: "instance");
        var join = second.Join();
        Assert.Equal(ErrorCode.FencedInstanceId, first.GetResponse<JoinGroupResponse>().ErrorCode);
        _harness.AdvanceUntilResponse(join);
        Assert.Single(second.ApplyJoinResponse(join).Members);
    }

    [Fact]
    public void Every_request_of_a_fenced_member_fails_with_FencedInstanceId()
    {
        var former = CreateStableGroup()[1];
        new GroupMemberClient(_harness, instanceId: "instance-1").Join();
        Assert.Equal(ErrorCode.FencedInstanceId, former.Join().GetResponse<JoinGroupResponse>().ErrorCode);
        Assert.Equal(ErrorCode.FencedInstanceId, former.Sync().GetResponse<SyncGroupResponse>().ErrorCode);
        Assert.Equal(ErrorCode.FencedInstanceId, former.Heartbeat());
        Assert.Equal(ErrorCode.FencedInstanceId, former.Commit("orders", 0, 1));
        Assert.Equal(ErrorCode.FencedInstanceId, former.Leave());
    }

    [Fact]
    public void An_unknown_instance_id_fails_with_UnknownMemberId()
    {
        var clients = CreateStableGroup();
        var stranger = new GroupMemberClient(_harness, instanceId: "instance-9")
        {
            MemberId = clients[0].MemberId,
            Generation = 1,
        };
        Assert.Equal(ErrorCode.UnknownMemberId, stranger.Heartbeat());
        Assert.Equal(ErrorCode.UnknownMemberId, stranger.Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void An_administrator_removes_a_static_member_by_its_instance()
    {
        var clients = CreateStableGroup();
        var admin = new GroupMemberClient(_harness, instanceId: "instance-1");
        Assert.Equal(ErrorCode.None, admin.Leave());
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[0].Heartbeat());
        Assert.Equal(ErrorCode.UnknownMemberId, clients[1].Heartbeat());
    }

    [Fact]
    public void A_static_member_that_misses_a_rebalance_stays_in_the_group()
    {
        var clients = Scenes.CreateStableGroup(
            _harness, 2, index => new GroupMemberClient(_harness, instanceId: $"instance-{index}")
            {
                SessionTimeoutMs = 60_000,
                RebalanceTimeoutMs = 10_000,
            });
        var rejoin = clients[0].Join();
        _harness.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(2, clients[0].ApplyJoinResponse(rejoin).Members.Count);
        Assert.Equal(ErrorCode.IllegalGeneration, clients[1].Heartbeat());
        clients[1].ApplyJoinResponse(clients[1].Join());
        Scenes.SyncAll(clients);
        Assert.Equal(ErrorCode.None, clients[1].Heartbeat());
    }

    [Fact]
    public void A_leader_that_misses_a_rebalance_is_replaced_by_a_member_that_rejoined()
    {
        var clients = Scenes.CreateStableGroup(
            _harness, 2, index => new GroupMemberClient(_harness, instanceId: $"instance-{index}")
            {
                SessionTimeoutMs = 60_000,
                RebalanceTimeoutMs = 10_000,
            });
        clients[1].Topics = ["orders", "payments"];
        var rejoin = clients[1].Join();
        _harness.Advance(TimeSpan.FromSeconds(10));
        var joined = clients[1].ApplyJoinResponse(rejoin);
        Assert.Equal((clients[1].MemberId, 2), (joined.Leader, joined.Members.Count));
    }

    [Fact]
    public void A_rebalance_with_only_absent_static_members_waits_until_their_sessions_expire()
    {
        GroupMemberClient[] members =
        [
            new(_harness, instanceId: "instance") { SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 0 },
            new(_harness) { SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 5_000 },
        ];
        var clients = Scenes.CreateStableGroup(_harness, 2, index => members[index]);
        var dynamicMember = clients.Single(client => client.InstanceId is null);
        Assert.Equal(ErrorCode.None, dynamicMember.Leave());
        _harness.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(GroupState.PreparingRebalance, _harness.Group("group").State);
        _harness.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal(GroupState.Empty, _harness.Group("group").State);
    }

    [Fact]
    public void The_new_member_id_of_a_restarted_member_survives_a_failover()
    {
        CreateStableGroup();
        var restarted = new GroupMemberClient(_harness, instanceId: "instance-1");
        restarted.ApplyJoinResponse(restarted.Join());
        _harness.FailOver();
        Assert.Equal(ErrorCode.None, restarted.Heartbeat());
    }
}
