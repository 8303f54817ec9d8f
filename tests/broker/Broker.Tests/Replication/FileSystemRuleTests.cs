using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Topics on the file systems of Linux, macOS and Windows.</summary>
public sealed class FileSystemRuleTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private static readonly string Data = TestNode.PathOf(1);

    /// <summary>Names that differ only in case, are reserved on Windows, or have the maximum length.</summary>
    private static readonly string[] Names =
        [
            "orders", "ORDERS", "Orders", "con", "nul.events", "NUL.events", "com1.x", "end.", "1", new('a', 249),
            new('A', 249),
        ];

    public static TheoryData<string> Systems() => [.. DiskRules.Systems];

    [Theory]
    [MemberData(nameof(Systems))]
    public async Task Topics_with_colliding_or_reserved_names_keep_their_records_across_deletions_and_a_crash(
        string system)
    {
        await using var cluster = StartCluster(system);
        var written = new Dictionary<TopicPartition, byte[]>();
        foreach (var name in Names)
        {
            var partition = new TopicPartition(name, 0);
            written[partition] = await CreateWithRecordsAsync(cluster, partition, records: written.Count + 1);
        }

        foreach (var name in (string[])["orders", "nul.events", new('A', 249)])
        {
            cluster.Controller.DeleteTopic(name);
            var partition = new TopicPartition(name, 0);
            written[partition] = await CreateWithRecordsAsync(cluster, partition, records: 20 + name.Length % 7);
        }

        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        var node = cluster.StartNode(1);
        await cluster.WhenAsync(
            "all replicas run", () => written.Keys.All(partition => node.Find(partition) is not null));
        Assert.All(written, topic => Assert.Equal(topic.Value, TestCluster.ReadLogBytes(node.Find(topic.Key)!)));
        var folders = cluster.DiskOf(1).Folders(Data).Select(Path.GetFileName).ToList();
        Assert.Equal(Names.Length, folders.Count);
        if (system == "linux")
        {
            Assert.All(Names, name => Assert.Contains($"{name}-0", folders));
        }
    }

    [Theory]
    [MemberData(nameof(Systems))]
    public async Task Topics_whose_names_differ_only_in_case_can_move_into_one_directory(string system)
    {
        await using var cluster = StartCluster(system, directories: 2);
        var node = cluster.Nodes[1];
        var target = TestNode.PathOf(2);
        foreach (var (index, name) in ((string[])["aux.x", "AUX.X", "Aux.x"]).Index())
        {
            var partition = new TopicPartition(name, 0);
            var bytes = await CreateWithRecordsAsync(cluster, partition, records: index + 1);
            Assert.Equal(ErrorCode.None, node.Host.MoveReplica(partition, target));
            await cluster.WhenAsync(
                "it has moved", () => Path.GetDirectoryName(node.Find(partition)!.Log.Folder) == target);
            Assert.Equal(bytes, TestCluster.ReadLogBytes(node.Find(partition)!));
        }
    }

    [Theory]
    [MemberData(nameof(Systems))]
    public async Task A_topic_is_deleted_and_created_again_during_a_fetch(string system)
    {
        await using var cluster = StartCluster(system);
        await CreateWithRecordsAsync(cluster, Orders, records: 3);
        using var slice = cluster.Nodes[1].Find(Orders)!.Log.Read(0, 3, 1000, atLeastOneBatch: false, out _);
        cluster.Controller.DeleteTopic(Orders.Topic);
        await CreateWithRecordsAsync(cluster, Orders, records: 1);
        Assert.Single(cluster.DiskOf(1).Folders(Data));
    }

    [Fact]
    public async Task A_program_that_holds_files_open_only_delays_checkpoints_and_deletions()
    {
        await using var cluster = StartCluster("windows");
        var node = cluster.Nodes[1];
        var disk = cluster.DiskOf(1);
        await CreateWithRecordsAsync(cluster, Orders, records: 3);
        await node.Host.Logs.WriteCheckpointsAsync();
        using (disk.Open(Path.Combine(Data, OffsetCheckpoint.LogStartOffsets), FileOpenMode.Read))
        using (disk.Open(Path.Combine(Data, "orders-0", LogFiles.Metadata), FileOpenMode.Read))
        {
            await node.Host.Logs.WriteCheckpointsAsync();
            cluster.Controller.DeleteTopic(Orders.Topic);
            await cluster.WhenAsync(
                "the deletion is postponed", () => node.Host.LogDirectories.All[0].HasPostponedRemovals);
            cluster.Controller.CreateTopic(Orders.Topic, 1, [1]);
        }

        Assert.Equal(0, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        await Wait.UntilAsync(() => disk.Folders(Data).Count == 1);
        Assert.Empty(node.Host.LogDirectories.Failures);
    }

    [Fact]
    public async Task A_new_log_does_not_adopt_the_folder_of_another_topic()
    {
        await using var cluster = StartCluster("linux");
        var disk = cluster.DiskOf(1);
        var folder = Path.Combine(Data, "orders-0");
        disk.CreateFolder(folder);
        disk.SetContent(LogFiles.Path(folder, 0, LogFiles.LogSuffix), Batches.Plain(5));
        PartitionMetadata.Write(disk, folder, Guid.NewGuid());
        await CreateWithRecordsAsync(cluster, Orders, records: 1);
        Assert.Single(disk.Folders(Data), path => path.EndsWith(LogFiles.StrayFolderSuffix, StringComparison.Ordinal));
    }

    private static TestCluster StartCluster(string system, int directories = 1)
    {
        var cluster = new TestCluster(settings: ("min.insync.replicas", "1")) { Directories = directories };
        cluster.StartNodesOn(DiskRules.Of(system));
        return cluster;
    }

    /// <returns>The bytes of the new log, which must have begun empty.</returns>
    private static async Task<byte[]> CreateWithRecordsAsync(TestCluster cluster, TopicPartition partition, int records)
    {
        cluster.Controller.CreateTopic(partition.Topic, 1, [1]);
        Assert.Equal(0, (await cluster.AppendAsync(partition, Batches.Plain(records))).BaseOffset);
        return TestCluster.ReadLogBytes(cluster.Nodes[1].Find(partition)!);
    }
}
