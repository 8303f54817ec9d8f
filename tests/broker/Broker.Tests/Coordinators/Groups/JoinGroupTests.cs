using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

public sealed class JoinGroupTests
{
    private readonly GroupHarness _harness = new();

    private Ticket AwaitResponse(Ticket join)
    {
        _harness.AdvanceUntilResponse(join);
        return join;
    }

    [Fact]
    public void A_dynamic_member_is_given_an_id_and_must_use_it()
    {
        var client = new GroupMemberClient(_harness) { ClientId = "app" };
        var rejected = client.Join().GetResponse<JoinGroupResponse>();
        Assert.Equal(ErrorCode.MemberIdRequired, rejected.ErrorCode);
        Assert.StartsWith("app-", rejected.MemberId);
        Assert.True(Guid.TryParse(rejected.MemberId["app-".Length..], out _));
        Assert.Equal(GroupState.Empty, _harness.Group("group").State);

        client.MemberId = rejected.MemberId;
        var join = client.Join();
        Assert.False(join.HasResponse);
        _harness.Advance(TimeSpan.FromSeconds(3));
        var joined = client.ApplyJoinResponse(join);
        Assert.Equal(
            (1, "consumer", "range", rejected.MemberId),
            (joined.GenerationId, joined.ProtocolType, joined.ProtocolName, joined.Leader));
        Assert.Equal(rejected.MemberId, Assert.Single(joined.Members).MemberId);
        Assert.False(joined.SkipAssignment);
    }

    [Fact]
    public void Streams_applications_skip_the_initial_rebalance_delay()
    {
        var one = new GroupMemberClient(_harness) { Protocols = ["milena-streams"] };
        var other = new GroupMemberClient(_harness) { Protocols = ["milena-streams"] };
        Assert.Equal(1, one.ApplyJoinResponse(one.JoinWithNewId()).GenerationId);

        var later = other.JoinWithNewId();
        Assert.Equal(2, one.ApplyJoinResponse(one.Join()).GenerationId);
        Assert.Equal(2, other.ApplyJoinResponse(later).GenerationId);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Before_version_4_a_member_joins_in_one_request(short version)
    {
        var client = new GroupMemberClient(_harness) { Version = version };
        var join = client.Join();
        _harness.Advance(TimeSpan.FromSeconds(3));
        var joined = client.ApplyJoinResponse(join);
        Assert.Equal((1, "range"), (joined.GenerationId, joined.ProtocolName));
        Assert.Equal(joined.MemberId, joined.Leader);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(9)]
    public void Version_4_and_later_require_a_member_id(short version)
    {
        var client = new GroupMemberClient(_harness) { Version = version };
        var join = client.JoinWithNewId();
        _harness.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(version >= 7 ? "consumer" : null, client.ApplyJoinResponse(join).ProtocolType);
    }

    [Fact]
    public void Only_the_leader_sees_the_members()
    {
        var clients = Enumerable.Range(0, 3).Select(_ => new GroupMemberClient(_harness)).ToArray();
        var joins = clients.Select(client => client.JoinWithNewId()).ToArray();
        _harness.AdvanceUntilResponse(joins);
        var joined = clients.Zip(joins, (client, join) => client.ApplyJoinResponse(join)).ToArray();
        Assert.Single(joined.Select(response => response.Leader).Distinct());
        Assert.Equal([3, 0, 0], joined.Select(response => response.Members.Count).OrderDescending());
        Assert.All(joined, response => Assert.Equal(response.Leader == response.MemberId, response.Members.Count > 0));
        var seen = joined.Single(response => response.Members.Count > 0).Members.Select(member => member.MemberId);
        Assert.Equal(clients.Select(client => client.MemberId), seen);
    }

    [Fact]
    public void New_members_extend_the_initial_rebalance_delay_up_to_the_rebalance_timeout()
    {
        var first = new GroupMemberClient(_harness) { RebalanceTimeoutMs = 8_000, Version = 3 };
        var join = first.Join();
        for (var second = 0; second < 7; second++)
        {
            _harness.Advance(TimeSpan.FromSeconds(1));
            new GroupMemberClient(_harness) { RebalanceTimeoutMs = 8_000, Version = 3 }.Join();
        }

        Assert.False(join.HasResponse);
        _harness.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(8, first.ApplyJoinResponse(join).Members.Count);
    }

    [Fact]
    public void The_initial_rebalance_delay_is_not_extended_without_new_members()
    {
        var client = new GroupMemberClient(_harness) { Version = 3 };
        var join = client.Join();
        _harness.Advance(TimeSpan.FromMilliseconds(2_999));
        Assert.False(join.HasResponse);
        _harness.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(join.HasResponse);
    }

    [Fact]
    public void The_protocol_with_most_votes_among_those_that_all_members_know_is_chosen()
    {
        string[][] preferences = [["sticky", "range"], ["range", "sticky"], ["roundrobin", "range", "sticky"]];
        var clients = preferences.Select(names => new GroupMemberClient(_harness) { Protocols = names }).ToArray();
        var joins = clients.Select(client => client.JoinWithNewId()).ToArray();
        _harness.AdvanceUntilResponse(joins);
        Assert.All(joins, join => Assert.Equal("range", join.GetResponse<JoinGroupResponse>().ProtocolName));
    }

    [Theory]
    [InlineData("consumer", "roundrobin")]
    [InlineData("connect", "range")]
    public void A_member_without_a_common_protocol_is_refused(string type, string name)
    {
        Scenes.CreateStableGroup(_harness, 1);
        var other = new GroupMemberClient(_harness) { ProtocolType = type, Protocols = [name] };
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, other.Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void A_member_without_protocols_or_type_is_refused_and_leaves_no_group_behind()
    {
        var withoutProtocols = new GroupMemberClient(_harness) { Protocols = [] };
        Assert.Equal(
            ErrorCode.InconsistentGroupProtocol, withoutProtocols.Join().GetResponse<JoinGroupResponse>().ErrorCode);
        var untyped = new GroupMemberClient(_harness) { ProtocolType = "" };
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, untyped.Join().GetResponse<JoinGroupResponse>().ErrorCode);
        Assert.Equal(0, _harness.Live.GroupCount);
    }

    [Fact]
    public void A_protocol_named_twice_counts_once()
    {
        var client = new GroupMemberClient(_harness) { Protocols = ["range", "range"] };
        var join = client.JoinWithNewId();
        _harness.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal("range", client.ApplyJoinResponse(join).ProtocolName);
    }

    [Theory]
    [InlineData(5_999)]
    [InlineData(1_800_001)]
    [InlineData(-1)]
    [InlineData(int.MinValue)]
    public void A_session_timeout_out_of_bounds_is_refused(int sessionTimeoutMs)
    {
        var client = new GroupMemberClient(_harness) { SessionTimeoutMs = sessionTimeoutMs };
        Assert.Equal(ErrorCode.InvalidSessionTimeout, client.Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void An_empty_group_id_is_refused() =>
        Assert.Equal(
            ErrorCode.InvalidGroupId,
            new GroupMemberClient(_harness, group: "").Join().GetResponse<JoinGroupResponse>().ErrorCode);

    [Fact]
    public void An_instance_id_too_long_to_store_is_rejected()
    {
        // 'ß' takes two bytes in UTF-8, so 16,000 of them are 32,000 bytes.
        var client = new GroupMemberClient(_harness, instanceId: new string('ß', 16_001));
        Assert.Equal(ErrorCode.InvalidRequest, client.Join().GetResponse<JoinGroupResponse>().ErrorCode);
        var longest = new GroupMemberClient(_harness, instanceId: new string('ß', 16_000));
        var join = longest.Join();
        _harness.Advance(TimeSpan.FromSeconds(3));
        longest.ApplyJoinResponse(join);
    }

    [Fact]
    public void An_unknown_member_id_is_refused_with_and_without_a_group()
    {
        var stranger = new GroupMemberClient(_harness) { MemberId = "stranger" };
        var rejected = stranger.Join().GetResponse<JoinGroupResponse>();
        Assert.Equal((ErrorCode.UnknownMemberId, "stranger"), (rejected.ErrorCode, rejected.MemberId));
        Scenes.CreateStableGroup(_harness, 1);
        Assert.Equal(ErrorCode.UnknownMemberId, stranger.Join().GetResponse<JoinGroupResponse>().ErrorCode);
        _harness.FailOver();
        Assert.Equal(ErrorCode.UnknownMemberId, stranger.Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void A_full_group_takes_no_more_members()
    {
        var harness = new GroupHarness(new GroupSettings { MaxSize = 2 });
        var clients = Scenes.CreateStableGroup(harness, 2);
        var third = new GroupMemberClient(harness);
        Assert.Equal(ErrorCode.GroupMaxSizeReached, third.Join().GetResponse<JoinGroupResponse>().ErrorCode);
        Assert.Equal(ErrorCode.None, clients[0].Heartbeat());
    }

    [Fact]
    public void Members_beyond_the_max_group_size_are_rejected_during_a_rebalance()
    {
        var harness = new GroupHarness(new GroupSettings { MaxSize = 2 });
        var clients = Enumerable.Range(0, 3).Select(_ => new GroupMemberClient(harness) { Version = 3 }).ToArray();
        var joins = clients.Select(client => client.Join()).ToArray();
        Assert.Equal(ErrorCode.GroupMaxSizeReached, joins[2].GetResponse<JoinGroupResponse>().ErrorCode);
        harness.AdvanceUntilResponse(joins);
        Assert.Equal(ErrorCode.None, joins[1].GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    [Trait("Set", "Full")]
    public void The_number_of_pending_member_ids_is_limited()
    {
        for (var index = 0; index < 10_000; index++)
        {
            Assert.Equal(
                ErrorCode.MemberIdRequired,
                new GroupMemberClient(_harness).Join().GetResponse<JoinGroupResponse>().ErrorCode);
        }

        Assert.Equal(
            ErrorCode.GroupMaxSizeReached,
            new GroupMemberClient(_harness).Join().GetResponse<JoinGroupResponse>().ErrorCode);
        _harness.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal(
            ErrorCode.MemberIdRequired,
            new GroupMemberClient(_harness).Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void A_pending_member_id_expires_after_the_session_timeout()
    {
        var client = new GroupMemberClient(_harness);
        client.MemberId = client.Join().GetResponse<JoinGroupResponse>().MemberId;
        _harness.Advance(TimeSpan.FromMilliseconds(10_001));
        Assert.Equal(ErrorCode.UnknownMemberId, client.Join().GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void Members_keep_their_ids_after_a_failover_during_the_first_rebalance()
    {
        GroupMemberClient[] clients = [new(_harness), new(_harness)];
        clients[0].JoinWithNewId();
        clients[1].MemberId = clients[1].Join().GetResponse<JoinGroupResponse>().MemberId;
        _harness.FailOver();
        var joins = clients.Select(client => client.Join()).ToArray();
        _harness.AdvanceUntilResponse(joins);
        Assert.Equal(
            clients.Select(client => client.MemberId),
            joins.Select(join => join.GetResponse<JoinGroupResponse>().MemberId));
        Assert.All(
            clients.Zip(joins), entry => Assert.Equal(1, entry.First.ApplyJoinResponse(entry.Second).GenerationId));
    }

    [Fact]
    public void A_rebalance_waits_for_a_pending_member()
    {
        var leader = Scenes.CreateStableGroup(_harness, 1)[0];
        var slow = new GroupMemberClient(_harness) { SessionTimeoutMs = 20_000 };
        slow.MemberId = slow.Join().GetResponse<JoinGroupResponse>().MemberId;
        var rejoin = leader.Join();
        Assert.False(rejoin.HasResponse);
        var join = slow.Join();
        Assert.Equal(2, leader.ApplyJoinResponse(rejoin).Members.Count);
        Assert.Equal(2, slow.ApplyJoinResponse(join).GenerationId);
    }

    [Fact]
    public void A_second_member_makes_the_first_one_rejoin()
    {
        var first = Scenes.CreateStableGroup(_harness, 1)[0];
        var second = new GroupMemberClient(_harness);
        var join = second.JoinWithNewId();
        Assert.Equal(GroupState.PreparingRebalance, _harness.Group("group").State);
        Assert.Equal(ErrorCode.RebalanceInProgress, first.Heartbeat());
        var rejoin = first.Join();
        Assert.Equal(2, first.ApplyJoinResponse(rejoin).GenerationId);
        Assert.Equal(2, second.ApplyJoinResponse(join).GenerationId);
        Assert.Equal(GroupState.CompletingRebalance, _harness.Group("group").State);
    }

    [Fact]
    public void A_member_that_does_not_rejoin_within_the_rebalance_timeout_is_dropped()
    {
        var clients = Scenes.CreateStableGroup(
            _harness,
            2,
            _ => new GroupMemberClient(_harness) { RebalanceTimeoutMs = 20_000, SessionTimeoutMs = 60_000 });
        var rejoin = clients[1].Join();
        if (rejoin.HasResponse)
        {
            rejoin = clients[0].Join();
            (clients[0], clients[1]) = (clients[1], clients[0]);
        }

        _harness.Advance(TimeSpan.FromSeconds(20));
        var joined = clients[1].ApplyJoinResponse(rejoin);
        Assert.Equal(clients[1].MemberId, joined.Leader);
        Assert.Single(joined.Members);
        Assert.Equal(ErrorCode.UnknownMemberId, clients[0].Heartbeat());
    }

    [Fact]
    public void A_follower_that_rejoins_unchanged_gets_the_current_generation_without_a_rebalance()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        var follower = clients[1];
        var joined = follower.ApplyJoinResponse(follower.Join());
        Assert.Equal((1, clients[0].MemberId), (joined.GenerationId, joined.Leader));
        Assert.Empty(joined.Members);
        Assert.Equal(GroupState.Stable, _harness.Group("group").State);
    }

    [Fact]
    public void A_leader_that_rejoins_a_stable_group_starts_a_rebalance()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        Assert.False(clients[0].Join().HasResponse);
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[1].Heartbeat());
    }

    [Fact]
    public void A_follower_with_another_subscription_starts_a_rebalance()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        clients[1].Topics = ["orders", "payments"];
        Assert.False(clients[1].Join().HasResponse);
        Assert.Equal(ErrorCode.RebalanceInProgress, clients[0].Heartbeat());
    }

    [Fact]
    public void In_CompletingRebalance_only_a_join_with_changed_metadata_starts_a_rebalance()
    {
        var client = new GroupMemberClient(_harness);
        var join = client.JoinWithNewId();
        _harness.Advance(TimeSpan.FromSeconds(3));
        client.ApplyJoinResponse(join);
        var repeated = client.ApplyJoinResponse(client.Join());
        Assert.Equal((1, 1), (repeated.GenerationId, repeated.Members.Count));
        client.Topics = ["other"];
        Assert.Equal(2, client.ApplyJoinResponse(client.Join()).GenerationId);
    }

    [Fact]
    public void A_join_sent_twice_gets_two_responses()
    {
        var clients = Scenes.CreateStableGroup(_harness, 2);
        var first = clients[0].Join();
        var second = clients[0].Join();
        Assert.Equal(ErrorCode.RebalanceInProgress, first.GetResponse<JoinGroupResponse>().ErrorCode);
        clients[1].Join();
        Assert.Equal(2, clients[0].ApplyJoinResponse(second).GenerationId);
    }

    [Fact]
    public void The_join_of_a_new_member_times_out_after_five_minutes()
    {
        var longLived = new GroupMemberClient(_harness) { RebalanceTimeoutMs = 600_000, SessionTimeoutMs = 600_000 };
        Scenes.CreateStableGroup(_harness, 1, _ => longLived);
        var join = new GroupMemberClient(_harness) { Version = 3 }.Join();
        _harness.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(ErrorCode.UnknownMemberId, join.GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void A_new_member_that_repeats_its_join_keeps_the_five_minute_timeout()
    {
        GroupMemberClient LongLived(int index) =>
            new(_harness) { RebalanceTimeoutMs = 600_000, SessionTimeoutMs = 600_000 };
        var longLived = Scenes.CreateStableGroup(_harness, 1, LongLived)[0];
        var late = new GroupMemberClient(_harness);
        late.JoinWithNewId();
        var repeated = late.Join();
        _harness.Advance(TimeSpan.FromMinutes(4));
        Assert.False(repeated.HasResponse);
        longLived.ApplyJoinResponse(longLived.Join());
        Assert.Equal(2, late.ApplyJoinResponse(repeated).GenerationId);
    }

    [Theory]
    [InlineData(6, "", "")]
    [InlineData(7, null, null)]
    public void Error_responses_have_an_empty_protocol_name_before_version_7_and_null_from_then_on(
        short version, string? ofUnknownGroup, string? ofUnknownMember)
    {
        var stranger = new GroupMemberClient(_harness) { MemberId = "stranger", Version = version };
        Assert.Equal(ofUnknownGroup, stranger.Join().GetResponse<JoinGroupResponse>().ProtocolName);
        Scenes.CreateStableGroup(_harness, 1);
        Assert.Equal(ofUnknownMember, stranger.Join().GetResponse<JoinGroupResponse>().ProtocolName);
    }

    [Fact]
    public void A_zero_rebalance_timeout_removes_the_member_without_a_timer_loop()
    {
        var client = new GroupMemberClient(_harness) { RebalanceTimeoutMs = 0 };
        client.ApplyJoinResponse(AwaitResponse(client.JoinWithNewId()));
        _harness.Advance(TimeSpan.Zero);
        Assert.Equal(ErrorCode.UnknownMemberId, client.Heartbeat());
        Assert.Equal(GroupState.Empty, _harness.Group("group").State);
        Assert.True(_harness.TimerCalls < 20);
    }

    [Fact]
    public void An_unloaded_coordinator_responds_to_parked_requests()
    {
        var join = new GroupMemberClient(_harness) { Version = 3 }.Join();
        _harness.FailOver();
        Assert.Equal(ErrorCode.NotCoordinator, join.GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void A_loaded_group_that_exceeds_a_lowered_max_size_rebalances_down_to_it()
    {
        var clients = Scenes.CreateStableGroup(_harness, 3);
        _harness.FailOver(new GroupSettings { MaxSize = 2 });
        Assert.All(clients, client => Assert.Equal(ErrorCode.RebalanceInProgress, client.Heartbeat()));
        var joins = clients.Select(client => client.Join()).ToArray();
        Assert.Equal(ErrorCode.GroupMaxSizeReached, joins[2].GetResponse<JoinGroupResponse>().ErrorCode);
        Assert.Equal(2, clients[0].ApplyJoinResponse(joins[0]).Members.Count);
    }
}
