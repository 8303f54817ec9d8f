using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

/// <summary>How a replica's timeouts adapt to stalls and to slow peers.</summary>
public sealed class SlowQuorumTests
{
    [Fact]
    public void A_follower_of_a_slow_leader_waits_longer_but_reports_the_lost_contact_in_time()
    {
        var replica = FollowSlowLeader();
        replica.AdvanceMs(2000);
        Assert.Equal(QuorumRole.Follower, replica.Machine.Role);
        Assert.False(replica.HasLeaderContact);
        Assert.True(replica.Machine.GetTimeoutMs(replica.TakeSends<FetchRequest>()[^1]) > 2000);

        replica.AdvanceMs(TimeoutExtension.MaxMs);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
    }

    [Fact]
    public void The_end_of_a_slow_leaders_process_starts_an_election_at_once()
    {
        var replica = FollowSlowLeader();
        replica.ApplyInput(machine => machine.OnPeerDown(VoterOf(2).Peer, replica.NowMs));
        replica.AdvanceMs(replica.Settings.ElectionBackoffMaxMs / 20);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
    }

    [Fact]
    public void The_timeouts_return_to_normal_when_the_leader_is_punctual_again()
    {
        var replica = FollowSlowLeader();
        RespondToFetches(replica, count: 400, afterMs: replica.Settings.FetchMaxWaitMs);
        Assert.InRange(replica.Machine.TimeoutExtensionMs, 0, 10);
    }

    [Fact]
    public void A_stalled_follower_gives_its_leader_one_more_chance()
    {
        var replica = new MachineFixture().Follow();
        RespondToFetches(replica, count: 1, afterMs: 0);
        replica.StallMs(60_000);
        Assert.Equal(QuorumRole.Follower, replica.Machine.Role);
        Assert.False(replica.HasLeaderContact);
        Assert.Equal(replica.Settings.FetchTimeoutMs / 2, replica.Machine.TimeoutExtensionMs);

        replica.StallMs(60_000);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
    }

    [Fact]
    public void A_stalled_leader_regains_contact_by_a_response_and_not_by_a_fetch_that_may_be_old()
    {
        var leader = StallLeader();
        Assert.Equal(QuorumRole.Leader, leader.Machine.Role);
        Assert.False(leader.HasLeaderContact);

        var machine = leader.Machine;
        leader.Ask<FetchResponse>(Fetch(2, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
        Assert.False(leader.HasLeaderContact);

        ConfirmLeader(leader);
        leader.AdvanceMs(leader.Settings.FetchTimeoutMs);
        Assert.True(leader.HasLeaderContact);
    }

    [Fact]
    public void One_silence_extends_a_leaders_timeouts_once_however_many_fetches_follow()
    {
        var leader = StallLeader();
        var machine = leader.Machine;
        leader.Ask<FetchResponse>(Fetch(2, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
        var extensionMs = machine.TimeoutExtensionMs;

        for (var fetch = 0; fetch < 20; fetch++)
        {
            leader.Ask<FetchResponse>(Fetch(2, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
        }

        Assert.Equal(extensionMs, machine.TimeoutExtensionMs);
    }

    [Fact]
    public void A_leader_that_only_a_minority_fetches_from_resigns_in_the_usual_time()
    {
        var leader = new MachineFixture(voters: 5).Lead();

        FetchAsSecondVoter(leader, forMs: leader.Settings.CheckQuorumTimeoutMs);

        Assert.NotEqual(QuorumRole.Leader, leader.Machine.Role);
    }

    [Fact]
    public void A_leader_whose_majority_fetches_waits_for_a_slow_confirmation_but_not_for_ever()
    {
        var leader = new MachineFixture().LeadAndCommit();
        leader.AdvanceMs(leader.Settings.FetchTimeoutMs);

        FetchAsSecondVoter(leader, forMs: TimeoutExtension.MaxMs / 2);
        Assert.Equal(QuorumRole.Leader, leader.Machine.Role);
        Assert.False(leader.HasLeaderContact);

        FetchAsSecondVoter(leader, forMs: TimeoutExtension.MaxMs);
        Assert.NotEqual(QuorumRole.Leader, leader.Machine.Role);
    }

    [Fact]
    public void A_leader_that_waits_longer_for_its_majority_renews_no_observers_contact_meanwhile()
    {
        var leader = StallLeader();
        var machine = leader.Machine;
        leader.Ask<FetchResponse>(Fetch(replica: 9, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
        var observersFetch = leader.LastRequestId;
        leader.AdvanceMs(leader.Settings.FetchMaxWaitMs);
        Assert.Null(leader.ResponseTo<FetchResponse>(observersFetch));
        Assert.True(machine.NextDeadlineMs > leader.NowMs);

        leader.Ask<FetchResponse>(Fetch(replica: 2, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
        ConfirmLeader(leader);
        Assert.NotNull(leader.ResponseTo<FetchResponse>(observersFetch));
    }

    [Fact]
    public void A_fetch_that_arrives_after_the_voters_may_have_timed_out_extends_no_lease()
    {
        var leader = new MachineFixture().LeadAndCommit();
        var machine = leader.Machine;
        var lastContactMs = leader.NowMs;
        leader.StallMs(leader.Settings.FetchTimeoutMs);
        leader.Ask<FetchResponse>(Fetch(2, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
        Assert.Equal(lastContactMs, machine.CaughtUpMs(leader.NowMs));
    }

    [Fact]
    public void A_stalled_leader_without_a_majority_resigns()
    {
        var leader = new MachineFixture().LeadAndCommit();
        leader.StallMs(60_000);
        leader.AdvanceMs(leader.Settings.FetchTimeoutMs / 2);
        Assert.Equal(QuorumRole.Resigned, leader.Machine.Role);
    }

    [Fact]
    public void Elections_that_time_out_get_longer()
    {
        var replica = new MachineFixture();
        replica.AdvanceMs(2 * replica.Settings.ElectionTimeoutMs);
        var lengthMs = 0L;
        for (var election = 0; election < 6; election++)
        {
            var granted = CreateVoteResponse(replica.Machine.Epoch, granted: true);
            replica.Respond(replica.TakeSends<VoteRequest>()[^1], granted);
            replica.SyncElection();
            Assert.Equal(QuorumRole.Candidate, replica.Machine.Role);
            lengthMs = replica.Machine.NextDeadlineMs - replica.NowMs;
            replica.AdvanceMs(lengthMs);
        }

        Assert.True(lengthMs > 2 * replica.Settings.ElectionTimeoutMs, $"the last election took {lengthMs} ms");
    }

    [Fact]
    public void An_observer_that_waits_longer_for_its_leader_looks_for_a_new_one_meanwhile()
    {
        var observer = new MachineFixture(voters: 0).Follow(leader: 3);
        var fetch = observer.TakeSends<FetchRequest>().Last(send => send.To.Id == 3);
        observer.AdvanceMs(990);
        observer.Respond(fetch, CreateFetchResponse(leader: 3, epoch: 1, highWatermark: 0));
        observer.AdvanceMs(1250);
        Assert.Equal(3, observer.Machine.LeaderId);

        var search = observer.TakeSends<FetchRequest>().Last(send => send.To.Id == 2);
        var response = CreateFetchResponse(leader: 2, epoch: 2, highWatermark: 0);
        response.NodeEndpoints = [new() { NodeId = 2, Host = search.To.Host, Port = search.To.Port }];
        observer.Respond(search, response);
        Assert.Equal(2, observer.Machine.LeaderId);
    }

    [Fact]
    public void An_observer_keeps_a_silent_leader_and_its_connection_for_long_but_loses_contact_in_time()
    {
        var observer = new MachineFixture(voters: 0).Follow(leader: 3);
        var fetch = observer.TakeSends<FetchRequest>().Last(send => send.To.Id == 3);
        observer.Respond(fetch, CreateFetchResponse(leader: 3, epoch: 1, highWatermark: 0));
        Assert.Equal(3000, observer.Machine.GetTimeoutMs(observer.TakeSends<FetchRequest>()[^1]));

        observer.AdvanceMs(1250);
        Assert.False(observer.HasLeaderContact);
        observer.AdvanceMs(TimeoutExtension.MaxMs / 2);
        Assert.Equal(3, observer.Machine.LeaderId);
        observer.AdvanceMs(TimeoutExtension.MaxMs / 2);
        Assert.Null(observer.Machine.LeaderId);
    }

    [Fact]
    public void An_old_response_does_not_renew_an_observers_contact()
    {
        var observer = new MachineFixture(voters: 0).Follow(leader: 3);
        var fetch = observer.TakeSends<FetchRequest>().Last(send => send.To.Id == 3);
        observer.AdvanceMs(2500);
        observer.Respond(fetch, CreateFetchResponse(leader: 3, epoch: 1, highWatermark: 0));
        Assert.False(observer.HasLeaderContact);
        Assert.Contains(observer.TakeSends<FetchRequest>(), send => send.To.Id == 3);
    }

    [Theory]
    [InlineData(250)]
    [InlineData(4000)]
    public void The_age_of_a_contact_counts_from_the_sending_of_the_fetch(int afterMs)
    {
        var replica = FollowSlowLeader();

        RespondToFetches(replica, count: 1, afterMs);

        Assert.True(replica.HasLeaderContact);
        Assert.Equal(afterMs, replica.Machine.GetContactAgeMs(replica.NowMs));
    }

    [Fact]
    public void The_age_of_a_leaders_contact_counts_from_its_majoritys_last_fetch()
    {
        var leader = new MachineFixture().LeadAndCommit();
        Assert.Equal(500, leader.Machine.GetContactAgeMs(leader.NowMs + 500));
    }

    [Fact]
    public void An_observer_on_a_slow_link_gets_contact_although_its_first_response_is_too_old()
    {
        var observer = new MachineFixture(voters: 0, settings: new() { FetchTimeoutMs = 4000 }).Follow();
        RespondToFetches(observer, count: 2, afterMs: 1100);
        Assert.True(observer.HasLeaderContact);
    }

    [Theory]
    [InlineData(0, 1, true)]
    [InlineData(1, 1, false)]
    [InlineData(0, 0, false)]
    public void The_thread_pool_is_stuck_only_if_work_waits_and_none_completes(int completed, int pending, bool isStuck)
    {
        var time = new FakeTimeProvider();
        var progress = (Completed: 0L, Pending: 1L);
        var watch = new ThreadPoolWatch(time, () => progress);
        Assert.False(watch.IsStuck());
        time.Advance(2 * ThreadPoolWatch.StuckAfter);
        progress = (completed, pending);
        Assert.Equal(isStuck, watch.IsStuck());
    }

    [Theory]
    [InlineData(250, 0, 0)]
    [InlineData(500, 1000, TimeoutExtension.MaxMs)]
    [InlineData(4000, TimeoutExtension.MaxWhenOverloadedMs, TimeoutExtension.MaxWhenOverloadedMs)]
    public void Only_continuing_long_delays_extend_the_timeouts_beyond_the_usual_limit(int delayMs, int min, int max)
    {
        var extension = new TimeoutExtension(new QuorumSettings(), startMs: 0);
        for (var delay = 1; delay <= 20; delay++)
        {
            extension.RecordDelay(delayMs, nowMs: delay * delayMs);
        }

        Assert.InRange(extension.Ms, min, max);
    }

    [Theory]
    [InlineData(8000, 0)]
    [InlineData(328_000, 10_000)]
    [InlineData(50_000_000, 15_000)]
    public void A_large_change_of_the_metadata_extends_the_timeouts_in_advance(int bytes, int expectedMs)
    {
        var extension = new TimeoutExtension(new QuorumSettings(), startMs: 0);
        extension.RecordChange(bytes, nowMs: 0);
        Assert.Equal(expectedMs, extension.Ms);
    }

    private static void FetchAsSecondVoter(MachineFixture leader, int forMs)
    {
        var machine = leader.Machine;
        for (var endMs = leader.NowMs + forMs; leader.NowMs < endMs;)
        {
            leader.Ask<FetchResponse>(Fetch(2, machine.Epoch, machine.Log.EndOffset, machine.Epoch));
            leader.AdvanceMs(leader.Settings.FetchMaxWaitMs);
        }
    }

    private static MachineFixture StallLeader()
    {
        var leader = new MachineFixture().LeadAndCommit();
        ConfirmLeader(leader);
        leader.StallMs(60_000);
        return leader;
    }

    /// <summary>Voter 2 accepts the leader's latest announcement.</summary>
    private static void ConfirmLeader(MachineFixture leader)
    {
        var begin = leader.TakeSends<BeginQuorumEpochRequest>().Last(send => send.To.Id == 2);
        var response = new BeginQuorumEpochResponse
        {
            Topics = [new() { Partitions = [new() { LeaderId = 1, LeaderEpoch = leader.Machine.Epoch }] }],
        };
        response.Topics[0].TopicName = TopicNames.ClusterMetadata;
        leader.Respond(begin, response);
    }

    private static MachineFixture FollowSlowLeader()
    {
        var replica = new MachineFixture().Follow();
        RespondToFetches(replica, count: 10, afterMs: 900);
        return replica;
    }

    private static void RespondToFetches(MachineFixture replica, int count, int afterMs)
    {
        for (var response = 0; response < count; response++)
        {
            var fetch = replica.TakeSends<FetchRequest>()[^1];
            replica.AdvanceMs(afterMs);
            replica.Respond(fetch, CreateFetchResponse(leader: 2, epoch: 1, highWatermark: 0));
        }
    }
}
