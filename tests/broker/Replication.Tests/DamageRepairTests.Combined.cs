using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Replication.Tests;

/// <content>Damage that takes a log's witnesses too, or follows a crash.</content>
public sealed partial class DamageRepairTests
{
    [Fact]
    public async Task A_first_segment_that_is_lost_with_the_list_of_epochs_is_copied_again()
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        var folder = cluster.Nodes[3].Find(Orders)!.Log.Folder;
        await cluster.StopAsync(3);
        cluster.DiskOf(3).DeleteFile(LogFiles.Path(folder, 0, LogFiles.LogSuffix));
        cluster.DiskOf(3).DeleteFile(Path.Combine(folder, LogFiles.LeaderEpochs));
        cluster.StartNode(3);
        Assert.Equal(bytes, await ConsumeAsync(cluster, Orders, preferred: 3, endOffset: 30, aborted: [], () => cluster.Describe(Orders)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_last_replica_that_lost_committed_records_in_a_crash_waits_for_the_others(bool losesFolder)
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        var folder = cluster.Nodes[3].Find(Orders)!.Log.Folder;
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        var disk = cluster.DiskOf(3);
        // What a crash leaves: committed records, of which none is known to be flushed.
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), LogDirectory.CleanShutdownFile));
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.RecoveryPoints));
        disk.DeleteFile(FilesOf(cluster, 3).Last(path => path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal)));
        if (losesFolder)
        {
            disk.DeleteFolder(folder);
        }

        var last = cluster.StartNode(3);
        await TestCluster.UntilAsync("broker 3 reports its loss", () => last.Host.Repairs.Damage.Any(damage => damage.Range.To == 30));
        cluster.StartNode(1);
        cluster.StartNode(2);
        await cluster.SyncedAsync(Orders);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(bytes, TestCluster.Bytes(node.Find(Orders)!)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_raised_epoch_at_a_segments_end_costs_only_its_batch(bool isReplayed)
    {
        await using var cluster = Start(Scrubbing);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Single);
        var log = cluster.Nodes[1].Find(Single)!.Log;
        var next = (int)log.NextSegmentBase(0)!.Value;
        await cluster.StopAsync(1);
        var file = LogFiles.Path(log.Folder, 0, LogFiles.LogSuffix);
        var content = cluster.DiskOf(1).Content(file);
        RecordBatchHeader.SetLeaderEpoch(content.AsSpan((next - 1) * BatchBytes), 1 << 16);
        cluster.DiskOf(1).Replace(file, content, sync: true);
        cluster.DiskOf(1).DeleteFile(Path.ChangeExtension(file, LogFiles.IndexSuffix));
        if (isReplayed)
        {
            cluster.DiskOf(1).DeleteFile(Path.Combine(TestNode.PathOf(1), LogDirectory.CleanShutdownFile));
            cluster.DiskOf(1).DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.RecoveryPoints));
        }

        var node = cluster.StartNode(1);
        Assert.Equal(30, (await cluster.AppendAsync(Single, Batches.Plain(valueBytes: 300))).BaseOffset);
        Assert.Equal((next - 1L, (long)next), node.Find(Single)!.Log.Damage.Select(range => (range.From, range.To)).Single());
        Assert.Equal(bytes[(next * BatchBytes)..], TestCluster.Bytes(node.Find(Single)!, from: next)[..^BatchBytes]);
    }

    [Fact]
    public async Task A_raised_epoch_in_the_list_costs_no_record_after_a_crash()
    {
        await using var cluster = Start(Scrubbing);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Single);
        var folder = cluster.Nodes[1].Find(Single)!.Log.Folder;
        await cluster.StopAsync(1);
        cluster.DiskOf(1).DeleteFile(Path.Combine(TestNode.PathOf(1), LogDirectory.CleanShutdownFile));
        cluster.DiskOf(1).Replace(Path.Combine(folder, LogFiles.LeaderEpochs), "0\n1\n4 0\n"u8, sync: true);
        var node = cluster.StartNode(1);
        await TestCluster.UntilAsync("the replica leads", () => node.Find(Single) is { Leadership.IsLeader: true });
        Assert.Equal(bytes, TestCluster.Bytes(node.Find(Single)!));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replay_across_a_lost_commit_marker_does_not_abort_its_transaction(bool losesSnapshot)
    {
        await using var cluster = Start(NoScrubbing);
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, transactional: true));
        await cluster.AppendAsync(Orders, Batches.Marker(7, 0, commit: true));
        await cluster.SyncedAsync(Orders);
        var log = cluster.Nodes[3].Find(Orders)!.Log;
        while (log.SegmentCount == 1)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: 300));
        }

        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 1, transactional: true));
        await cluster.AppendAsync(Orders, Batches.Marker(7, 0, commit: false));
        await cluster.SyncedAsync(Orders);
        var (aborted, next) = (AbortedOf(cluster.Nodes[3].Find(Orders)!), log.NextSegmentBase(0)!.Value);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        var disk = cluster.DiskOf(3);
        var file = LogFiles.Path(log.Folder, 0, LogFiles.LogSuffix);
        disk.Replace(file, disk.Content(file).AsSpan(0, Batches.Idempotent(7, 0, 0, transactional: true).Length + 5), sync: true);
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), LogDirectory.CleanShutdownFile));
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.RecoveryPoints));
        if (losesSnapshot)
        {
            disk.DeleteFile(LogFiles.Path(log.Folder, next, LogFiles.SnapshotSuffix));
        }

        var node = cluster.StartNode(3);
        await TestCluster.UntilAsync("the log is open", () => node.Find(Orders) is not null);
        if (losesSnapshot)
        {
            Assert.True(node.Find(Orders)!.Log.NeedsRepair);
        }
        else
        {
            Assert.Equal(aborted, node.Find(Orders)!.Log.AbortedTransactions(next, long.MaxValue));
        }

        cluster.StartNode(1);
        cluster.StartNode(2);
        await TestCluster.UntilAsync("the log is repaired", () => !node.Find(Orders)!.Log.NeedsRepair);
        Assert.Equal(aborted, AbortedOf(node.Find(Orders)!));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_marker_that_is_given_up_is_written_again(bool commits)
    {
        await using var cluster = Start(Scrubbing with { AcceptsLoss = new HashSet<TopicPartition> { Single } });
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        byte[][] batches =
        [
            Batches.Idempotent(8, 0, 0, transactional: true), Batches.Idempotent(7, 0, 0, transactional: true), Batches.Marker(7, 0, commits),
            Batches.Idempotent(7, 0, 1, transactional: true), Batches.Marker(7, 0, !commits), Batches.Marker(8, 0, commit: true),
        ];
        foreach (var batch in batches)
        {
            await cluster.AppendAsync(Single, batch);
        }

        var replica = cluster.Nodes[1].Find(Single)!;
        var aborted = AbortedOf(replica);
        await cluster.StopAsync(1);
        var position = batches[0].Length + batches[1].Length;
        cluster.DiskOf(1).CorruptByte(LogFiles.Path(replica.Log.Folder, 0, LogFiles.LogSuffix), position + batches[2].Length - 2);

        var node = cluster.StartNode(1);
        await TestCluster.UntilAsync("the loss is reported", () => node.Host.Repairs.Damage.Any(damage => damage.IsLost));
        var written = TestCluster.Bytes(node.Find(Single)!)[position..];
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(written, out var header));
        Assert.True(EndTransactionMarker.TryRead(written.AsSpan(0, header.SizeInBytes), out var marker));
        Assert.Equal((2L, 7L, commits ? ControlRecordType.Commit : ControlRecordType.Abort), (header.BaseOffset, header.ProducerId, marker.Type));
        Assert.Equal(aborted, AbortedOf(node.Find(Single)!));
    }
}
