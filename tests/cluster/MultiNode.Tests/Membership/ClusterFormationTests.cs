using Akka.Actor;
using Akka.Cluster;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests how nodes form a cluster and rejoin it.</summary>
[Trait("Set", "Full")]
public sealed class ClusterFormationTests
{
    [Fact]
    public async Task A_node_whose_id_is_taken_is_refused()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        var rejected = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(2, folder: "second", clusterPort: cluster.ClusterPortOf(9)));
        Assert.Contains("--node-id", rejected.Message);
        await cluster[1].WhenBrokersAreAsync(1, 2, 3);
    }

    [Fact]
    public async Task A_running_node_that_is_downed_requests_a_restart_and_rejoins()
    {
        // Akka admits the node again only when the old member has become unreachable.
        await using var cluster = await InProcessCluster.StartedAsync(
            3, "--set", "akka.cluster.failure-detector.acceptable-heartbeat-pause=3s");
        var downed = cluster[3];
        await Cluster.Get(cluster[1].System).WhenUpAsync(Cluster.Get(downed.System));
        Cluster.Get(cluster[1].System).Down(Cluster.Get(downed.System).SelfAddress);
        var end = await downed.Ended.InTime();
        Assert.True(end.StartAgain, end.Reason);
        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        await cluster[1].WhenBrokersAreAsync(1, 2, 3);
    }

    [Fact]
    public async Task A_node_downed_during_startup_requests_a_restart()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        await cluster.StopAsync(3);
        // This folder belongs to no topic. The node moves it aside and logs that after registering, but before it
        // has any replicas. The test uses the log message to down the node at that moment.
        Directory.CreateDirectory(Path.Combine(cluster.FolderOf(3), "unknown-0"));
        var address = NodeAddress.Of("127.0.0.1", cluster.ClusterPortOf(3));
        var logs = new CapturedLogs
        {
            Heard = message =>
            {
                if (message.Contains("unknown-0", StringComparison.Ordinal))
                {
                    Wait.Until(
                        () =>
                        {
                            // Node 1 ignores this until it knows that node 3 has joined.
                            Cluster.Get(cluster[1].System).Down(address);
                            return DeadBrokers.IsConnectionRefusedAsync(address, TimeProvider.System).Result;
                        },
                        () => "the actor system of node 3 ends");
                }
            },
        };
        var end = await (await cluster.StartOnceAsync(3, logs)).Ended.InTime();
        Assert.True(end.StartAgain, end.Reason);
        Assert.Contains(logs.Messages, message => message.Contains("unknown-0", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_full_restart_preserves_the_cluster_id_and_the_topics()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        var clusterId = cluster[1].ClusterId;
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(askedAt: 1, "kept", replicationFactor: 3).ErrorCode);
        await cluster.UntilProducedAsync(1, "kept");
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2), cluster.StopAsync(3));
        await Task.WhenAll(cluster.StartAsync(3), cluster.StartAsync(2), cluster.StartAsync(1));
        Assert.Equal([clusterId, clusterId, clusterId], new[] { 1, 2, 3 }.Select(id => cluster[id].ClusterId));
        await cluster.WhenAsync(
            () => cluster.Describe(2, "kept") is { LeaderId: > 0, IsrNodes.Count: 3 },
            () => "all copies are in sync again");
        await cluster.UntilProducedAsync(2, "kept");
    }

    [Fact]
    public async Task Nodes_form_a_cluster_over_IPv6_regardless_of_address_notation()
    {
        await using var cluster = new InProcessCluster(1, 2);
        var first = cluster.ClusterPortOf(1);
        var second = cluster.ClusterPortOf(2);
        await Task.WhenAll(
            cluster.StartAsync(1, join: $"[::1]:{first},[::1]:{second}", more: ["--cluster-listen", $"[::1]:{first}"]),
            cluster.StartAsync(
                2, join: $"[0:0:0:0:0:0:0:1]:{first},[::1]:{second}", more: ["--cluster-listen", $"[::1]:{second}"]));
        await cluster[1].WhenBrokersAreAsync(1, 2);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(askedAt: 2, "kept", replicationFactor: 2).ErrorCode);
        await cluster.WhenAsync(
            () => cluster.Describe(1, "kept") is { LeaderId: > 0, IsrNodes.Count: 2 }, () => "both copies are in sync");
    }

    [Fact]
    public async Task Two_of_three_nodes_resume_after_a_full_shutdown()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        // With min.insync.replicas=1, node 3 could be the last in-sync replica, and then no other node could lead.
        var created = cluster.CreateTopic(
            askedAt: 1,
            new()
            {
                Name = "kept",
                NumPartitions = 1,
                ReplicationFactor = 3,
                Configs = [new() { Name = "min.insync.replicas", Value = "2" }],
            });
        Assert.Equal(ErrorCode.None, created.ErrorCode);
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2), cluster.StopAsync(3));
        // Node 3 stays down, so every handshake sent to it goes unanswered.
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await cluster[1].WhenBrokersAreAsync(1, 2);
        await cluster.UntilProducedAsync(2, "kept");

        await cluster.StartAsync(3);
        await cluster.WhenAsync(
            () => cluster.Describe(3, "kept") is { LeaderId: > 0, IsrNodes.Count: 3 }, () => "all three are in sync");
    }
}
