using Milena.Metadata.Image;
using Milena.Model;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Which replica may lead with min.insync.replicas=2, after both brokers were down (KIP-966).</summary>
[Trait("Set", "Full")]
public sealed class EligibleLeaderTests
{
    private const string Topic = "kept";

    [Fact]
    public async Task A_cleanly_stopped_eligible_replica_leads_while_the_last_in_sync_replica_is_down()
    {
        await using var cluster = await StartWithBothReplicasStoppedAsync();
        await cluster.StartAsync(4, more: MinIsrOfTwo);
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { LeaderId: 4, IsrNodes: [4] }, () => "4 leads, alone in sync");
        Assert.Equal([3], cluster.DescribeFully(1, Topic).EligibleLeaderReplicas!);
        await cluster.WhenLeadersServeAsync(1, Topic);
        Assert.Equal(ErrorCode.NotEnoughReplicas, cluster.Produce(4, Topic));
        // Records committed before the shutdown are readable even though the ISR is below its minimum.
        Assert.False(cluster.Fetch(4, Topic).Records.IsEmpty);

        await cluster.StartAsync(3, more: MinIsrOfTwo);
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { IsrNodes.Count: 2, EligibleLeaderReplicas.Count: 0 },
            () => "both are in sync again");
        Assert.False(cluster.Fetch(4, Topic).Records.IsEmpty);
        await cluster.UntilProducedAsync(1, Topic);
    }

    [Fact]
    public async Task Stopping_a_node_that_waits_for_a_controller_counts_as_a_clean_shutdown()
    {
        await using var cluster = await StartWithBothReplicasStoppedAsync();
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2));
        await cluster.StartInVainAsync(4, more: MinIsrOfTwo);
        await Task.WhenAll(
            cluster.StartAsync(1, more: MinIsrOfTwo),
            cluster.StartAsync(2, more: MinIsrOfTwo),
            cluster.StartAsync(4, more: MinIsrOfTwo));
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { LeaderId: 4, IsrNodes: [4] }, () => "4 leads, alone in sync");
    }

    [Fact]
    public async Task An_uncleanly_stopped_replica_waits_for_a_cleanly_stopped_one_to_lead()
    {
        await using var cluster = await StartWithBothReplicasStoppedAsync();
        cluster.ForgetCleanStop(4);
        var fourth = cluster.StartAsync(4, more: MinIsrOfTwo);
        await cluster.WhenAsync(() => cluster.BrokersSeenBy(1).Contains(4), () => "4 is let in");
        var described = cluster.DescribeFully(1, Topic);
        Assert.Equal((PartitionRegistration.NoLeader, 0), (described.LeaderId, described.IsrNodes.Count));
        Assert.Equal([3], described.EligibleLeaderReplicas!);

        await Task.WhenAll(fourth, cluster.StartAsync(3, more: MinIsrOfTwo));
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { LeaderId: 3, IsrNodes.Count: 2 },
            () => "3 leads, and 4 follows it");
        await cluster.WhenReadableAsync(3, Topic);
    }

    [Fact]
    public async Task The_last_leader_is_elected_when_no_replica_stopped_cleanly()
    {
        await using var cluster = await StartWithBothReplicasStoppedAsync();
        cluster.ForgetCleanStop(3);
        cluster.ForgetCleanStop(4);
        await Task.WhenAll(cluster.StartAsync(3, more: MinIsrOfTwo), cluster.StartAsync(4, more: MinIsrOfTwo));
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { LeaderId: 3, IsrNodes.Count: 2 },
            () => "3 leads, and 4 follows it");
        await cluster.WhenReadableAsync(3, Topic);
    }

    private static string[] MinIsrOfTwo => ["--set", "min.insync.replicas=2"];

    /// <summary>Replicates a record to brokers 3 and 4, then cleanly stops broker 4 followed by broker 3.</summary>
    private static async Task<InProcessCluster> StartWithBothReplicasStoppedAsync()
    {
        var cluster = await InProcessCluster.StartedAsync(3, MinIsrOfTwo);
        await cluster.StartAsync(4, more: MinIsrOfTwo);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(askedAt: 1, Topic, replicationFactor: 2).ErrorCode);
        Assert.Equal(ErrorCode.None, cluster.Reassign(1, Topic, 3, 4));
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic).ReplicaNodes.Order().SequenceEqual([3, 4]),
            () => "the move has ended");
        await cluster.UntilProducedAsync(1, Topic);

        // Node 4 serves the record only after it learns that the record is committed.
        await cluster.WhenReadableAsync(4, Topic);

        await cluster.StopAsync(4);
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { IsrNodes: [3], EligibleLeaderReplicas: [4] },
            () => "4 is eligible, and 3 in sync");
        await cluster.StopAsync(3);
        await cluster.WhenAsync(
            () => cluster.DescribeFully(1, Topic) is { IsrNodes.Count: 0, EligibleLeaderReplicas.Count: 2, LastKnownElr: [3] },
            () => "both are eligible, and nobody in sync");
        return cluster;
    }
}
