using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <content>Damage combined with a crash, or with the loss of the files that help to detect it.</content>
public sealed partial class DamageRepairTests
{
    [Fact]
    public async Task A_first_segment_lost_together_with_the_epoch_checkpoint_is_copied_again()
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        var folder = cluster.Nodes[3].Find(Orders)!.Log.Folder;
        await cluster.StopAsync(3);
        cluster.DiskOf(3).DeleteFile(LogFiles.Path(folder, 0, LogFiles.LogSuffix));
        cluster.DiskOf(3).DeleteFile(Path.Combine(folder, LogFiles.LeaderEpochs));
        cluster.StartNode(3);
        Assert.Equal(
            bytes,
            await ConsumeAsync(
                cluster, Orders, preferred: 3, endOffset: 30, aborted: [], () => cluster.Describe(Orders)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Set", "Full")]
    public async Task A_last_replica_that_lost_committed_records_in_a_crash_waits_for_the_others(bool losesFolder)
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        var folder = cluster.Nodes[3].Find(Orders)!.Log.Folder;
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        var disk = cluster.DiskOf(3);
        ForgetCleanShutdown(disk);
        disk.DeleteFile(
            ListDamageableFiles(cluster, 3).Last(path => path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal)));
        if (losesFolder)
        {
            disk.DeleteFolder(folder);
        }

        var last = cluster.StartNode(3);
        await cluster.WhenAsync(
            "broker 3 reports its loss", () => last.Host.Repairs.Damage.Any(damage => damage.Range.To == 30));
        cluster.StartNode(1);
        cluster.StartNode(2);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(bytes, TestCluster.ReadLogBytes(node.Find(Orders)!)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_corrupt_epoch_in_the_last_batch_of_a_segment_damages_only_that_batch(bool isReplayed)
    {
        await using var cluster = Start(Scrubbing);
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Unreplicated);
        var log = cluster.Nodes[1].Find(Unreplicated)!.Log;
        var secondSegmentBase = (int)log.NextSegmentBase(0)!.Value;
        await cluster.StopAsync(1);
        var file = LogFiles.Path(log.Folder, 0, LogFiles.LogSuffix);
        var content = cluster.DiskOf(1).Content(file);
        RecordBatchHeader.SetLeaderEpoch(content.AsSpan((secondSegmentBase - 1) * BatchBytes), 1 << 16);
        cluster.DiskOf(1).Replace(file, content, sync: true);
        cluster.DiskOf(1).DeleteFile(Path.ChangeExtension(file, LogFiles.IndexSuffix));
        if (isReplayed)
        {
            ForgetCleanShutdown(cluster.DiskOf(1));
        }

        var node = cluster.StartNode(1);
        Assert.Equal(30, (await cluster.AppendAsync(Unreplicated, Batches.Plain(valueBytes: 300))).BaseOffset);
        Assert.Equal(
            (secondSegmentBase - 1L, (long)secondSegmentBase),
            node.Find(Unreplicated)!.Log.Repair.Damage.Select(range => (range.From, range.To)).Single());
        Assert.Equal(
            bytes[(secondSegmentBase * BatchBytes)..],
            TestCluster.ReadLogBytes(node.Find(Unreplicated)!, from: secondSegmentBase)[..^BatchBytes]);
    }

    [Fact]
    public async Task A_corrupt_epoch_checkpoint_loses_no_records_after_a_crash()
    {
        await using var cluster = Start(Scrubbing);
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Unreplicated);
        var folder = cluster.Nodes[1].Find(Unreplicated)!.Log.Folder;
        await cluster.StopAsync(1);
        cluster.DiskOf(1).DeleteFile(Path.Combine(TestNode.PathOf(1), LogDirectory.CleanShutdownFile));

        // Version 0, one entry: epoch 4 starts at offset 0. The real epoch is 0.
        cluster.DiskOf(1).Replace(Path.Combine(folder, LogFiles.LeaderEpochs), "0\n1\n4 0\n"u8, sync: true);
        var node = cluster.StartNode(1);
        await cluster.WhenAsync("the replica leads", () => node.Find(Unreplicated) is { Leadership.IsLeader: true });
        Assert.Equal(bytes, TestCluster.ReadLogBytes(node.Find(Unreplicated)!));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("Set", "Full")]
    public async Task A_replay_across_a_lost_commit_marker_does_not_abort_its_transaction(
        bool losesSnapshot, bool isSealed)
    {
        await using var cluster = Start(NoScrubbing);
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, transactional: true));
        await cluster.AppendAsync(Orders, Batches.Marker(7, 0, commit: true));
        await cluster.WaitUntilInSyncAsync(Orders);
        var log = cluster.Nodes[3].Find(Orders)!.Log;
        while (log.SegmentCount == 1)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: 300));
        }

        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 1, transactional: true));
        await cluster.AppendAsync(Orders, Batches.Marker(7, 0, commit: false));
        await cluster.WaitUntilInSyncAsync(Orders);
        while (isSealed && log.SegmentCount < 3)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: 300));
            await cluster.WaitUntilInSyncAsync(Orders);
        }

        var aborted = GetAbortedTransactions(cluster.Nodes[3].Find(Orders)!);
        var secondSegmentBase = log.NextSegmentBase(0)!.Value;
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        var disk = cluster.DiskOf(3);
        var file = LogFiles.Path(log.Folder, 0, LogFiles.LogSuffix);
        disk.Replace(
            file,
            disk.Content(file).AsSpan(0, Batches.Idempotent(7, 0, 0, transactional: true).Length + 5),
            sync: true);
        ForgetCleanShutdown(disk);
        if (losesSnapshot)
        {
            disk.DeleteFile(LogFiles.Path(log.Folder, secondSegmentBase, LogFiles.SnapshotSuffix));
        }

        var node = cluster.StartNode(3);
        await cluster.WhenAsync("the log is open", () => node.Find(Orders) is not null);
        if (losesSnapshot)
        {
            // Without the marker and the producer snapshot, the later segment's index cannot be rebuilt reliably.
            Assert.Null(node.Find(Orders)!.Log.Repair.BeginRestore(secondSegmentBase, copiesAll: false));
            Assert.Contains(secondSegmentBase, node.Find(Orders)!.Log.Repair.DamagedSegments);
        }
        else
        {
            Assert.Equal(aborted, node.Find(Orders)!.Log.AbortedTransactions(secondSegmentBase, long.MaxValue));
        }

        cluster.StartNode(1);
        cluster.StartNode(2);
        await cluster.WhenAsync("the log is repaired", () => !node.Find(Orders)!.Log.Repair.IsNeeded);
        Assert.Equal(aborted, GetAbortedTransactions(node.Find(Orders)!));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_transaction_marker_in_an_accepted_loss_is_rewritten(bool commits)
    {
        await using var cluster = Start(Scrubbing with { AcceptsLoss = new HashSet<TopicPartition> { Unreplicated } });
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        byte[][] batches =
        [
            Batches.Idempotent(8, 0, 0, transactional: true),
            Batches.Idempotent(7, 0, 0, transactional: true),
            Batches.Marker(7, 0, commits),
            Batches.Idempotent(7, 0, 1, transactional: true),
            Batches.Marker(7, 0, !commits),
            Batches.Marker(8, 0, commit: true),
        ];
        foreach (var batch in batches)
        {
            await cluster.AppendAsync(Unreplicated, batch);
        }

        var replica = cluster.Nodes[1].Find(Unreplicated)!;
        var aborted = GetAbortedTransactions(replica);
        await cluster.StopAsync(1);
        var position = batches[0].Length + batches[1].Length;
        cluster.DiskOf(1)
            .CorruptByte(LogFiles.Path(replica.Log.Folder, 0, LogFiles.LogSuffix), position + batches[2].Length - 2);

        var node = cluster.StartNode(1);
        await cluster.WhenAsync("the loss is reported", () => node.Host.Repairs.Damage.Any(damage => damage.IsLost));
        var written = TestCluster.ReadLogBytes(node.Find(Unreplicated)!)[position..];
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(written, out var header));
        Assert.True(EndTransactionMarker.TryRead(written.AsSpan(0, header.SizeInBytes), out var marker));
        Assert.Equal(
            (2L, 7L, commits ? ControlRecordType.Commit : ControlRecordType.Abort),
            (header.BaseOffset, header.ProducerId, marker.Type));
        Assert.Equal(aborted, GetAbortedTransactions(node.Find(Unreplicated)!));
    }

    [Fact]
    public async Task Committed_records_that_all_replicas_lose_in_a_power_cut_are_reported_and_keep_their_offsets()
    {
        await using var cluster = Start(NoScrubbing);
        await FillAsync(cluster, Orders);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        foreach (var id in TestCluster.Ids)
        {
            ForgetCleanShutdown(cluster.DiskOf(id));
            cluster.DiskOf(id).DeleteFile(GetLastSegmentPath(cluster, id, Orders));
            cluster.StartNode(id);
        }

        Assert.Equal(30, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        Assert.Contains(
            cluster.LeaderOf(Orders)!.Host.Repairs.Damage, damage => damage is { IsLost: true, Range.To: 30 });
    }

    /// <param name="victim">The broker whose log is damaged. Broker 3 is always the next leader.</param>
    [Theory]
    [InlineData(3, "crash")]
    [InlineData(3, "crash, empty segment")]
    [InlineData(3, "crash, no epochs")]
    [InlineData(3, "crash, no epochs, empty segment")]
    [InlineData(3, "no epochs")]
    [InlineData(2, "crash, no epochs")]
    [InlineData(2, "no epochs")]
    [Trait("Set", "Full")]
    public async Task A_corrupt_epoch_in_the_last_batch_loses_no_records(int victim, string circumstances)
    {
        await using var cluster = Start(Scrubbing);
        var bytes = await FillAsync(cluster, Orders);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        var disk = cluster.DiskOf(victim);
        var file = GetLastSegmentPath(cluster, victim, Orders);
        var folder = Path.GetDirectoryName(file)!;
        var content = disk.Content(file);
        if (circumstances.Contains("crash", StringComparison.Ordinal))
        {
            ForgetCleanShutdown(disk);
            content = content[..^BatchBytes];
        }

        RecordBatchHeader.SetLeaderEpoch(content.AsSpan(content.Length - BatchBytes), 1 << 16);
        disk.Replace(file, content, sync: true);
        if (circumstances.Contains("no epochs", StringComparison.Ordinal))
        {
            disk.DeleteFile(Path.Combine(folder, LogFiles.LeaderEpochs));
        }

        if (circumstances.Contains("empty segment", StringComparison.Ordinal))
        {
            disk.Replace(LogFiles.Path(folder, 29, LogFiles.LogSuffix), [], sync: true);
        }

        Array.ForEach(TestCluster.Ids, id => cluster.StartNode(id));
        Assert.Equal(30, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        await WaitForRepairAsync(cluster, Orders, () => cluster.Describe(Orders));
        Assert.All(
            cluster.Nodes.Values,
            node => Assert.Equal(bytes, TestCluster.ReadLogBytes(node.Find(Orders)!)[..bytes.Length]));
    }

    /// <param name="raised">The broker whose last batch has a raised epoch. Broker 3 leads next.</param>
    /// <param name="shortened">The brokers that have lost their last segment.</param>
    [Theory]
    [InlineData(2, new[] { 3 }, "")]
    [InlineData(2, new[] { 1, 3 }, "")]
    [InlineData(3, new[] { 1, 2 }, "")]
    [InlineData(3, new int[0], "leads alone")]
    [InlineData(3, new int[0], "follows damage")]
    [Trait("Set", "Full")]
    public async Task A_corrupt_epoch_on_one_replica_does_not_stop_the_leader_from_appending(
        int raised, int[] shortened, string circumstances)
    {
        await using var cluster = Start(Scrubbing);
        var bytes = await FillAsync(cluster, Orders);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        var file = GetLastSegmentPath(cluster, raised, Orders);
        var content = cluster.DiskOf(raised).Content(file);
        RecordBatchHeader.SetLeaderEpoch(content.AsSpan(content.Length - BatchBytes), 1 << 16);
        if (circumstances == "follows damage")
        {
            content[^(BatchBytes + 10)] ^= 1;
        }

        cluster.DiskOf(raised).Replace(file, content, sync: true);
        cluster.DiskOf(raised).DeleteFile(Path.Combine(Path.GetDirectoryName(file)!, LogFiles.LeaderEpochs));
        Array.ForEach(shortened, id => cluster.DiskOf(id).DeleteFile(file));
        if (circumstances == "leads alone")
        {
            var leader = cluster.StartNode(3);
            await cluster.WhenAsync("broker 3 leads", () => leader.Find(Orders) is { Leadership.IsLeader: true });
        }

        TestCluster.Ids.Except(cluster.Nodes.Keys).ToList().ForEach(id => cluster.StartNode(id));
        Assert.Equal(30, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        await WaitForRepairAsync(cluster, Orders, () => cluster.Describe(Orders));
        foreach (var read in cluster.Nodes.Values.Select(
            node => TestCluster.ReadLogBytes(node.Find(Orders)!)[..bytes.Length]))
        {
            RecordBatchHeader.SetLeaderEpoch(read.AsSpan(read.Length - BatchBytes), 0);
            Assert.Equal(bytes, read);
        }
    }

    [Fact]
    public async Task Accepting_a_loss_does_not_commit_an_open_transaction()
    {
        await using var cluster = Start(Scrubbing with { AcceptsLoss = new HashSet<TopicPartition> { Unreplicated } });
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var first = Batches.Idempotent(7, 0, 0, transactional: true);
        foreach (var batch in (byte[][])[first, Batches.Plain(valueBytes: 300), Batches.Plain(valueBytes: 300)])
        {
            await cluster.AppendAsync(Unreplicated, batch);
        }

        var folder = cluster.Nodes[1].Find(Unreplicated)!.Log.Folder;
        await cluster.StopAsync(1);
        cluster.DiskOf(1).CorruptByte(LogFiles.Path(folder, 0, LogFiles.LogSuffix), first.Length + 100);
        var node = cluster.StartNode(1);
        await cluster.WhenAsync("the loss is reported", () => node.Host.Repairs.Damage.Any(damage => damage.IsLost));
        Assert.Equal(first.Length + BatchBytes, TestCluster.ReadLogBytes(node.Find(Unreplicated)!).Length);
        Assert.Equal(0, node.Find(Unreplicated)!.Log.FirstUnstableOffset);
    }

    [Fact]
    public async Task With_durable_acks_recovery_saves_truncated_bytes_in_a_file()
    {
        await using var cluster = Start(NoScrubbing, settings: ("log.flush.interval.messages", "1"));
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Unreplicated);
        await cluster.StopAsync(1);
        var disk = cluster.DiskOf(1);
        var file = GetLastSegmentPath(cluster, 1, Unreplicated);
        disk.CorruptByte(file, disk.Content(file).Length - BatchBytes - 10);
        ForgetCleanShutdown(disk);
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks));
        var node = cluster.StartNode(1);
        await cluster.WhenAsync("the log is open", () => node.Find(Unreplicated) is not null);
        var savedFile = Assert.Single(
            disk.AllFiles, path => path.EndsWith(LogFiles.DamagedSuffix, StringComparison.Ordinal));
        Assert.Equal(bytes[^BatchBytes..], disk.Content(savedFile)[^BatchBytes..]);
    }

    /// <summary>Makes the next start behave as after a crash, with no records known to be flushed.</summary>
    private static void ForgetCleanShutdown(FaultyDisk disk)
    {
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), LogDirectory.CleanShutdownFile));
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.RecoveryPoints));
    }

    private static string GetLastSegmentPath(TestCluster cluster, int broker, TopicPartition partition) =>
        cluster.DiskOf(broker)
            .Files(Path.Combine(TestNode.PathOf(1), partition.ToString()))
            .Where(path => Path.GetExtension(path) == LogFiles.LogSuffix)
            .Order()
            .Last();
}
