using System.Text;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests replication of a compacted partition, with cleaners that run continuously and remove tombstones at once.
/// </summary>
public sealed class CompactedReplicaTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deleted_key_stays_deleted_on_a_broker_that_was_down_until_the_tombstone_was_removed(
        bool leaderRestarts)
    {
        // A late fetch from broker 3 delays the tombstone's removal by the maximum lag time, so keep that short.
        await using var cluster = Start(maxLagMs: 1000);
        await cluster.AppendAsync(Orders, Batch("alice", "here"));
        await cluster.AppendAsync(Orders, Batch("bob", "here"));
        await cluster.WaitUntilInSyncAsync(Orders);
        await StopAsync(cluster, 3, losesPower: false);
        await cluster.AppendAsync(Orders, Batch("alice", null));
        await WriteUntilKeyIsCompactedAwayAsync(cluster, "alice", brokers: [1, 2]);
        foreach (var id in leaderRestarts ? (int[])[1, 2] : [])
        {
            await StopAsync(cluster, id, losesPower: true);
            cluster.StartNode(id);
            await cluster.WhenAsync($"broker {id} is in sync", () => cluster.Controller.Find(Orders).Isr.Contains(id));
        }

        cluster.StartNode(3);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(["bob", "filler"], StateOf(cluster.Nodes[3].Find(Orders)!.Log).Keys);
    }

    [Fact]
    public async Task A_new_replica_copies_a_log_whose_tombstones_have_gone()
    {
        await using var cluster = Start();
        cluster.Controller.CreateTopic("single", 1, [1]);
        var single = new TopicPartition("single", 0);
        await cluster.AppendAsync(single, Batch("alice", "here"));
        await cluster.AppendAsync(single, Batch("bob", "here"));
        await cluster.AppendAsync(single, Batch("alice", null));
        await WriteUntilKeyIsCompactedAwayAsync(cluster, "alice", brokers: [1], single);
        cluster.Controller.Reassign(single, TestCluster.Ids);
        await cluster.WaitUntilInSyncAsync(single);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(["bob", "filler"], StateOf(node.Find(single)!.Log).Keys));
    }

    [Fact]
    public async Task A_new_replica_that_catches_up_with_a_compacted_segment_is_flushed_without_a_restart()
    {
        const int batchesPerSegment = 5;
        await using var cluster = Start();
        cluster.Controller.CreateTopic("moved", 1, [1, 3]);
        var moved = new TopicPartition("moved", 0);
        for (var batch = 0; batch < batchesPerSegment; batch++)
        {
            await cluster.AppendAsync(moved, Batch("alice", $"{batch}"));
        }

        // The high watermark stays at the end of the first segment, so one fetch reaches it.
        cluster.Network.Cut(1, 3);
        await cluster.Nodes[1].AppendAsync(moved, Batch("bob", "here"), acks: 0);
        await Wait.UntilAsync(() => cluster.Nodes[1].Find(moved)!.Log.Compaction.CleanedOffset == batchesPerSegment);

        cluster.Controller.BeginReassignment(moved, [1, 3, 2]);

        await cluster.WhenAsync("broker 2 is in sync", () => cluster.Controller.Find(moved).Isr.Contains(2));
        Assert.InRange(cluster.Nodes[2].Find(moved)!.Log.RecoveryPoint, batchesPerSegment, long.MaxValue);
        Assert.DoesNotContain(nameof(Exception), cluster.Nodes[2].NodeOutput.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Followers_restore_a_compacted_record_when_an_unclean_election_discards_its_replacement()
    {
        await using var cluster = Start();
        await cluster.AppendAsync(Orders, Batch("alice", "old"));
        await cluster.AppendAsync(Orders, Batch("bob", "here"));
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(3, [1, 2]);
        cluster.Controller.Fence(3);
        var newer = await cluster.AppendAsync(Orders, Batch("alice", "new"));
        await Wait.UntilAsync(async () =>
        {
            await cluster.AppendAsync(Orders, Batch("filler", "any"));
            return cluster.Nodes.Values.Count(node => node.Find(Orders)!.Log.Compaction.CleanedOffset > newer.BaseOffset) == 2;
        });
        cluster.Controller.Unfence(3);
        cluster.Controller.Elect(Orders, 3, unclean: true);
        await cluster.WhenAsync(
            "broker 3 leads, and fetches no more", () => cluster.Nodes[3].Find(Orders)!.Leadership.IsLeader);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.All(
            cluster.Nodes.Values,
            node => Assert.Equal([("alice", "old"), ("bob", "here")], Read(node.Find(Orders)!.Log)));
    }

    [Fact]
    public async Task A_follower_that_only_copied_a_compacted_log_restores_a_record_whose_replacement_is_lost()
    {
        await using var cluster = Start();
        cluster.Controller.Configure(Orders.Topic, "min.insync.replicas", "1");
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.StopAsync(2);
        await cluster.AppendAsync(Orders, Batch("alice", "old"));
        await cluster.AppendAsync(Orders, Batch("bob", "here"));
        cluster.Network.Isolate(3, [1, 2]);
        cluster.Controller.Fence(3);
        var newer = await cluster.AppendAsync(Orders, Batch("alice", "new"));
        var compacted = cluster.Nodes[1].Find(Orders)!.Log;
        await Wait.UntilAsync(async () =>
        {
            await cluster.AppendAsync(Orders, Batch("filler", "any"));
            return compacted.Compaction.CleanedOffset > newer.BaseOffset;
        });

        // The lag keeps broker 2 from compacting its copy.
        cluster.Controller.Configure(Orders.Topic, "min.compaction.lag.ms", $"{long.MaxValue / 2}");
        var copier = cluster.StartNode(2);
        await cluster.WhenAsync(
            "broker 2 has copied the log", () => copier.Find(Orders)?.HighWatermark == compacted.LogEndOffset);
        cluster.Controller.Unfence(3);
        cluster.Controller.Elect(Orders, 3, unclean: true);
        await cluster.WhenAsync(
            "broker 3 leads, and fetches no more", () => cluster.Nodes[3].Find(Orders)!.Leadership.IsLeader);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);

        Assert.Equal([("alice", "old"), ("bob", "here")], Read(copier.Find(Orders)!.Log));
    }

    [Fact]
    public async Task A_follower_without_gaps_keeps_the_records_below_those_that_the_leader_has_lost()
    {
        await using var cluster = Start();
        await cluster.AppendAsync(Orders, Batch("alice", "old"));
        await cluster.AppendAsync(Orders, Batch("bob", "here"));
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(3, [1, 2]);
        cluster.Controller.Fence(3);
        await cluster.AppendAsync(Orders, Batch("alice", "new"));
        var log = cluster.Nodes[1].Find(Orders)!.Log;
        var firstSegment = log.Segments.All[0];

        cluster.Controller.Unfence(3);
        cluster.Controller.Elect(Orders, 3, unclean: true);
        await cluster.WhenAsync(
            "broker 3 leads, and fetches no more", () => cluster.Nodes[3].Find(Orders)!.Leadership.IsLeader);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);

        Assert.Same(firstSegment, log.Segments.All[0]);
        Assert.Equal([("alice", "old"), ("bob", "here")], Read(log));
    }

    internal static TestCluster Start(int seed = 1, int maxLagMs = 600_000, bool keepsEligibleLeaders = false) =>
        TestCluster.Start(seed: seed, keepsEligibleLeaders: keepsEligibleLeaders, settings:
        [
            ("log.cleanup.policy", "compact"),
            ("log.cleaner.delete.retention.ms", "0"),
            ("log.cleaner.min.cleanable.ratio", "0"),
            ("log.cleaner.backoff.ms", "5"),
            ("log.segment.delete.delay.ms", "0"),
            ("replica.lag.time.max.ms", $"{maxLagMs}"),
        ]);

    /// <summary>Creates a one-record batch, padded so that five batches fill a segment.</summary>
    internal static byte[] Batch(string key, string? value)
    {
        using var builder = new RecordBatchBuilder();
        var padded = value is null ? null : Encoding.ASCII.GetBytes(value.PadRight(700));
        builder.Add(TestClock.StartMs, Encoding.ASCII.GetBytes(key), padded);
        return builder.Build();
    }

    /// <summary>The keys that have a value, as a reader of the whole log finds them.</summary>
    internal static SortedDictionary<string, string> StateOf(Log log)
    {
        var state = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in Read(log))
        {
            if (value is null)
            {
                state.Remove(key);
            }
            else
            {
                state[key] = value;
            }
        }

        return state;
    }

    internal static async Task StopAsync(TestCluster cluster, int broker, bool losesPower)
    {
        await cluster.CrashAsync(broker, losesPower);
        cluster.Controller.Fence(broker);
    }

    private static List<(string Key, string? Value)> Read(Log log)
    {
        var records = new List<(string, string?)>();
        LogReplay.Run(log, log.LogStartOffset, log.LogEndOffset, (in RecordBatchHeader _, in RecordView record) =>
            records.Add(
                (Encoding.ASCII.GetString(record.Key),
                    record.HasValue ? Encoding.ASCII.GetString(record.Value).TrimEnd() : null)));
        return records;
    }

    private static Task WriteUntilKeyIsCompactedAwayAsync(
        TestCluster cluster, string key, int[] brokers, TopicPartition? partition = null) =>
        Wait.UntilAsync(async () =>
        {
            await cluster.AppendAsync(partition ?? Orders, Batch("filler", "any"));
            return brokers.All(
                id => Read(cluster.Nodes[id].Find(partition ?? Orders)!.Log).TrueForAll(record => record.Key != key));
        });
}
