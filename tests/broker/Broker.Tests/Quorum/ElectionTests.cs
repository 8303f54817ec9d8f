using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

public sealed class ElectionTests
{
    [Fact]
    public void A_vote_is_granted_only_after_it_is_persisted()
    {
        var replica = new MachineFixture();
        Assert.Null(replica.Ask<VoteResponse>(Vote(candidate: 2, epoch: 1)));
        Assert.Equal(new ElectionState(1, null, KeyOf(2)), replica.SyncElection());
        Assert.True(replica.ResponseTo<VoteResponse>(replica.LastRequestId)!.Topics[0].Partitions[0].VoteGranted);
    }

    [Fact]
    public void A_replica_votes_for_one_candidate_per_epoch_even_after_a_restart()
    {
        var replica = new MachineFixture(stored: new ElectionState(4, null, KeyOf(2)));
        Assert.False(IsGranted(replica.Ask<VoteResponse>(Vote(candidate: 3, epoch: 4))));
        Assert.True(IsGranted(replica.Ask<VoteResponse>(Vote(candidate: 2, epoch: 4))));
    }

    [Theory]
    [InlineData(5, 2, true)]
    [InlineData(4, 2, false)]
    [InlineData(9, 1, false)]
    [InlineData(0, 3, true)]
    public void A_vote_is_granted_only_to_a_candidate_with_an_up_to_date_log(
        long lastOffset, int lastEpoch, bool granted)
    {
        var replica =
            new MachineFixture(stored: new ElectionState(7, null, null), log: [Batch(0, 1, 2), Batch(2, 2, 3)]);
        replica.Ask<VoteResponse>(Vote(candidate: 2, epoch: 7, lastOffset, lastEpoch));
        replica.SyncElection();
        Assert.Equal(granted, IsGranted(replica.ResponseTo<VoteResponse>(replica.LastRequestId)));
    }

    [Fact]
    public void A_candidate_runs_a_pre_vote_and_persists_its_own_vote_before_requesting_votes()
    {
        var replica = new MachineFixture();
        replica.AdvanceMs(1_000);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
        Assert.Equal(0, replica.Machine.Epoch);
        var preVotes = replica.TakeSends<VoteRequest>();
        Assert.All(preVotes, sent => Assert.True(((VoteRequest)sent.Request).Topics[0].Partitions[0].PreVote));
        replica.Respond(preVotes[0], CreateVoteResponse(0, granted: true));
        Assert.Equal(QuorumRole.Candidate, replica.Machine.Role);
        Assert.Empty(replica.TakeSends<VoteRequest>());
        Assert.Equal(new ElectionState(1, null, KeyOf(1)), replica.SyncElection());
        Assert.Equal(2, replica.TakeSends<VoteRequest>().Count);
    }

    [Fact]
    public void A_sole_voter_becomes_leader_as_soon_as_its_vote_is_persisted()
    {
        var replica = new MachineFixture(voters: 1);
        replica.AdvanceMs(0);
        Assert.Equal(QuorumRole.Candidate, replica.Machine.Role);
        replica.SyncElection();
        Assert.Equal(QuorumRole.Leader, replica.Machine.Role);
        replica.SyncLog();
        Assert.Contains(new QuorumOutput.BecameLeader(1), replica.Outputs);
        Assert.Equal(1, replica.Machine.Log.Voters.Count);
        Assert.True(replica.Machine.Log.VotersOffset >= 0, "the log does not say who votes");
    }

    [Fact]
    public void A_follower_rejects_pre_votes_while_it_has_leader_contact()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0));
        Assert.False(IsGranted(replica.Ask<VoteResponse>(Vote(candidate: 3, epoch: 1, preVote: true))));
        replica.AdvanceMs(replica.Settings.FetchTimeoutMs * 5 / 4);
        Assert.True(IsGranted(replica.Ask<VoteResponse>(Vote(candidate: 3, epoch: 1, preVote: true))));
    }

    [Fact]
    public void A_granted_pre_vote_counts_even_if_it_names_a_leader()
    {
        var replica = new MachineFixture().Follow();
        replica.AdvanceMs(replica.Settings.FetchTimeoutMs * 5 / 4);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
        replica.Respond(replica.TakeSends<VoteRequest>()[0], CreateVoteResponse(1, granted: true, leader: 2));
        Assert.Equal(QuorumRole.Candidate, replica.Machine.Role);
    }

    [Fact]
    public void CaughtUpMs_of_a_follower_is_the_send_time_of_the_fetch_that_reached_the_high_watermark()
    {
        var replica = new MachineFixture().Follow(leader: 2, epoch: 1);
        var end = replica.Machine.Log.EndOffset;
        Assert.Null(Respond(CreateFetchResponse(2, 1, highWatermark: end)));
        Assert.Null(Respond(CreateFetchResponse(2, 1, highWatermark: end + 2, Batch(end, epoch: 1))));
        var sentMs = replica.NowMs;
        Assert.Equal(sentMs, Respond(CreateFetchResponse(2, 1, highWatermark: end + 2, Batch(end + 1, epoch: 1))));

        long? Respond(FetchResponse response)
        {
            var fetch = replica.TakeSends<FetchRequest>()[^1];
            replica.AdvanceMs(100);
            replica.Respond(fetch, response);
            replica.SyncLog();
            return replica.Machine.CaughtUpMs(replica.NowMs);
        }
    }

    [Fact]
    public void CaughtUpMs_of_a_leader_is_the_last_majority_fetch_once_it_has_committed_in_its_epoch()
    {
        var elected = new MachineFixture().Lead();
        Assert.Null(elected.Machine.CaughtUpMs(elected.NowMs));
        var leader = new MachineFixture().LeadAndCommit();
        Assert.Equal(leader.NowMs, leader.Machine.CaughtUpMs(leader.NowMs + 500));
    }

    [Fact]
    public void Learning_of_a_leader_from_another_voter_is_not_leader_contact()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0));
        Assert.True(replica.HasLeaderContact);
        replica.AdvanceMs(replica.Settings.FetchTimeoutMs * 5 / 4);
        Assert.False(replica.HasLeaderContact);
        replica.Respond(replica.TakeSends<VoteRequest>()[0], CreateVoteResponse(1, granted: false, leader: 2));
        Assert.Equal(
            (QuorumRole.Follower, 2, false),
            (replica.Machine.Role, replica.Machine.LeaderId, replica.HasLeaderContact));
    }

    [Fact]
    public void When_the_leader_is_down_a_follower_grants_pre_votes_and_starts_an_election_early()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0));
        replica.ApplyInput(machine => machine.OnPeerDown(VoterOf(3).Peer, replica.NowMs));
        Assert.False(IsGranted(replica.Ask<VoteResponse>(Vote(candidate: 3, epoch: 1, preVote: true))));
        replica.ApplyInput(machine => machine.OnPeerDown(VoterOf(2).Peer, replica.NowMs));
        Assert.True(IsGranted(replica.Ask<VoteResponse>(Vote(candidate: 3, epoch: 1, preVote: true))));
        replica.AdvanceMs(replica.Settings.ElectionBackoffMaxMs / 20);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
    }

    [Fact]
    public void A_split_vote_with_the_third_voter_down_is_retried_after_the_backoff()
    {
        var replica = new MachineFixture();
        replica.AdvanceMs(1_000);
        replica.Respond(replica.TakeSends<VoteRequest>()[0], CreateVoteResponse(0, granted: true));
        replica.SyncElection();
        var voteRequests = replica.TakeSends<VoteRequest>();
        replica.Respond(voteRequests[0], CreateVoteResponse(1, granted: false));
        replica.Respond(voteRequests[1], null);
        replica.AdvanceMs(replica.Settings.ElectionBackoffMaxMs);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
    }

    [Fact]
    public void The_first_preferred_candidate_starts_an_election_soon_after_the_leader_resigns()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0));
        replica.Ask<EndQuorumEpochResponse>(new EndQuorumEpochRequest
        {
            ClusterId = ClusterId,
            Topics = [new()
            {
                TopicName = TopicNames.ClusterMetadata,
                Partitions =
                [
                    new()
                    {
                        LeaderId = 2,
                        LeaderEpoch = 1,
                        PreferredCandidates = [new() { CandidateId = 1, CandidateDirectoryId = KeyOf(1).DirectoryId }]
                    }
                ],
            }],
        });
        replica.AdvanceMs(replica.Settings.RetryBackoffMs);
        Assert.Equal(QuorumRole.Prospective, replica.Machine.Role);
    }

    [Fact]
    public void A_leader_resigns_without_fetches_from_a_majority()
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.AdvanceMs(replica.Settings.CheckQuorumTimeoutMs - 1);
        Assert.Equal(QuorumRole.Leader, replica.Machine.Role);
        replica.AdvanceMs(1);
        Assert.Equal(QuorumRole.Resigned, replica.Machine.Role);
        Assert.Contains(new QuorumOutput.LostLeadership(1), replica.Outputs);
        Assert.Equal(2, replica.TakeSends<EndQuorumEpochRequest>().Count);
    }

    [Fact]
    public void A_vote_request_with_the_wrong_cluster_id_or_directory_id_is_rejected()
    {
        var replica = new MachineFixture();
        var foreign = Vote(candidate: 2, epoch: 9);
        foreign.ClusterId = "another";
        Assert.Equal(ErrorCode.InconsistentClusterId, replica.Ask<VoteResponse>(foreign)!.ErrorCode);
        var wrongDirectory = Vote(candidate: 2, epoch: 9);
        wrongDirectory.Topics[0].Partitions[0].VoterDirectoryId = new Guid(99, 0, 0, new byte[8]);
        Assert.Equal(
            ErrorCode.InvalidVoterKey, replica.Ask<VoteResponse>(wrongDirectory)!.Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(0, replica.Machine.Epoch);
    }

    [Fact]
    public void Responses_that_wait_for_a_stuck_disk_are_bounded()
    {
        var replica = new MachineFixture(settings: new QuorumSettings { MaxParkedResponses = 10 });
        for (var i = 0; i < 100; i++)
        {
            Assert.Null(replica.Ask<VoteResponse>(Vote(candidate: 2, epoch: 1)));
        }

        Assert.Equal(90, replica.Outputs.OfType<QuorumOutput.Drop>().Count());
        replica.SyncElection();
        Assert.Equal(10, replica.Outputs.OfType<QuorumOutput.Respond>().Count());
    }

    private static bool IsGranted(VoteResponse? response) => response!.Topics[0].Partitions[0].VoteGranted;
}
