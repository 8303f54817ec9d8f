using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests how the metadata quorum grows to three voters, and keeps them.</summary>
[Trait("Set", "Full")]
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

    [Fact]
    public async Task A_decommissioned_leader_gives_its_vote_to_an_observer()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        await cluster.StartAsync(4);
        var leader = await Wait.UntilAsync(
            () => Task.FromResult(cluster[4].Context.Broker!.Quorum.LeaderId), id => id is not null);
        Assert.Equal(ErrorCode.None, cluster.ConfigureBroker(4, leader, "milena.broker.decommission", "true"));
        var expected = Enumerable.Range(1, 4).Where(id => id != leader);
        await Wait.UntilAsync(() => cluster.VotersSeenBy(4).Keys.Order().SequenceEqual(expected), () => "4 votes");
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(leader!.Value, "late", replicationFactor: 3).ErrorCode);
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
