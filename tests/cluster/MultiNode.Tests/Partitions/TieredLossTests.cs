using System.Net;
using Milena.Client;
using Milena.Commands;
using Milena.Host.Recovery;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>A partition whose only disk has lost records keeps those that are in tiered storage.</summary>
[Trait("Set", "Full")]
public sealed class TieredLossTests : IAsyncLifetime
{
    private const string Topic = "orders";
    private const string LogFolder = "orders-0";
    private const string LocalRetention = "local.retention.ms";
    private const int EarlyEnd = 2;
    private const int StoreEnd = 4;
    private const int LatestEnd = 6;

    private static readonly TopicPartition Partition = new(Topic, 0);

    private static readonly string[] AcceptLoss = ["--set", $"milena.repair.accept-loss={LogFolder}"];

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("milena-tiered-loss-");
    private readonly InProcessCluster _cluster = new(1);

    /// <summary>A moment in the node's history, at which its stopped disk was copied.</summary>
    public enum Copy
    {
        /// <summary>The files are gone.</summary>
        None = 0,

        /// <summary>The first records are on the disk, and the store is empty.</summary>
        Early = EarlyEnd,

        /// <summary>All records so far are in the store, and none is on the disk.</summary>
        Tiered = StoreEnd,

        /// <summary>Further records are only on the disk.</summary>
        Latest = LatestEnd,
    }

    private string Store => Path.Combine(_root.FullName, "store");

    private string UnmountedStore => Path.Combine(_root.FullName, "unmounted");

    private string Data => _cluster.FolderOf(1);

    private WireLog Wire => new(_cluster.BootstrapServers, Topic);

    private Log LocalLog => _cluster[1].Replicas.Logs.All.Single(log => log.TopicPartition == Partition);

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(Store);
        await StartNodeAsync();
        await using (var client = _cluster[1].CreateClient())
        {
            await client.Admin.CreateTopicAsync(
                Topic, configs: new Dictionary<string, string> { ["remote.storage.enable"] = "true" });
        }

        await AppendUpToAsync(EarlyEnd);
        await StopAndCopyDiskAsync(Copy.Early);
        await StartNodeAsync();
        await AppendUpToAsync(StoreEnd);
        await MoveAllRecordsToStoreAsync();
        await StopAndCopyDiskAsync(Copy.Tiered);
        await StartNodeAsync();
        await AppendUpToAsync(LatestEnd);
        await StopAndCopyDiskAsync(Copy.Latest);
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _root.Delete(recursive: true);
    }

    [Theory]
    [InlineData(Copy.None, Copy.None)]
    [InlineData(Copy.None, Copy.Early)]
    [InlineData(Copy.None, Copy.Latest)]
    [InlineData(Copy.Early, Copy.Early)]
    [InlineData(Copy.Early, Copy.Latest)]
    [InlineData(Copy.Tiered, Copy.Latest)]
    public async Task Tiered_records_outlive_the_loss_of_a_log_and_no_known_offset_is_reused(Copy log, Copy checkpoints)
    {
        ReplaceFiles(log, checkpoints);

        await StartNodeAsync();

        await AssertLogContinuesAtAsync(Math.Max(StoreEnd, (int)checkpoints));
    }

    [Fact]
    public async Task A_node_from_an_old_copy_of_its_whole_disk_continues_after_the_store()
    {
        ReplaceDisk(Copy.Early);

        await StartNodeAsync();

        await AssertLogContinuesAtAsync(StoreEnd);
    }

    [Fact]
    public async Task A_node_from_an_old_copy_can_delete_records_that_a_later_epoch_has_tiered()
    {
        // Each start raises the leader epoch.
        await StartNodeAsync();
        await _cluster.StopAsync(1);
        await StartNodeAsync();
        await MoveAllRecordsToStoreAsync();
        await _cluster.StopAsync(1);
        ReplaceDisk(Copy.Early);
        await StartNodeAsync();
        Assert.Equal(LatestEnd, Wire.Append(Batches.Plain()));
        await Wait.UntilAsync(() => _cluster[1].Replicas.Find(Partition)!.Tier is not null);

        await using var client = _cluster[1].CreateClient();
        await client.Admin.DeleteRecordsAsync(Partition, before: 5);

        Assert.Equal([5, LatestEnd], await ReadOffsetsUpToAsync(LatestEnd));
    }

    [Fact]
    public async Task A_new_cluster_adopts_the_topic_and_continues_after_the_store()
    {
        await StartNodeAsync();
        await Wait.UntilAsync(() => Directory.GetFiles(Store, "topic.json", SearchOption.AllDirectories).Length == 1);
        await _cluster.StopAsync(1);
        Directory.Delete(Data, recursive: true);
        await StartNodeAsync();
        await _cluster.StopAsync(1);
        using var output = new StringWriter();
        string[] arguments =
        [
            "--data", Data,
            "--cluster-listen", $"127.0.0.1:{_cluster.ClusterPortOf(1)}",
            "--set", "remote.log.storage.system.enable=true",
            "--set", $"milena.tier.url={new Uri(Store).AbsoluteUri}",
            "--adopt-tiered",
            "--yes",
        ];

        Assert.Equal(0, await new RecoverCommand([]).RunAsync(arguments, new Terminal(output, output)));

        Assert.Contains("The tiered topic orders is adopted.", output.ToString());
        await StartNodeAsync();
        await AssertLogContinuesAtAsync(StoreEnd);
    }

    [Fact]
    public async Task A_deletion_that_the_store_cannot_take_removes_no_record()
    {
        await StartNodeAsync();
        await Wait.UntilAsync(() => _cluster[1].Replicas.Find(Partition)?.Tier is not null);
        var request = new DeleteRecordsRequest
        {
            Topics = [new() { Name = Topic, Partitions = [new() { Offset = StoreEnd + 1 }] }],
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
        };
        Directory.Move(Store, UnmountedStore);

        var response = _cluster.Ask<DeleteRecordsResponse>(1, ApiKey.DeleteRecords, 2, request);

        Assert.Equal(ErrorCode.KafkaStorageError, response.Topics[0].Partitions[0].ErrorCode);
        await _cluster.StopAsync(1);
        Directory.Move(UnmountedStore, Store);
        await StartNodeAsync();
        Assert.Equal([0, 1, 2, 3, 4, 5], await ReadOffsetsUpToAsync(LatestEnd - 1));
    }

    [Fact]
    public async Task A_deleted_topic_leaves_the_store_although_no_node_has_noted_the_deletion()
    {
        await StartNodeAsync();
        Directory.Move(Store, UnmountedStore);
        await using (var client = _cluster[1].CreateClient())
        {
            await client.Admin.DeleteTopicAsync(Topic);
        }

        await _cluster.StopAsync(1);
        File.Delete(Path.Combine(Data, "tier.deletions"));
        Directory.Move(UnmountedStore, Store);

        await StartNodeAsync();

        var tiers = _cluster[1].Replicas.Tiers!;
        await Wait.UntilAsync(() => tiers.PendingDeletions.Count == 0);
        Assert.Empty(Directory.GetFileSystemEntries(Store));
    }

    [Fact]
    public async Task An_old_copy_takes_no_records_while_the_store_fails_and_then_continues_after_it()
    {
        ReplaceDisk(Copy.Early);
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync();
        await Wait.UntilAsync(() => _cluster[1].Replicas.Tiers!.IsUnreachable);

        Directory.Move(UnmountedStore, Store);

        await AssertLogContinuesAtAsync(StoreEnd);
    }

    [Fact]
    public async Task Records_that_an_old_copy_takes_while_the_store_fails_raise_an_alert_and_stay_on_the_disk()
    {
        ReplaceDisk(Copy.Early);
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync(AcceptLoss);
        var batch = Batches.Plain(valueBytes: 77);
        Assert.Equal(EarlyEnd, Wire.Append(batch));

        await _cluster.StopAsync(1);
        Directory.Move(UnmountedStore, Store);
        await StartNodeAsync();

        await WhenLossIsReportedAsync("stops copying");
        Assert.Equal(RecordBatchHeader.ComputeCrc(batch), RecordBatchHeader.ComputeCrc(Wire.Read(EarlyEnd).Single()));

        // The manual's remedy.
        await _cluster.StopAsync(1);
        Directory.Delete(Path.Combine(Data, LogFolder), recursive: true);
        await StartNodeAsync();
        await AssertLogContinuesAtAsync(StoreEnd);
    }

    [Fact]
    public async Task An_old_log_under_current_metadata_raises_an_alert_when_the_store_returns()
    {
        ReplaceFiles(Copy.Early, Copy.Early);
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync(AcceptLoss);
        Assert.Equal(EarlyEnd, Wire.Append(Batches.Plain()));
        await _cluster.StopAsync(1);

        Directory.Move(UnmountedStore, Store);
        await StartNodeAsync();

        await WhenLossIsReportedAsync("stops copying");
        Assert.InRange(Assert.Single(_cluster[1].Replicas.Repairs.Damage).Range.From, 0, EarlyEnd);
    }

    [Fact]
    public async Task A_conflict_outlives_restarts_until_the_operator_accepts_the_loss_of_the_tiered_records()
    {
        await ReuseTieredOffsetsWhileStoreFailsAsync();
        await StartNodeAsync();
        await WhenLossIsReportedAsync("stops copying");
        await _cluster.StopAsync(1);
        await StartNodeAsync();
        await WhenLossIsReportedAsync("stops copying");
        await _cluster.StopAsync(1);

        await StartNodeAsync(AcceptLoss);
        await WhenLossIsRecordedAsync("replaces them");
        await MoveAllRecordsToStoreAsync();
        await _cluster.StopAsync(1);
        await StartNodeAsync();

        Assert.Equal([0, 1, 2, 3, 4, 5], await ReadOffsetsUpToAsync(LatestEnd - 1));
        Assert.Empty(_cluster[1].Replicas.Repairs.Damage);
        Assert.Contains(Losses, loss => loss.Reason.Contains("replaces them", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_leader_that_knows_nothing_of_the_reused_offsets_keeps_the_tiered_records()
    {
        await ReuseTieredOffsetsWhileStoreFailsAsync();
        // A follower has the same log without this file.
        File.Delete(Path.Combine(Data, LogFolder, LogFiles.UncheckedEnd));
        await StartNodeAsync();
        await WhenLossIsReportedAsync("stops copying");

        await _cluster.StopAsync(1);
        Directory.Delete(Path.Combine(Data, LogFolder), recursive: true);
        await StartNodeAsync();

        await AssertLogContinuesAtAsync(LatestEnd);
    }

    [Fact]
    public async Task A_damaged_last_object_does_not_hide_the_reused_offsets()
    {
        await ReuseTieredOffsetsWhileStoreFailsAsync();
        File.Delete(Path.Combine(Data, LogFolder, LogFiles.UncheckedEnd));
        var lastObject = Directory.GetFiles(Store, "*.log", SearchOption.AllDirectories).Max()!;
        File.WriteAllBytes(lastObject, new byte[new FileInfo(lastObject).Length]);

        await StartNodeAsync();

        await WhenLossIsReportedAsync("stops copying");
        Assert.InRange(Assert.Single(_cluster[1].Replicas.Repairs.Damage).Range.From, 0, EarlyEnd);
    }

    [Fact]
    public async Task An_old_copy_continues_after_the_tiered_records_that_a_declined_failback_has_not_saved()
    {
        await StartNodeAsync();
        await AppendUpToAsync(LatestEnd + 1);
        await OrderTruncationAsync(EarlyEnd, savedEnd: LatestEnd);
        await MoveAllRecordsToStoreAsync();
        await _cluster.StopAsync(1);
        ReplaceFiles(Copy.Early, Copy.Early);

        await StartNodeAsync();

        Assert.Equal(LatestEnd + 1, Wire.Append(Batches.Plain()));
        Assert.Equal([0, 1, 2, 3, 4, 5, 6, 7], await ReadOffsetsUpToAsync(LatestEnd + 1));
    }

    [Fact]
    public async Task A_topic_that_allows_unclean_elections_replaces_the_tiered_records_with_an_alert()
    {
        string[] unclean = ["--set", "unclean.leader.election.enable=true"];
        await ReuseTieredOffsetsWhileStoreFailsAsync(unclean);

        await StartNodeAsync(unclean);

        await WhenLossIsRecordedAsync("replaces them");
        await MoveAllRecordsToStoreAsync();
    }

    [Fact]
    public async Task A_missing_object_that_cuts_off_older_ones_raises_an_alert()
    {
        await StartNodeAsync();
        await MoveAllRecordsToStoreAsync();
        await _cluster.StopAsync(1);
        Array.ForEach(Directory.GetFiles(Store, $"{StoreEnd:D20}_*", SearchOption.AllDirectories), File.Delete);

        await StartNodeAsync();

        await WhenLossIsReportedAsync("has no object");
        var range = Assert.Single(_cluster[1].Replicas.Repairs.Damage).Range;
        Assert.Equal((StoreEnd, LatestEnd), (range.From, range.To));
    }

    [Fact]
    public async Task A_log_that_has_lost_its_end_waits_for_a_failed_store_also_across_a_restart()
    {
        ReplaceFiles(Copy.None, Copy.Early);
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync();
        await Wait.UntilAsync(() => _cluster[1].Replicas.Tiers!.IsUnreachable);
        await _cluster.StopAsync(1);
        await StartNodeAsync();
        await Wait.UntilAsync(() => _cluster[1].Replicas.Tiers!.IsUnreachable);

        Directory.Move(UnmountedStore, Store);

        await AssertLogContinuesAtAsync(StoreEnd);
    }

    [Fact]
    public async Task A_new_log_waits_for_a_failed_store_and_then_continues_without_a_conflict()
    {
        ReplaceFiles(Copy.None, Copy.None);
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync();
        await Wait.UntilAsync(() => _cluster[1].Replicas.Tiers!.IsUnreachable);

        Directory.Move(UnmountedStore, Store);

        await AssertLogContinuesAtAsync(StoreEnd);
    }

    [Fact]
    public async Task A_log_whose_loss_is_accepted_leads_after_a_crash_although_the_store_fails()
    {
        _cluster.ForgetCleanStop(1);
        Directory.Move(Store, UnmountedStore);

        await StartNodeAsync(AcceptLoss);

        Assert.Equal(LatestEnd, Wire.Append(Batches.Plain()));
        Assert.NotNull(LocalLog.UncheckedEnd);
        Directory.Move(UnmountedStore, Store);
        await MoveAllRecordsToStoreAsync();
        Assert.Null(LocalLog.UncheckedEnd);
        Assert.Empty(_cluster[1].Replicas.Repairs.Damage);
        Assert.Empty(Losses);
    }

    [Fact]
    public async Task The_loss_of_a_segment_that_was_not_copied_yet_does_not_cut_off_the_tiered_records()
    {
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync(AcceptLoss);
        await SetLocalRetentionAsync(ConfigChange.Set(LocalRetention, "1"));
        await Wait.UntilAsync(() => LocalLog.NextSegmentBase(StoreEnd) is not null);
        await SetLocalRetentionAsync(ConfigChange.Reset(LocalRetention));
        await _cluster.StopAsync(1);
        File.Delete(Path.Combine(Data, LogFolder, $"{StoreEnd:D20}.log"));
        Directory.Move(UnmountedStore, Store);

        await StartNodeAsync("--set", $"milena.repair.accept-loss={LogFolder}:{StoreEnd}-{LatestEnd - 1}");
        await Wait.UntilAsync(() => Losses.Any());

        await AssertLogContinuesAtAsync(LatestEnd);
    }

    /// <summary>Leaves the node stopped, with a log that has passed the store's end, and the store working.</summary>
    private async Task ReuseTieredOffsetsWhileStoreFailsAsync(params string[] settings)
    {
        ReplaceFiles(Copy.Early, Copy.Early);
        Directory.Move(Store, UnmountedStore);
        await StartNodeAsync(settings is [] ? AcceptLoss : settings);
        Assert.Equal(EarlyEnd, Wire.Append(Batches.Plain(records: LatestEnd - EarlyEnd)));
        await _cluster.StopAsync(1);
        Directory.Move(UnmountedStore, Store);
    }

    /// <summary>Orders what a failback would, and waits for the epoch in which the leader decides.</summary>
    private async Task OrderTruncationAsync(long offset, long savedEnd)
    {
        var replica = _cluster[1].Replicas.Find(Partition)!;
        var epoch = replica.Leadership.Epoch;
        var order = new AlterMirrorRequest.NamedValue { Name = "0", Value = $"{epoch},{offset},{savedEnd}" };
        var request = new AlterMirrorRequest
        {
            Action = (sbyte)MirrorAction.Truncate,
            Mirror = "standby",
            Topics = [new() { Name = Topic, TopicId = replica.Id.TopicId, Values = [order] }],
        };
        var address = IPEndPoint.Parse(_cluster.BootstrapServers);
        using var client = new WireClient($"{address.Address}", address.Port);
        var response = Assert.IsType<AlterMirrorResponse>(client.Ask(ApiKey.AlterMirror, 0, request));
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        await Wait.UntilAsync(() => replica.Leadership is { IsLeader: true } leadership && leadership.Epoch > epoch);
    }

    /// <summary>The next record gets this offset, and all stay readable when it has moved to the store too.</summary>
    private async Task AssertLogContinuesAtAsync(long offset)
    {
        Assert.Equal(offset, Wire.Append(Batches.Plain()));
        await Wait.UntilAsync(() => Losses.Any(loss => loss.FirstOffset == StoreEnd));
        long[] expected = [0, 1, 2, 3, offset];
        Assert.Equal(expected, await ReadOffsetsUpToAsync(offset));

        await MoveAllRecordsToStoreAsync();
        await _cluster.StopAsync(1);
        await StartNodeAsync();
        Assert.Equal(expected, await ReadOffsetsUpToAsync(offset));
    }

    private IEnumerable<Protocol.LossRecord> Losses => _cluster[1].Metadata.Current.ListLosses();

    private Task WhenLossIsRecordedAsync(string reason) =>
        Wait.UntilAsync(() => Losses.Any(loss => loss.Reason.Contains(reason, StringComparison.Ordinal)));

    private Task WhenLossIsReportedAsync(string reason) => Wait.UntilAsync(
        () => _cluster[1].Replicas.Repairs.Damage.Any(
            damage => damage.Range.Reason.Contains(reason, StringComparison.Ordinal)));

    private async Task<List<long>> ReadOffsetsUpToAsync(long last)
    {
        await using var client = _cluster[1].CreateClient();
        var offsets = new List<long>();
        await foreach (var record in client.ConsumeAsync<byte[], byte[]>(
            Topic, group: $"reader-{Guid.NewGuid():N}", cancellation: Wait.Token()))
        {
            offsets.Add(record.Offset);
            if (record.Offset >= last)
            {
                break;
            }
        }

        return offsets;
    }

    private Task StartNodeAsync(params string[] more)
    {
        string[] settings =
        [
            "--set", "remote.log.storage.system.enable=true",
            "--set", $"milena.tier.url={new Uri(Store).AbsoluteUri}",
            "--set", "remote.log.manager.task.interval.ms=50",
            "--set", "log.retention.check.interval.ms=50",
            "--set", "log.retention.ms=-1",
            "--set", "log.segment.delete.delay.ms=0",
            "--set", "milena.disk.reserve.bytes=0",
            "--set", "group.initial.rebalance.delay.ms=0",
            "--set", "offsets.topic.num.partitions=1",
            .. more,
        ];
        return _cluster.StartAsync(1, join: "", more: settings);
    }

    private async Task AppendUpToAsync(int endOffset)
    {
        await using var client = _cluster[1].CreateClient();
        RecordPosition position;
        do
        {
            position = await client.SendAsync(Topic, "key", "value");
        }
        while (position.Offset + 1 < endOffset);
    }

    private async Task MoveAllRecordsToStoreAsync()
    {
        await SetLocalRetentionAsync(ConfigChange.Set(LocalRetention, "1"));
        await Wait.UntilAsync(() => LocalLog.LogStartOffset == LocalLog.LogEndOffset);
        await SetLocalRetentionAsync(ConfigChange.Reset(LocalRetention));
    }

    private async Task SetLocalRetentionAsync(ConfigChange change)
    {
        await using var client = _cluster[1].CreateClient();
        await client.Admin.AlterConfigsAsync(ConfigResource.Topic(Topic), [change]);
    }

    private async Task StopAndCopyDiskAsync(Copy copy)
    {
        await _cluster.StopAsync(1);
        CopyFolder(Data, PathOf(copy));
    }

    private void ReplaceDisk(Copy copy)
    {
        Directory.Delete(Data, recursive: true);
        CopyFolder(PathOf(copy), Data);
    }

    /// <summary>Leaves the disk as a crash with these files would.</summary>
    private void ReplaceFiles(Copy log, Copy checkpoints)
    {
        _cluster.ForgetCleanStop(1);
        Directory.Delete(Path.Combine(Data, LogFolder), recursive: true);
        if (log != Copy.None)
        {
            CopyFolder(Path.Combine(PathOf(log), LogFolder), Path.Combine(Data, LogFolder));
        }

        foreach (var file in Directory.GetFiles(Data, "*-checkpoint"))
        {
            File.Delete(file);
            if (checkpoints != Copy.None)
            {
                File.Copy(Path.Combine(PathOf(checkpoints), Path.GetFileName(file)), file);
            }
        }
    }

    private string PathOf(Copy copy) => Path.Combine(_root.FullName, copy.ToString());

    private static void CopyFolder(string source, string target)
    {
        foreach (var file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            var path = Path.Combine(target, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.Copy(file, path);
        }
    }
}
