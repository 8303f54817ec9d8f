using Milena.Host.Membership;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests how the metadata quorum grows from one voter to three.</summary>
public sealed class QuorumGrowthTests
{
    [Fact]
    public async Task A_single_voter_quorum_grows_to_three_and_then_survives_losing_the_first_node()
    {
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(askedAt: 1, "early", replicationFactor: 1).ErrorCode);
        await cluster.UntilProducedAsync(1, "early");
        await cluster.StartAsync(2);
        Assert.Equal([1], cluster.VotersSeenBy(1).Keys);
        await cluster.StartAsync(3);
        await Wait.UntilAsync(
            () => cluster.VotersSeenBy(1).Keys.Order().SequenceEqual([1, 2, 3]), () => "all three vote");
        Assert.Equal(ErrorCode.None, cluster.Reassign(1, "early", 1, 2, 3));
        await cluster.WhenAsync(
            () => cluster.Describe(2, "early").IsrNodes.Count == 3, () => "the record is on all three");

        await cluster.StopAsync(1);
        await cluster.WhenAsync(() => cluster.Describe(2, "early") is { LeaderId: 2 or 3 }, () => "another node leads");
        var leader = cluster.Describe(2, "early").LeaderId;
        await cluster.WhenReadableAsync(leader, "early");
        await cluster.UntilProducedAsync(2, "early");
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(askedAt: 3, "late", replicationFactor: 2).ErrorCode);

        await cluster.StartAsync(1);
        Assert.Equal([1, 2, 3], cluster.VotersSeenBy(3).Keys.Order());
        Assert.True(cluster.Describe(1, "late").ReplicaNodes.Count == 2);
    }

    [Theory]
    [InlineData(1, 0, null)]
    [InlineData(1, 1, null)]
    [InlineData(1, 2, 11)]
    [InlineData(2, 0, null)]
    [InlineData(2, 1, 11)]
    [InlineData(3, 2, null)]
    public void Voters_are_added_up_to_three_and_only_if_three_can_be_reached(int voters, int willing, int? expected)
    {
        var status = CreateStatus(QuorumRole.Leader, voters, observers: 3);
        var observers = QuorumGrowth.FindEligibleObservers(status);
        // Observer ids start at 10. Observer 10 declines to vote, so 11 is the first candidate.
        var responses = Enumerable.Range(10, willing + 1)
            .Select(id => CreateHandshakeResponse(id, wouldVote: id > 10))
            .Reverse();
        Assert.Equal(expected, QuorumGrowth.ChooseNextVoter(status, observers, "cluster", responses)?.NodeId);
        Assert.Null(QuorumGrowth.ChooseNextVoter(status, observers, "another", responses));
    }

    [Fact]
    public void Lagging_observers_are_not_eligible_and_only_the_leader_finds_candidates()
    {
        var status = CreateStatus(QuorumRole.Leader, voters: 1, observers: 3);
        Assert.Equal([10, 11, 12], QuorumGrowth.FindEligibleObservers(status).Select(key => key.Id));
        var oneIsBehind = status with
        {
            Replicas =
            [
                .. status.Replicas.Select(
                    replica => replica.Key.Id == 10 ? replica with { LastCaughtUpTimestampMs = 8_000 } : replica),
            ]
        };
        Assert.Equal([11, 12], QuorumGrowth.FindEligibleObservers(oneIsBehind).Select(key => key.Id));
        var twoAreBehind = status with
        {
            Replicas =
            [
                .. status.Replicas.Select(
                    replica => replica.Key.Id is 10 or 11 ? replica with { LastCaughtUpTimestampMs = -1 } : replica),
            ]
        };
        Assert.Empty(QuorumGrowth.FindEligibleObservers(twoAreBehind));
        Assert.Empty(QuorumGrowth.FindEligibleObservers(status with { Role = QuorumRole.Follower }));
    }

    [Theory]
    [InlineData(3, 0, true)]
    [InlineData(3, 1, false)]
    [InlineData(5, 1, true)]
    [InlineData(5, 2, false)]
    public void A_voter_with_a_new_directory_is_replaced_only_if_the_other_live_voters_form_a_majority(
        int voters, int away, bool expected)
    {
        var old = KeyOf(2);
        var renewed = new ReplicaKey(2, Guid.NewGuid());
        var status = CreateStatus(QuorumRole.Leader, voters, observers: 1);
        // The current time is 10,000 ms. The old replica and the offline voters last fetched at 8,000 ms.
        status = WithReplicas(status, [
            .. status.Replicas.Select(
                replica => replica.Key == old || (replica.IsVoter && replica.Key.Id > voters - away)
                    ? replica with { LastFetchTimestampMs = 8_000, LastCaughtUpTimestampMs = 8_000 }
                    : replica),
            new ReplicaStatus(renewed, IsVoter: false, 5, 10_000, 10_000),
        ]);
        var response = CreateHandshakeResponse(2, wouldVote: true) with { DirectoryId = renewed.DirectoryId };
        Assert.Equal([old], status.Replaced);
        Assert.Equal(
            expected ? response : null,
            QuorumGrowth.ChooseNextReplacement(
                status, "cluster", [CreateHandshakeResponse(10, wouldVote: true), response]));
        Assert.Null(QuorumGrowth.ChooseNextReplacement(status, "cluster", [response with { WouldVote = false }]));
        Assert.Null(
            QuorumGrowth.ChooseNextReplacement(status with { Role = QuorumRole.Follower }, "cluster", [response]));

        // If the old replica is still fetching, two nodes share the same id, and the voter must not be replaced.
        var both = WithReplicas(
            status,
            [
                .. status.Replicas.Select(
                    replica => replica.Key == old ? replica with { LastFetchTimestampMs = 9_500 } : replica),
            ]);
        Assert.Null(QuorumGrowth.ChooseNextReplacement(both, "cluster", [response]));
    }

    private static QuorumStatus WithReplicas(QuorumStatus status, IReadOnlyList<ReplicaStatus> replicas) =>
        status with { Replicas = replicas, Replaced = QuorumStatus.ReplacedAmong(replicas) };

    private static ReplicaKey KeyOf(int id) => new(id, new Guid(id, 0, 0, new byte[8]));

    private static HandshakeResponse CreateHandshakeResponse(int id, bool wouldVote) => new(
        id, KeyOf(id).DirectoryId, "cluster", new QuorumEndpoint("CONTROLLER", "h", 1), IsMember: true,
        KnowsAsker: true, LeaderId: 1, VoterSet.Empty,
        WouldVote: wouldVote);

    private static QuorumStatus CreateStatus(QuorumRole role, int voters, int observers)
    {
        var ids = Enumerable.Range(1, voters).Select(id => (Id: id, IsVoter: true))
            .Concat(Enumerable.Range(10, observers).Select(id => (Id: id, IsVoter: false)));
        var set = VoterSet.Of(
            Enumerable.Range(1, voters).Select(id => new Voter(KeyOf(id), [new QuorumEndpoint("CONTROLLER", "h", 1)])));
        return new QuorumStatus(
            role, 1, 1, null, HasLeaderContact: true, IsVoter: true, HasVoted: true, set, 5, 0, 5, AtMs: 10_000,
            [.. ids.Select(id => new ReplicaStatus(KeyOf(id.Id), id.IsVoter, 5, 10_000, 10_000))]);
    }

    [Fact]
    public async Task A_removed_voter_does_not_rejoin_the_quorum_automatically()
    {
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1);
        await Task.WhenAll(cluster.StartAsync(2), cluster.StartAsync(3));
        await Wait.UntilAsync(() => cluster.VotersSeenBy(1).Count == 3, () => "all three vote");
        await Wait.UntilAsync(
            () => !cluster.VotersSeenBy(1).ContainsKey(3) || cluster.RemoveVoter(askedAt: 1, 3) == ErrorCode.None,
            () => "3 does not vote any more");
        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        // There are two voters. If node 3 rejoined the quorum by itself, it would do so before node 4.
        await cluster.StartAsync(4);
        await Wait.UntilAsync(() => cluster.VotersSeenBy(1).Count == 3, () => "another node votes in its place");
        Assert.Equal([1, 2, 4], cluster.VotersSeenBy(1).Keys.Order());
    }

    [Fact]
    public async Task A_node_with_auto_join_disabled_does_not_become_a_voter()
    {
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1);
        await cluster.StartAsync(2, more: ["--set", "controller.quorum.auto.join.enable=false"]);
        await cluster.StartAsync(3);
        await cluster.StartAsync(4);
        await Wait.UntilAsync(() => cluster.VotersSeenBy(1).Count == 3, () => "three vote");
        Assert.Equal([1, 3, 4], cluster.VotersSeenBy(1).Keys.Order());
    }
}
