using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

public sealed class MembershipTests
{
    private readonly GroupHarness _harness = new();

    private LeaveGroupResponse Leave(short version, params (string MemberId, string? InstanceId)[] members)
    {
        var request = new LeaveGroupRequest { GroupId = "group", MemberId = "", Members = [] };
        if (version < 3)
        {
            request.MemberId = members[0].MemberId;
        }
        else
        {
            foreach (var (memberId, instanceId) in members)
            {
                request.Members.Add(new() { MemberId = memberId, GroupInstanceId = instanceId });
            }
        }

        return _harness.Send(request, version).GetResponse<LeaveGroupResponse>();
    }

    [Fact]
    public void Heartbeats_renew_the_session_and_a_silent_member_times_out()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        for (var second = 0; second < 60; second += 5)
        {
            _harness.Advance(TimeSpan.FromSeconds(5));
            Assert.Equal(ErrorCode.None, clients[0].Heartbeat());
            Assert.Equal(ErrorCode.None, clients[1].Heartbeat());
        }

        // The second member goes silent, and is removed after exactly the 10 s session timeout.
        _harness.Advance(TimeSpan.FromSeconds(9));
        clients[0].Heartbeat();
        _harness.Advance(TimeSpan.FromMilliseconds(999));
        Assert.Equal(ErrorCode.None, clients[0].Heartbeat());
        _harness.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[0].Heartbeat());
        Assert.Equal(ErrorCode.UnknownMemberId, clients[1].Heartbeat());
    }

    [Fact]
    public void Heartbeats_set_no_timers()
    {
        var client = Scenes.CreateStableGroup(_harness, 1)[0];
        var before = _harness.TimerCalls;
        for (var index = 0; index < 1_000; index++)
        {
            client.Heartbeat();
        }

        Assert.Equal(before, _harness.TimerCalls);
    }

    [Fact]
    public void An_offset_commit_renews_the_session()
    {
        var client = Scenes.CreateStableGroup(_harness, 1)[0];
        for (var second = 0; second < 60; second += 9)
        {
            _harness.Advance(TimeSpan.FromSeconds(9));
            Assert.Equal(ErrorCode.None, client.Commit("orders", 0, second));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_heartbeat_has_the_same_errors_in_every_version(short version)
    {
        var client = Scenes.CreateStableGroup(_harness, 1)[0];
        ErrorCode Send(string group, string memberId, int generation) => _harness.Send(
            new HeartbeatRequest { GroupId = group, MemberId = memberId, GenerationId = generation },
            version).GetResponse<HeartbeatResponse>().ErrorCode;
        Assert.Equal(ErrorCode.None, Send("group", client.MemberId, 1));
        Assert.Equal(ErrorCode.InvalidGroupId, Send("", client.MemberId, 1));
        Assert.Equal(ErrorCode.UnknownMemberId, Send("other", client.MemberId, 1));
        Assert.Equal(ErrorCode.UnknownMemberId, Send("group", "stranger", 1));
        Assert.Equal(ErrorCode.IllegalGeneration, Send("group", client.MemberId, 2));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void LeaveGroup_before_version_3_returns_the_member_error_at_the_top_level(short version)
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        Assert.Equal(ErrorCode.UnknownMemberId, Leave(version, ("stranger", null)).ErrorCode);
        Assert.Equal(GroupState.Stable, _harness.Group("group").State);
        Assert.Equal(ErrorCode.None, Leave(version, (clients[1].MemberId, null)).ErrorCode);
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[0].Heartbeat());
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Members_that_leave_together_each_get_a_response(short version)
    {
        var clients = Scenes.CreateStableGroup(_harness, 3);
        var response = Leave(
            version, (clients[0].MemberId, null), ("stranger", null), (clients[2].MemberId, null), ("", "nobody"));
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        Assert.Equal(
            [ErrorCode.None, ErrorCode.UnknownMemberId, ErrorCode.None, ErrorCode.UnknownMemberId],
            response.Members.Select(member => member.ErrorCode));
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[1].Heartbeat());
        Assert.Equal(clients[1].MemberId, clients[1].ApplyJoinResponse(clients[1].Join()).Leader);
    }

    [Fact]
    public void LeaveGroup_reports_an_unknown_group_per_member_and_an_empty_group_id_at_the_top_level()
    {
        var unknown = Leave(5, ("a", null), ("b", "instance"));
        Assert.Equal(ErrorCode.None, unknown.ErrorCode);
        Assert.All(unknown.Members, member => Assert.Equal(ErrorCode.UnknownMemberId, member.ErrorCode));
        Assert.Equal(ErrorCode.UnknownMemberId, Leave(1, ("a", null)).ErrorCode);
        var empty = _harness.Send(new LeaveGroupRequest { GroupId = "", Members = [new() { MemberId = "a" }] }, 5)
            .GetResponse<LeaveGroupResponse>();
        Assert.Equal(ErrorCode.InvalidGroupId, empty.ErrorCode);
    }

    [Fact]
    public void The_last_member_that_leaves_empties_the_group_in_a_new_generation()
    {
        var client = Scenes.CreateStableGroup(_harness, 1)[0];
        Assert.Equal(ErrorCode.None, client.Leave());
        var group = _harness.Group("group");
        Assert.Equal((GroupState.Empty, 2), (group.State, group.Generation));
        Assert.Equal(("consumer", null, null), (group.ProtocolType, group.ProtocolName, group.LeaderId));
        Assert.DoesNotContain(_harness.Timers.Keys, timer => timer.Owner == "group");
    }

    [Fact]
    public void LeaveGroup_releases_a_pending_member_id()
    {
        var client = new GroupMemberClient(_harness);
        client.MemberId = client.Join().GetResponse<JoinGroupResponse>().MemberId;
        Assert.Equal(ErrorCode.None, client.Leave());
        Assert.Equal(ErrorCode.UnknownMemberId, client.Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void Leaving_fails_the_pending_join_of_the_member_and_the_rebalance_continues()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        var leaving = clients[0].Join();
        var staying = clients[1].Join();
        Assert.True(staying.HasResponse);
        Assert.Equal(2, clients[1].ApplyJoinResponse(staying).GenerationId);
        clients[0].ApplyJoinResponse(leaving);
        var again = clients[0].Join();
        Assert.True(again.HasResponse);
        clients[0].Topics = ["other"];
        var parked = clients[0].Join();
        Assert.False(parked.HasResponse);
        Assert.Equal(ErrorCode.None, clients[0].Leave());
        Assert.Equal(ErrorCode.UnknownMemberId, parked.GetResponse<JoinGroupResponse>().ErrorCode);
        Assert.Equal(clients[1].MemberId, clients[1].ApplyJoinResponse(clients[1].Join()).Leader);
    }

    [Fact]
    public void A_member_dropped_while_it_waits_for_its_assignment_gets_a_response()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        var first = clients[0].Join();
        var second = clients[1].Join();
        clients[0].ApplyJoinResponse(first);
        clients[1].ApplyJoinResponse(second);
        var waiting = clients[1].Sync();
        Assert.Equal(ErrorCode.None, Leave(5, (clients[1].MemberId, null)).Members.Single().ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, waiting.GetResponse<SyncGroupResponse>().ErrorCode);
    }

    [Fact]
    public void Stale_timers_do_nothing()
    {
        var client = Scenes.CreateStableGroup(_harness, 1)[0];
        var before = _harness.Group("group");
        foreach (var kind in new[] { "group-session", "group-join", "group-sync", "group-unheard-of" })
        {
            _harness.Fire(new(kind, "group", client.MemberId));
            _harness.Fire(new(kind, "group", "stranger"));
            _harness.Fire(new(kind, "other", client.MemberId));
        }

        Assert.Equal(before, _harness.Group("group"));
        Assert.Equal(ErrorCode.None, client.Heartbeat());
    }

    [Fact]
    public void After_a_failover_active_members_stay_and_silent_members_time_out()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        _harness.FailOver();
        Assert.Equal(ErrorCode.None, clients[0].Heartbeat());
        Assert.Equal(ErrorCode.None, clients[1].Heartbeat());
        Assert.Equal(clients[0].MemberId, GroupMemberClient.AssignmentOf(clients[0].Sync()));
        _harness.Advance(TimeSpan.FromSeconds(9));
        clients[0].Heartbeat();
        _harness.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[0].Heartbeat());
        Assert.Equal(ErrorCode.UnknownMemberId, clients[1].Heartbeat());
    }
}
