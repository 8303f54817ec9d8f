using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Tests a cluster with one cordoned node, which must not be assigned new replicas.</summary>
[Trait("Set", "Full")]
public sealed class CordonTests
{
    private const string Setting = "cordoned.log.dirs";

    [Fact]
    public async Task A_cordoned_node_gets_no_new_replicas_and_other_nodes_can_only_clear_its_cordon()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        string[] settings = ["--set", "offsets.topic.num.partitions=1"];
        await Task.WhenAll(
            cluster.StartAsync(1, more: settings), cluster.StartAsync(2, more: settings),
            cluster.StartAsync(3, more: [.. settings, "--set", $"{Setting}=*"]));
        await Task.WhenAll(
            new[] { 1, 2, 3 }.Select(id => cluster[id].WhenAsync(image => image.Brokers.GetValueOrDefault(3) is
            {
                Fenced: false, CordonedDirectories.Length: > 0,
            })));
        Assert.Equal(
            ErrorCode.InvalidReplicationFactor, cluster.CreateTopic(1, "three", replicationFactor: 3).ErrorCode);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(3, "two", replicationFactor: 2).ErrorCode);
        Assert.Equal([1, 2], cluster.Describe(1, "two").ReplicaNodes.Order());
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, cluster.Reassign(2, "two", 1, 3));

        // The offsets topic is created on the two available nodes.
        await Wait.UntilAsync(
            () => cluster.FindCoordinator(3, "group").NodeId is 1 or 2, () => "a group has a coordinator");
        Assert.Equal([1, 2], cluster.Describe(1, TopicNames.ConsumerOffsets).ReplicaNodes.Order());

        // Node 1 rejects a request to cordon node 3, but accepts a request to clear the cordon.
        Assert.Equal(ErrorCode.InvalidRequest, cluster.ConfigureBroker(1, 3, Setting, "*"));
        Assert.Equal(ErrorCode.None, cluster.ConfigureBroker(1, 3, Setting, ""));
        await cluster.WhenAsync(
            () => cluster.CreateTopic(1, "three", replicationFactor: 3).ErrorCode is ErrorCode.None
                or ErrorCode.TopicAlreadyExists,
            () => "the third node takes replicas");
        Assert.Equal(ErrorCode.None, cluster.Reassign(2, "two", 1, 3));
        await cluster.WhenAsync(
            () => cluster.Describe(1, TopicNames.ConsumerOffsets).IsrNodes.Count == 3,
            () => "offsets are kept on all three");
    }
}
