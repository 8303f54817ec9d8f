using Milena.Model;
using Milena.Storage;
using Milena.Support;
using static Milena.Broker.Tests.Replication.CompactedReplicaTests;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Broker 2 copies a compacted log from broker 1. Its first segment lacks alice's old value, because of a new value
/// some segments later.
/// </summary>
[Trait("Set", "Full")]
public sealed class UnfinishedCopyTests
{
    private const int OtherKeys = 12;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_starts_again_if_the_next_leader_lacks_the_records_that_caused_its_gaps(bool restarts)
    {
        await using var cluster = Start();
        await CompactWithoutBroker2Async(cluster, isolatesBroker3: true);
        await CopyFirstSegmentAsync(cluster);
        if (restarts)
        {
            await StopAsync(cluster, 2, losesPower: true);
            cluster.StartNode(2);
        }

        await ElectBroker3UncleanlyAsync(cluster);

        Assert.Equal("old", StateOf(cluster.Nodes[2].Find(Orders)!.Log).GetValueOrDefault("alice"));
    }

    [Fact]
    public async Task A_copy_starts_again_if_a_crash_has_hidden_that_it_cuts_committed_records()
    {
        await using var cluster = Start();
        await CompactWithoutBroker2Async(cluster, isolatesBroker3: true);
        var copier = cluster.StartNode(2);
        var end = cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset;
        await cluster.WhenAsync("broker 2 has copied the log", () => copier.Find(Orders)?.HighWatermark == end);
        await StopAsync(cluster, 2, losesPower: false);
        cluster.DiskOf(2).DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks));
        cluster.Network.Cut(1, 2);
        cluster.StartNode(2);

        await ElectBroker3UncleanlyAsync(cluster);

        Assert.Equal("old", StateOf(cluster.Nodes[2].Find(Orders)!.Log).GetValueOrDefault("alice"));
    }

    [Fact]
    public async Task A_copy_continues_if_the_next_leader_has_all_committed_records()
    {
        await using var cluster = Start();
        await CompactWithoutBroker2Async(cluster, isolatesBroker3: false);
        var copy = await CopyFirstSegmentAsync(cluster);
        var firstSegment = copy.Segments.All[0];

        cluster.Controller.Elect(Orders, 3);
        await HealWhenLeaderIsKnownAsync(cluster, leader: 3);

        Assert.Same(firstSegment, copy.Segments.All[0]);
        Assert.Equal("new", StateOf(copy)["alice"]);
    }

    [Fact]
    public async Task An_in_sync_copy_that_has_led_without_writing_keeps_its_records()
    {
        await using var cluster = Start();
        await CompactWithoutBroker2Async(cluster, isolatesBroker3: false);
        var copy = await CopyFirstSegmentAsync(cluster);
        var firstSegment = copy.Segments.All[0];
        cluster.Controller.Elect(Orders, 2, unclean: true);
        await HealWhenLeaderIsKnownAsync(cluster, leader: 2);

        cluster.Controller.Elect(Orders, 3);
        await HealWhenLeaderIsKnownAsync(cluster, leader: 3);
        var appended = await cluster.AppendAsync(Orders, Batch("bob", "here"));

        await cluster.WhenAsync("broker 2 has the new record", () => copy.LogEndOffset > appended.BaseOffset);
        Assert.Same(firstSegment, copy.Segments.All[0]);
    }

    [Fact]
    public async Task A_copy_that_is_an_eligible_leader_replica_keeps_its_records()
    {
        await using var cluster = Start(keepsEligibleLeaders: true);
        await CompactWithoutBroker2Async(cluster, isolatesBroker3: false);
        var copy = await CopyFirstSegmentAsync(cluster);
        var firstSegment = copy.Segments.All[0];
        cluster.Controller.Elect(Orders, 2, unclean: true);
        await HealWhenLeaderIsKnownAsync(cluster, leader: 2);

        cluster.Controller.Configure(Orders.Topic, "min.insync.replicas", "3");
        cluster.Network.Isolate(2, [1, 3]);
        cluster.Controller.Elect(Orders, 3);
        cluster.Controller.Fence(2);
        cluster.Controller.Unfence(2);
        Assert.Contains(2, cluster.Controller.Find(Orders).EligibleLeaderReplicas);
        await HealWhenLeaderIsKnownAsync(cluster, leader: 3);
        await cluster.AppendAsync(Orders, Batch("bob", "here"));

        Assert.Same(firstSegment, copy.Segments.All[0]);
    }

    private static async Task CompactWithoutBroker2Async(TestCluster cluster, bool isolatesBroker3)
    {
        cluster.Controller.Configure(Orders.Topic, "min.insync.replicas", "1");
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.StopAsync(2);
        await cluster.AppendAsync(Orders, Batch("alice", "old"));
        for (var key = 0; key < OtherKeys; key++)
        {
            await cluster.AppendAsync(Orders, Batch($"key {key}", "here"));
        }

        if (isolatesBroker3)
        {
            cluster.Network.Isolate(3, [1, 2]);
            cluster.Controller.Fence(3);
        }

        var newer = await cluster.AppendAsync(Orders, Batch("alice", "new"));
        var compacted = cluster.Nodes[1].Find(Orders)!.Log;
        await Wait.UntilAsync(async () =>
        {
            await cluster.AppendAsync(Orders, Batch("filler", "any"));
            return compacted.Compaction.CleanedOffset > newer.BaseOffset;
        });

        // The lag keeps broker 2 from compacting its copy.
        cluster.Controller.Configure(Orders.Topic, "min.compaction.lag.ms", $"{long.MaxValue / 2}");
    }

    /// <summary>Starts broker 2, and cuts it off from its leader at its first append.</summary>
    private static async Task<Log> CopyFirstSegmentAsync(TestCluster cluster)
    {
        cluster.DiskOf(2).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                cluster.Network.Cut(1, 2);
            }
        };
        var copier = cluster.StartNode(2);
        await cluster.WhenAsync("broker 2 has copied records", () => copier.Find(Orders)?.Log.LogEndOffset > 0);
        cluster.DiskOf(2).Fault = null;
        var copy = copier.Find(Orders)!.Log;
        copy.Flush();
        Assert.InRange(copy.LogEndOffset, 1, OtherKeys);
        return copy;
    }

    private static Task ElectBroker3UncleanlyAsync(TestCluster cluster)
    {
        cluster.Controller.Unfence(3);
        cluster.Controller.Elect(Orders, 3, unclean: true);
        return HealWhenLeaderIsKnownAsync(cluster, leader: 3);
    }

    private static async Task HealWhenLeaderIsKnownAsync(TestCluster cluster, int leader)
    {
        await cluster.WhenAsync(
            $"all brokers know that broker {leader} leads",
            () => cluster.Nodes.Values.All(node => node.Find(Orders)?.Leadership.Leader == leader));
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);
    }
}
