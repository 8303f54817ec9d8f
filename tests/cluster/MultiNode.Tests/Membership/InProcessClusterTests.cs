using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>The cluster that tests of other rooms start in their own process.</summary>
public sealed class InProcessClusterTests
{
    [Fact]
    public async Task A_cluster_takes_records_from_its_first_moment_on_and_loses_none_with_a_node()
    {
        await using var cluster = await InProcessCluster.StartedAsync(nodes: 3, "--set", "min.insync.replicas=2");
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(askedAt: 1, "orders", replicationFactor: 3).ErrorCode);
        Assert.Equal(3, cluster.BootstrapServers.Split(',').Distinct().Count());
        await using var load = new TopicUnderLoad(cluster, "orders", partitions: 1, askedAt: 1);
        await cluster.UntilAsync(() => load.Acknowledged > 0, "a record is acknowledged");
        await cluster.StopAsync(3);
        var before = load.Acknowledged;
        await cluster.UntilAsync(() => load.Acknowledged > before + 1, "records are acknowledged without node 3");
        Assert.Equal(0, await load.LostAsync(askedAt: 1));
    }
}
