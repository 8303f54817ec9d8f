using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests throttled replication (KIP-73).</summary>
[Trait("Set", "Full")]
public sealed class ReplicationThrottleTests
{
    private const int BytesPerSecond = 1000;

    /// <summary>Two partitions that broker 1 leads: one to be throttled, one not.</summary>
    private static readonly TopicPartition Throttled = new(TestCluster.Topic, 0);
    private static readonly TopicPartition Unthrottled = new(TestCluster.Topic, 3);
    private static readonly int BatchBytes = Batch().Length;

    [Fact]
    public async Task A_leader_throttles_only_out_of_sync_followers()
    {
        await using var cluster = Start();
        await SetThrottleAsync(cluster, "leader", 1, 1);
        await FillAsync(cluster);
        await cluster.WhenAsync("the quota is exceeded", () => cluster.Nodes[1].Host.LeaderThrottle.Quota.IsExceeded);
        cluster.Network.Cut(1, 3);
        cluster.Controller.Fence(3);
        // Acknowledged by broker 2, which is in sync and therefore not throttled.
        await FillAsync(cluster);
        Assert.DoesNotContain(3, cluster.Controller.Find(Throttled).Isr);
        var before = GetLogEndOffset(cluster, 3, Throttled);
        cluster.Controller.Unfence(3);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Unthrottled);
        Assert.Equal(before, GetLogEndOffset(cluster, 3, Throttled));
        Assert.True(GetLogEndOffset(cluster, 2, Throttled) > before);

        await SetThrottleAsync(cluster, "leader", 1, 1_000_000_000);
        await cluster.WaitUntilInSyncAsync(Throttled);
    }

    [Fact]
    public async Task A_lagging_follower_skips_only_throttled_partitions()
    {
        await using var cluster = Start();
        await SetThrottleAsync(cluster, "follower", 3, 1);
        await FillAsync(cluster);
        await cluster.WhenAsync("the quota is exceeded", () => cluster.Nodes[3].Host.FollowerThrottle.Quota.IsExceeded);
        cluster.Network.Cut(1, 3);
        cluster.Controller.Fence(3);
        await FillAsync(cluster);
        cluster.Controller.Unfence(3);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Unthrottled);
        Assert.True(GetLogEndOffset(cluster, 3, Throttled) < GetLogEndOffset(cluster, 1, Throttled));

        await SetThrottleAsync(cluster, "follower", 3, 1_000_000_000);
        await cluster.WaitUntilInSyncAsync(Throttled);
    }

    /// <summary>
    /// An in-sync follower is never throttled, even if the leader changes while the quota is exceeded.
    /// </summary>
    [Fact]
    public async Task An_in_sync_follower_is_not_throttled_after_a_leader_change()
    {
        await using var cluster = Start(partitions: 1);
        await SetThrottleAsync(cluster, "follower", 1, 1);
        cluster.Controller.Elect(Throttled, 2);
        await cluster.AppendAsync(Throttled, Batch());
        await cluster.WaitUntilInSyncAsync(Throttled);
        await cluster.WhenAsync("the quota is exceeded", () => cluster.Nodes[1].Host.FollowerThrottle.Quota.IsExceeded);
        cluster.Controller.Elect(Throttled, 3);
        await cluster.AppendAsync(Throttled, Batch());
        await cluster.WaitUntilInSyncAsync(Throttled);
    }

    /// <summary>
    /// Uses a fake clock, so throttled records are replicated only as the test advances it.
    /// </summary>
    [Theory]
    [InlineData("leader", 1, 4)]
    [InlineData("follower", 3, 4)]
    // Nothing else is fetched from that leader then.
    [InlineData("leader", 1, 1)]
    [InlineData("follower", 3, 1)]
    public async Task A_throttled_partition_replicates_at_the_limit_without_slowing_others(
        string side, int limited, int partitions)
    {
        var clock = new FakeTimeProvider();
        await using var cluster = Start(partitions, limited == 1 ? clock : null);
        await cluster.CrashAsync(3, losesPower: false);
        cluster.Controller.Fence(3);
        await FillAsync(cluster);
        await SetThrottleAsync(cluster, side, limited, BytesPerSecond);
        if (limited == 3)
        {
            cluster.Clocks[3] = clock;
        }

        var began = clock.GetTimestamp();
        cluster.StartNode(3);
        if (partitions > 1)
        {
            await cluster.WaitUntilInSyncAsync(Unthrottled);
        }

        await Wait.UntilAsync(() =>
        {
            var passed = clock.GetElapsedTime(began);
            var fetched = BatchBytes * (cluster.Nodes[3].Find(Throttled)?.Log.LogEndOffset ?? 0);
            Assert.InRange(fetched, 0, (BytesPerSecond * Math.Max(1, passed.TotalSeconds)) + BatchBytes);
            clock.Advance(TimeSpan.FromMilliseconds(200));
            return fetched == BatchBytes * GetLogEndOffset(cluster, 1, Throttled);
        });
        await cluster.WaitUntilInSyncAsync(Throttled);
    }

    /// <summary>
    /// Starts a cluster whose quota windows outlast the test and whose fetches return one batch per partition.
    /// </summary>
    private static TestCluster Start(int partitions = 4, TimeProvider? clockOfFirst = null) => TestCluster.Start(
        partitions,
        clockOfFirst: clockOfFirst,
        settings: [("replication.quota.window.num", "10000"), ("replica.fetch.max.bytes", "1000")]);

    /// <summary>Returns when the running brokers know the limit.</summary>
    private static async Task SetThrottleAsync(TestCluster cluster, string side, int broker, int bytesPerSecond)
    {
        cluster.Controller.Configure(TestCluster.Topic, $"{side}.replication.throttled.replicas", $"0:{broker}");
        cluster.Controller.ConfigureBroker(broker, $"{side}.replication.throttled.rate", $"{bytesPerSecond}");
        if (cluster.Nodes.TryGetValue(broker, out var node))
        {
            var throttle = side == "leader" ? node.Host.LeaderThrottle : node.Host.FollowerThrottle;
            await cluster.WhenAsync("the limit is known", () => throttle.Quota.BytesPerSecond == bytesPerSecond);
        }
    }

    private static async Task FillAsync(TestCluster cluster)
    {
        for (var batch = 0; batch < 10; batch++)
        {
            await cluster.AppendAsync(Throttled, Batch());
            if (cluster.Controller.Image.FindTopic(TestCluster.Topic)!.Partitions.Length > 1)
            {
                await cluster.AppendAsync(Unthrottled, Batch());
            }
        }
    }

    private static byte[] Batch() => Batches.Plain(valueBytes: 700);

    private static long GetLogEndOffset(TestCluster cluster, int node, TopicPartition partition) =>
        cluster.Nodes[node].Find(partition)!.Log.LogEndOffset;
}
