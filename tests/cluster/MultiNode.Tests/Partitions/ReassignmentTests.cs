using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>How partitions move to other nodes.</summary>
[Trait("Set", "Full")]
public sealed class ReassignmentTests
{
    private const string Topic = "moved";

    [Fact]
    public async Task A_reassignment_copies_all_records_to_a_new_node_and_deletes_the_old_replicas()
    {
        // At the end, the new replica takes a write alone.
        await using var cluster = await InProcessCluster.StartedAsync(3, "--set", "min.insync.replicas=1");
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 3).ErrorCode);
        await cluster.UntilProducedAsync(2, Topic);
        await cluster.StartAsync(4);
        Assert.Equal(ErrorCode.None, cluster.Reassign(2, Topic, 4, 2));
        await cluster.WhenAsync(
            () => cluster.Reassignments(3).Topics.Count == 0
                && cluster.Describe(3, Topic).ReplicaNodes.SequenceEqual([4, 2]),
            () => "the move has ended");
        Assert.Equal([2, 4], cluster.Describe(3, Topic).IsrNodes.Order());
        Assert.Contains(cluster.Describe(3, Topic).LeaderId, new[] { 2, 4 });
        await cluster.UntilProducedAsync(2, Topic);
        await Wait.UntilAsync(
            () => !cluster.HasFolder(1, $"{Topic}-0") && !cluster.HasFolder(3, $"{Topic}-0"),
            () => "the old replicas are deleted");
        await cluster.StopAsync(2);
        await cluster.WhenAsync(() => cluster.Describe(4, Topic).LeaderId == 4, () => "the new node leads alone");
        await cluster.UntilProducedAsync(4, Topic);
        Assert.InRange(cluster[4].Replicas.Find(new TopicPartition(Topic, 0))!.HighWatermark, 3, long.MaxValue);
    }

    [Fact]
    public async Task A_reassignment_to_an_offline_node_is_listed_and_can_be_cancelled()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        await cluster.StartAsync(4);
        await cluster[1].WhenBrokersAreAsync(1, 2, 3, 4);
        await cluster.StopAsync(4);
        await cluster[1].WhenBrokersAreAsync(1, 2, 3);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 2).ErrorCode);
        var before = cluster.Describe(1, Topic).ReplicaNodes;
        Assert.Equal(ErrorCode.None, cluster.Reassign(2, Topic, before[0], 4));
        await cluster.WhenAsync(
            () => cluster.Reassignments(1).Topics is [{ Partitions: [{ AddingReplicas: [4] }] }],
            () => "the move is listed");
        await cluster.UntilProducedAsync(2, Topic);

        // A null replica list cancels the reassignment.
        Assert.Equal(ErrorCode.None, cluster.Reassign(2, Topic, null));
        await cluster.WhenMetadataIsAppliedAsync();
        Assert.Equal(before, cluster.Describe(2, Topic).ReplicaNodes);
        Assert.Empty(cluster.Reassignments(2).Topics);
        Assert.Equal(ErrorCode.NoReassignmentInProgress, cluster.Reassign(2, Topic, null));
    }

    [Fact]
    public async Task The_offsets_topic_grows_to_three_replicas_when_nodes_join()
    {
        string[] settings = ["--set", "offsets.topic.num.partitions=5"];
        await using var cluster = await InProcessCluster.StartedAsync(1, settings);
        await Wait.UntilAsync(
            () => cluster.FindCoordinator(1, "group").ErrorCode == ErrorCode.None, () => "the group has a coordinator");
        Assert.Single(cluster.Describe(1, TopicNames.ConsumerOffsets).ReplicaNodes);
        await Task.WhenAll(cluster.StartAsync(2, more: settings), cluster.StartAsync(3, more: settings));
        await cluster.WhenAsync(
            () => cluster.Describe(1, TopicNames.ConsumerOffsets).IsrNodes.Count == 3
                && cluster.Reassignments(1).Topics.Count == 0,
            () => "three replicas are in sync");
        Assert.Equal("2", cluster.SettingOf(1, TopicNames.ConsumerOffsets, "min.insync.replicas"));
        await cluster.WhenAsync(
            () => cluster.FindCoordinator(3, "group").ErrorCode == ErrorCode.None,
            () => "the group has a coordinator still");
    }
}
