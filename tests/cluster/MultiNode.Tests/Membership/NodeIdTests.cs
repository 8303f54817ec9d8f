using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests automatic node ids, and how the initial voters agree on the cluster id and feature levels.</summary>
public sealed class NodeIdTests
{
    private static readonly string[] AutoIdArguments = ["--node-id", "auto"];

    [Fact]
    [Trait("Set", "Full")]
    public async Task Initial_voters_agree_on_ids_and_feature_levels_and_joining_nodes_get_permanent_ids()
    {
        // The numbers passed to the test cluster select folders and ports. They are not node ids.
        await using var cluster = new InProcessCluster(1, 2);
        string[] initialVoter =
            [
                .. AutoIdArguments, "--release-version", "4.1", "--feature", "share.version=1", "--feature",
                "transaction.version=1",
            ];
        var initialVoters =
            await Task.WhenAll(cluster.StartAsync(1, more: initialVoter), cluster.StartAsync(2, more: initialVoter));
        Assert.Equal([1, 2], initialVoters.Select(node => node.NodeId).Order());
        var levels = initialVoters[0].Metadata.Current.Features;
        Assert.Equal((27, 1, 1), (levels["metadata.version"], levels["share.version"], levels["transaction.version"]));

        // The joining node stays out of the quorum, so losing its data later does not lose a voter.
        string[] joiner = [.. AutoIdArguments, "--set", "controller.quorum.auto.join.enable=false"];
        Assert.Equal(1001, (await cluster.StartAsync(3, more: joiner)).NodeId);
        await cluster.StopAsync(3);
        Assert.Equal(1001, (await cluster.StartAsync(3, more: joiner)).NodeId);

        // Kill the initial voters first, so that broker 1001 stays unfenced. A node with an empty folder then sends
        // heartbeats from the same address.
        await Task.WhenAll(cluster[1].KillAsync(), cluster[2].KillAsync());
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2), cluster.StopAsync(3));
        var restarted = await Task.WhenAll(
            cluster.StartAsync(1, more: AutoIdArguments),
            cluster.StartAsync(2, more: AutoIdArguments),
            cluster.StartAsync(3, folder: "emptied", more: joiner));
        Assert.Equal([initialVoters[0].NodeId, initialVoters[1].NodeId, 1002], restarted.Select(node => node.NodeId));
        await cluster[1].WhenBrokersAreAsync(1, 2, 1002);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Initial_voters_that_choose_different_feature_levels_are_refused()
    {
        await using var cluster = new InProcessCluster(1, 2);

        // Whichever node discovers the other first fails to start.
        var first = await Task.WhenAny(Start(1, "4.1"), Start(2, "4.2"));

        Assert.Contains("metadata.version=27", (await Assert.ThrowsAsync<StartupException>(() => first)).Message);

        Task<MilenaNode> Start(int id, string release) =>
            cluster.StartAsync(id, more: [.. AutoIdArguments, "--release-version", release]);
    }

    [Fact]
    public void Initial_voters_get_the_same_unused_ids_regardless_of_response_order()
    {
        var random = new Random(1);
        HandshakeResponse[] initialVoters =
            [
                InitialVoter(NodeIdDecision.NoId, "c", random),
                InitialVoter(2, "a", random),
                InitialVoter(NodeIdDecision.NoId, "b", random),
            ];
        foreach (var order in new[] { initialVoters, [.. Enumerable.Reverse(initialVoters)] })
        {
            Assert.Equal(
                [(1, "b"), (2, "a"), (3, "c")],
                InitialVoters.ComputeVoterSet(order).All.Select(voter => (voter.Key.Id, voter.Peer.Host)));
        }
    }

    [Fact]
    public void A_cluster_id_never_starts_with_a_dash()
    {
        var random = new Random(1);
        for (var i = 0; i < 500; i++)
        {
            var id = InitialVoters.DeriveClusterId([InitialVoter(1, "a", random), InitialVoter(2, "b", random)]);
            Assert.NotEqual('-', id[0]);
        }
    }

    private static HandshakeResponse InitialVoter(int id, string host, Random random) =>
        new(id, Uuid.New(random), "", new QuorumEndpoint("CONTROLLER", host, 4054), false, false, -1, VoterSet.Empty);
}
