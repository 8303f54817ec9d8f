using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <content>Losses that cannot be repaired, and must be reported.</content>
public sealed partial class DamageRepairTests
{
    [Fact]
    public async Task The_report_of_a_lost_end_names_the_producers_whose_transactions_are_open()
    {
        await using var cluster = Start(NoScrubbing);
        await LoseAbortMarkerAsync(cluster);

        var node = await StartSoleReplicaAsync(cluster);

        var report = Assert.Single(node.Host.Repairs.Damage);
        Assert.Equal((1L, 2L, true), (report.Range.From, report.Range.To, report.IsLost));
        Assert.EndsWith("the outcome of a transaction may be lost with them, for the producers 7", report.Range.Reason);
    }

    [Fact]
    public async Task A_marker_that_was_lost_unnoticed_is_reported_once_when_the_next_transaction_begins()
    {
        await using var cluster = Start(NoScrubbing);
        await LoseAbortMarkerAsync(cluster);
        ForgetCheckpoints(cluster.DiskOf(1));
        var node = await StartSoleReplicaAsync(cluster);

        await cluster.AppendAsync(Unreplicated, Batches.Idempotent(7, 1, 0, transactional: true));
        await cluster.AppendAsync(Unreplicated, Batches.Idempotent(7, 1, 1, transactional: true));
        await cluster.AppendAsync(Unreplicated, Batches.Marker(7, 2, commit: true));
        await cluster.AppendAsync(Unreplicated, Batches.Idempotent(7, 2, 0, transactional: true));

        var report = Assert.Single(node.Host.Repairs.Damage);
        Assert.Equal((0L, 1L), (report.Range.From, report.Range.To));
        Assert.Contains("producer 7", report.Range.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replaced_leader_reports_no_marker_that_only_its_successor_has(bool restarts)
    {
        await using var cluster = Start(NoScrubbing);
        cluster.Controller.FinishUpgrade();
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, transactional: true));
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(1, TestCluster.Ids);
        cluster.Controller.Hold(1, true);
        cluster.Controller.Fence(1);
        await cluster.AppendAsync(Orders, Batches.Marker(7, 1, commit: false));
        await cluster.Nodes[1].AppendAsync(Orders, Batches.Idempotent(7, 1, 0, transactional: true), timeoutMs: 50);
        if (restarts)
        {
            await cluster.StopAsync(1);
        }

        cluster.Network.HealAll();
        cluster.Controller.Hold(1, false);
        var replaced = restarts ? cluster.StartNode(1) : cluster.Nodes[1];
        cluster.Controller.Unfence(1);
        await cluster.WaitUntilInSyncAsync(Orders);

        Assert.Empty(await WhenLossesAreRecordedAsync(cluster, replaced));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task A_segment_with_damage_outside_the_accepted_ranges_is_not_given_up(int accepted)
    {
        await using var cluster = Start(NoScrubbing);
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        await FillAsync(cluster, Unreplicated);
        await cluster.StopAsync(1);
        var disk = cluster.DiskOf(1);
        var lastFile = GetLastSegmentPath(cluster, 1, Unreplicated);
        disk.CorruptByte(lastFile, disk.Content(lastFile).Length - BatchBytes - 10);
        CorruptBatch(cluster, 1, Unreplicated, batch: 1);
        CorruptBatch(cluster, 1, Unreplicated, batch: 4);
        cluster.Repair = Scrubbing with
        {
            AcceptedRanges = [new(Unreplicated, accepted, accepted), new(Unreplicated, 28, 28), new(Orders, 0, 29)],
        };

        // A repair takes the segments in order, so it has passed the first one when it gives up a part of the last.
        var repairs = cluster.StartNode(1).Host.Repairs;
        await cluster.WhenAsync("a loss is reported", () => repairs.Damage.Any(damage => damage.IsLost));

        Assert.Equal(
            [(1L, false), (4L, false), (28L, true)],
            repairs.Damage.Select(damage => (damage.Range.From, damage.IsLost)));
    }

    [Fact]
    public async Task An_accepted_range_ends_the_wait_for_replicas_that_have_a_lost_end()
    {
        await using var cluster = Start(NoScrubbing);
        await FillAsync(cluster, Orders);
        var lastBaseOffset = cluster.Nodes[3].Find(Orders)!.Log.Segments.Active.BaseOffset;
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        cluster.DiskOf(3).DeleteFile(GetLastSegmentPath(cluster, 3, Orders));
        cluster.Repair = NoScrubbing with { AcceptedRanges = [new(Orders, lastBaseOffset, 29)] };

        var node = cluster.StartNode(3);
        await cluster.WhenAsync("broker 3 leads alone", () => node.Find(Orders) is { Leadership.IsLeader: true });

        Assert.True(Assert.Single(node.Host.Repairs.Damage) is { IsLost: true, Range.To: 30 });
    }

    [Theory]
    [InlineData(28, "1")]
    [InlineData(28, "1000")]
    [InlineData(2, "1000")]
    public async Task A_sole_replica_reports_and_keeps_a_changed_batch_and_those_after_it(
        int badBatch, string flushMessages)
    {
        await using var cluster = Start(NoScrubbing, settings: ("log.flush.interval.messages", flushMessages));
        var bytes = await CrashWithBadBatchAsync(cluster, badBatch);

        var node = await StartSoleReplicaAsync(cluster);

        var report = Assert.Single(node.Host.Repairs.Damage);
        Assert.Equal((badBatch, true), (report.Range.From, report.IsLost));
        Assert.Equal(bytes[((badBatch + 1) * BatchBytes)..], ReadDamagedFiles(cluster.DiskOf(1))[BatchBytes..]);
    }

    [Fact]
    public async Task A_leader_whose_recovery_has_cut_a_changed_batch_waits_for_the_stopped_replicas()
    {
        await using var cluster = Start(NoScrubbing);
        await FillAsync(cluster, Orders);
        var segment = cluster.Nodes[3].Find(Orders)!.Log.Segments.All.Last(segment => segment.BaseOffset <= 28);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        cluster.DiskOf(3).CorruptByte(segment.Path, ((28 - segment.BaseOffset) * BatchBytes) + 100);
        foreach (var id in TestCluster.Ids)
        {
            ForgetCheckpoints(cluster.DiskOf(id));
        }

        var leader = cluster.StartNode(3);
        await cluster.WhenAsync(
            "broker 3 leads or waits", () => leader.Find(Orders)?.Leadership.IsLeader is true || HasAlert(leader));
        cluster.StartNode(1);
        cluster.StartNode(2);
        await cluster.WaitUntilInSyncAsync(Orders);

        Assert.All(cluster.Nodes.Values, node => Assert.Equal(30, node.Find(Orders)!.Log.LogEndOffset));
        Assert.False(HasAlert(leader));

        static bool HasAlert(TestNode node) => node.Host.Repairs.Damage.Any();
    }

    [Fact]
    public async Task The_batches_that_recovery_cuts_off_a_mirrored_topic_are_not_reported()
    {
        await using var cluster = Start(NoScrubbing);
        await CrashWithBadBatchAsync(cluster, badBatch: 28);
        cluster.Controller.MarkAsMirrored(Unreplicated.Topic);

        var node = await StartSoleReplicaAsync(cluster);

        Assert.True(node.Find(Unreplicated)!.Log.Recovery.HasCutLaterBatches);
        Assert.Empty(node.Host.Repairs.Damage);
    }

    [Fact]
    public async Task A_torn_last_batch_is_not_reported()
    {
        await using var cluster = Start(NoScrubbing);
        await CrashWithTornLastBatchAsync(cluster);

        var node = await StartSoleReplicaAsync(cluster);

        Assert.Empty(node.Host.Repairs.Damage);
        Assert.Empty(ReadDamagedFiles(cluster.DiskOf(1)));
    }

    [Fact]
    public async Task A_segment_of_zeros_after_a_torn_batch_is_neither_reported_nor_kept()
    {
        await using var cluster = Start(NoScrubbing);
        await CrashWithTornLastBatchAsync(cluster);
        var disk = cluster.DiskOf(1);
        var folder = Path.GetDirectoryName(GetLastSegmentPath(cluster, 1, Unreplicated))!;
        WriteZeros(disk, LogFiles.Path(folder, 30, LogFiles.LogSuffix), bytes: 1000);

        var node = await StartSoleReplicaAsync(cluster);

        Assert.Empty(node.Host.Repairs.Damage);
        Assert.Empty(ReadDamagedFiles(disk));
    }

    [Fact]
    public async Task Retention_keeps_the_copies_of_cut_records()
    {
        await using var cluster = Start(NoScrubbing);
        await CrashWithBadBatchAsync(cluster, badBatch: 2);
        var node = await StartSoleReplicaAsync(cluster);
        var copies = ReadDamagedFiles(cluster.DiskOf(1));
        await FillAsync(cluster, Unreplicated);
        var log = node.Find(Unreplicated)!.Log;

        await node.Host.Logs.TruncateAsync(log, _ => log.AdvanceLogStartOffset(log.Segments.Active.BaseOffset));

        Assert.InRange(log.FirstSegmentOffset, 3, long.MaxValue);
        Assert.Equal(28 * BatchBytes, copies.Length);
        Assert.Equal(copies, ReadDamagedFiles(cluster.DiskOf(1)));
    }

    [Fact]
    public async Task A_shortage_during_the_copy_of_cut_batches_leaves_no_file_and_does_not_fail_recovery()
    {
        await using var cluster = Start(NoScrubbing, settings: ("milena.acceptable.loss.ms", "60000"));
        await CrashWithBadBatchAsync(cluster, badBatch: 28);
        var disk = cluster.DiskOf(1);
        FailSyncsOfDamagedFiles(disk);

        var node = await StartSoleReplicaAsync(cluster);

        Assert.Equal(28, Assert.Single(node.Host.Repairs.Damage).Range.From);
        Assert.Empty(ReadDamagedFiles(disk));
    }

    [Fact]
    public async Task A_shortage_during_the_copy_before_a_truncation_leaves_no_file()
    {
        await using var cluster = Start(NoScrubbing);
        await FillAsync(cluster, Orders);
        FailSyncsOfDamagedFiles(cluster.DiskOf(1));

        Assert.Throws<LogIOException>(() => cluster.Nodes[1].Find(Orders)!.Log.SaveCopyFrom(2));

        Assert.Empty(ReadDamagedFiles(cluster.DiskOf(1)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_returning_replica_cuts_committed_records_only_when_it_has_saved_and_reported_them(
        bool hasSpace)
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        ForgetCheckpoints(cluster.DiskOf(3));
        cluster.DiskOf(3).DeleteFile(GetLastSegmentPath(cluster, 3, Orders));
        var leader = cluster.StartNode(3);
        await cluster.WhenAsync("broker 3 leads alone", () => leader.Find(Orders) is { Leadership.IsLeader: true });
        var end = (int)leader.Find(Orders)!.Log.LogEndOffset;
        var cutBytes = bytes[(end * BatchBytes)..];
        var disk = cluster.DiskOf(1);
        var shortagesLeft = hasSpace ? 0 : 2;
        disk.Fault = (operation, path) =>
        {
            var isCopy = operation == DiskOperation.Sync && Path.GetExtension(path) == LogFiles.DamagedSuffix;
            if (isCopy && Interlocked.Decrement(ref shortagesLeft) >= 0)
            {
                throw DiskErrors.NoSpace();
            }
        };
        cluster.Controller.FinishUpgrade();

        var returning = cluster.StartNode(1);
        await cluster.WhenAsync("broker 1 is in sync", () => cluster.Controller.Find(Orders).Isr.Contains(1));

        var losses = await WhenLossesAreRecordedAsync(cluster, returning);
        var loss = Assert.Single(losses, found => found.BrokerId == 1);
        Assert.Equal((LossKind.CutByFollower, end, 30), (loss.Kind, loss.FirstOffset, loss.EndOffset));
        Assert.Equal(cutBytes, ReadDamagedFiles(disk));
    }

    [Fact]
    public async Task Uncommitted_records_are_cut_without_a_report()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync("broker 1 follows", () => cluster.Nodes[1].Find(Orders)!.Leadership.Leader == 2);

        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);

        Assert.Empty(cluster.Nodes[1].Host.Repairs.Damage);
        Assert.Empty(ReadDamagedFiles(cluster.DiskOf(1)));
    }

    /// <returns>The thirty batches that broker 1 had before one of them was changed.</returns>
    private static async Task<byte[]> CrashWithBadBatchAsync(TestCluster cluster, int badBatch)
    {
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Unreplicated);
        var log = cluster.Nodes[1].Find(Unreplicated)!.Log;
        var segment = log.Segments.All.Last(segment => segment.BaseOffset <= badBatch);
        await cluster.StopAsync(1);
        var position = (badBatch - (int)segment.BaseOffset) * BatchBytes;
        cluster.DiskOf(1).CorruptByte(segment.Path, position + 100);
        ForgetCheckpoints(cluster.DiskOf(1));
        return bytes;
    }

    private static async Task CrashWithTornLastBatchAsync(TestCluster cluster)
    {
        await CrashWithBadBatchAsync(cluster, badBatch: 29);
        var disk = cluster.DiskOf(1);
        var file = GetLastSegmentPath(cluster, 1, Unreplicated);
        disk.Replace(file, disk.Content(file).AsSpan(..^10), sync: true);
    }

    private static void WriteZeros(FaultyDisk disk, string path, int bytes)
    {
        using var file = disk.Open(path, FileOpenMode.ReadWrite);
        file.Write(0, new byte[bytes]);
        file.Sync();
    }

    private static void FailSyncsOfDamagedFiles(FaultyDisk disk) => disk.Fault = (operation, path) =>
    {
        if (operation == DiskOperation.Sync && Path.GetExtension(path) == LogFiles.DamagedSuffix)
        {
            throw DiskErrors.NoSpace();
        }
    };

    private static byte[] ReadDamagedFiles(FaultyDisk disk) =>
    [
        .. disk.AllFiles.Where(path => Path.GetExtension(path) == LogFiles.DamagedSuffix)
            .Order(StringComparer.Ordinal)
            .SelectMany(disk.Content),
    ];

    /// <summary>Makes the next start behave as after a crash within seconds of the first record.</summary>
    private static void ForgetCheckpoints(FaultyDisk disk)
    {
        ForgetCleanShutdown(disk);
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks));
    }

    /// <summary>Leaves broker 1 stopped, with one record of producer 7 and without the marker that followed.</summary>
    private static async Task LoseAbortMarkerAsync(TestCluster cluster)
    {
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var batch = Batches.Idempotent(7, 0, 0, transactional: true);
        await cluster.AppendAsync(Unreplicated, batch);
        await cluster.AppendAsync(Unreplicated, Batches.Marker(7, 1, commit: false));
        await cluster.StopAsync(1);
        var disk = cluster.DiskOf(1);
        var file = GetLastSegmentPath(cluster, 1, Unreplicated);
        disk.Replace(file, disk.Content(file).AsSpan(0, batch.Length), sync: true);
    }

    private static async Task<TestNode> StartSoleReplicaAsync(TestCluster cluster)
    {
        var node = cluster.StartNode(1);
        await cluster.WhenAsync("the replica leads", () => node.Find(Unreplicated) is { Leadership.IsLeader: true });
        return node;
    }
}
