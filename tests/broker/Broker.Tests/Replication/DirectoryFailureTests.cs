using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Brokers of two log directories, one of which fails.</summary>
public sealed class DirectoryFailureTests
{
    private const int Partitions = 6;

    private static readonly IReadOnlyList<TopicPartition> AllPartitions =
    [
        .. Enumerable.Range(0, Partitions).Select(index => new TopicPartition(TestCluster.Topic, index))
    ];

    [Fact]
    public async Task Brokers_report_the_directory_of_each_replica_to_the_controller()
    {
        await using var cluster = TestCluster.Start(Partitions, directories: 2);
        await WaitForDirectoryAssignmentsAsync(cluster);
        Assert.All(
            TestCluster.Ids,
            id => Assert.Equal(
                2,
                AllPartitions.Select(partition => cluster.Controller.Find(partition).DirectoryOf(id))
                    .Distinct()
                    .Count()));
        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        cluster.StartNode(1);
        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
        await WaitForDirectoryAssignmentsAsync(cluster);
    }

    [Fact]
    public async Task A_directory_failure_moves_leadership_only_for_the_partitions_in_that_directory()
    {
        await using var cluster = TestCluster.Start(Partitions, directories: 2);
        await WaitForDirectoryAssignmentsAsync(cluster);
        foreach (var partition in AllPartitions)
        {
            await cluster.AppendAsync(partition, Batches.Plain());
        }

        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
        var failing = cluster.Nodes[1].Find(AllPartitions[0])!.Log.Folder;
        cluster.DiskOf(1).FailIn(Path.GetDirectoryName(failing)!);
        var unaffected = AllPartitions.Where(
            partition =>
                Path.GetDirectoryName(cluster.Nodes[1].Find(partition)!.Log.Folder) != Path.GetDirectoryName(failing))
            .ToList();
        Assert.NotEmpty(unaffected);
        foreach (var partition in AllPartitions)
        {
            Assert.Equal(1, (await cluster.AppendAsync(partition, Batches.Plain())).BaseOffset);
        }

        // Followers notice the failure when they write. Idle replicas go offline together with their directory.
        await cluster.WhenAsync(
            "the other replicas are in sync without broker 1",
            () => AllPartitions.Except(unaffected).All(partition => cluster.Controller.Find(partition).Isr is [2, 3]));
        await cluster.WhenAsync(
            "broker 1 serves none of them",
            () => AllPartitions.Except(unaffected)
                .All(partition => cluster.Nodes[1].Find(partition)!.CheckLeader(-1) == ErrorCode.KafkaStorageError));
        Assert.All(unaffected, partition => Assert.Contains(1, cluster.Controller.Find(partition).Isr));
    }

    /// <summary>All replicas of a broker record their leader epochs in one journal.</summary>
    [Fact]
    public async Task Replicas_that_fail_to_record_their_epochs_do_not_block_other_replicas()
    {
        const int partitions = 30;
        await using var cluster = TestCluster.Start(partitions);
        var all = Enumerable.Range(0, partitions)
            .Select(index => new TopicPartition(TestCluster.Topic, index))
            .ToList();
        await Task.WhenAll(all.Select(cluster.WaitUntilInSyncAsync));
        var node = cluster.Nodes[1];
        var healthy = all[^1];
        var healthyFolder = node.Find(healthy)!.Log.Folder;
        // Running out of descriptors fails the operation but keeps the directory online, so every replica hits the
        // error separately.
        cluster.DiskOf(1).Fault = (_, path) =>
        {
            if (path.Contains(LogFiles.LeaderEpochs, StringComparison.Ordinal)
                && Path.GetDirectoryName(path) != healthyFolder)
            {
                throw new LogIOException("Too many open files.", new IOException());
            }
        };
        var failing = all[..^1].ConvertAll(partition => node.Find(partition)!);
        all[..^1].ForEach(partition => cluster.Controller.Elect(partition, 1));
        await cluster.WhenAsync("they have given up",
            () => failing.TrueForAll(failed => failed.Leadership.IsOffline || failed.Ended.IsCompleted));
        var replica = node.Find(healthy)!;
        cluster.Controller.Elect(healthy, 1);
        await cluster.WhenAsync(
            "it leads or has ended", () => replica.Leadership.IsLeader || replica.Ended.IsCompleted);
        Assert.True(replica.Leadership.IsLeader);
    }

    [Fact]
    public async Task Leadership_moves_if_a_directory_fails_before_its_assignment_is_reported()
    {
        await using var cluster = TestCluster.Start(0, directories: 2);
        cluster.Network.Cut(1, TestNetwork.Controller);
        cluster.Controller.CreateTopic("late", 2, TestCluster.Ids);
        var late = new TopicPartition("late", 0);
        await cluster.WhenAsync("it has been begun", () => cluster.Nodes[1].Find(late) is not null);
        Assert.Equal(DirectoryIds.Unassigned, cluster.Controller.Find(late).DirectoryOf(1));
        cluster.DiskOf(1).FailIn(Path.GetDirectoryName(cluster.Nodes[1].Find(late)!.Log.Folder)!);
        await cluster.Nodes[1].AppendAsync(late, Batches.Plain());
        cluster.Network.HealAll();
        await cluster.WhenAsync("another one leads", () => cluster.Controller.Find(late).Leader is not 1);
        Assert.Equal(
            cluster.Nodes[1].Host.LogDirectories.Offline.Single().Identity.DirectoryId,
            cluster.Controller.Find(late).DirectoryOf(1));
    }

    [Fact]
    public async Task A_new_replica_is_created_in_another_directory_if_the_first_one_fails()
    {
        await using var cluster = TestCluster.Start(0, directories: 2);
        cluster.DiskOf(1).FailIn(TestNode.PathOf(1));
        cluster.Controller.CreateTopic("late", 2, TestCluster.Ids);
        foreach (var partition in new[] { new TopicPartition("late", 0), new TopicPartition("late", 1) })
        {
            await cluster.WaitUntilInSyncAsync(partition);
            Assert.Equal(TestNode.PathOf(2), Path.GetDirectoryName(cluster.Nodes[1].Find(partition)!.Log.Folder));
        }
    }

    [Fact]
    public async Task A_broker_starts_without_a_failed_directory_and_does_not_recreate_its_replicas()
    {
        await using var cluster = TestCluster.Start(Partitions, directories: 2);
        await WaitForDirectoryAssignmentsAsync(cluster);
        foreach (var partition in AllPartitions)
        {
            await cluster.AppendAsync(partition, Batches.Plain());
        }

        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        cluster.DiskOf(1).FailIn(TestNode.PathOf(2));
        var node = cluster.StartNode(1);
        var lost = AllPartitions.Where(
            partition =>
                cluster.DiskOf(1).FolderExists(Path.Combine(TestNode.PathOf(2), partition.ToString()))).ToList();
        Assert.NotEmpty(lost);
        await Task.WhenAll(AllPartitions.Except(lost).Select(cluster.WaitUntilInSyncAsync));
        Assert.All(lost, partition => Assert.Null(node.Find(partition)));
        Assert.Contains(
            node.NodeOutput.Lines,
            line => line.Contains($"Fix {TestNode.PathOf(2)}, or free space there", StringComparison.Ordinal));
        Assert.DoesNotContain(
            node.NodeOutput.Lines, line => line.Contains("accept the loss", StringComparison.Ordinal));
        Assert.All(lost, partition => Assert.DoesNotContain(1, cluster.Controller.Find(partition).Isr));
        await cluster.CrashAsync(1, losesPower: false);
        cluster.DiskOf(1).Fault = null;
        cluster.StartNode(1);
        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
    }

    [Fact]
    public async Task The_last_ISR_member_is_recreated_on_an_empty_disk_only_after_another_leader_is_elected()
    {
        await using var cluster = TestCluster.Start(Partitions, directories: 2);
        await WaitForDirectoryAssignmentsAsync(cluster);
        var partition = AllPartitions.First(
            candidate => Path.GetDirectoryName(cluster.Nodes[1].Find(candidate)!.Log.Folder) == TestNode.PathOf(2));
        await cluster.AppendAsync(partition, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(partition);
        await cluster.CrashAsync(2, losesPower: false);
        await cluster.CrashAsync(3, losesPower: false);
        cluster.Controller.Fence(2);
        cluster.Controller.Fence(3);
        Assert.Equal([1], cluster.Controller.Find(partition).Isr.AsEnumerable());
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        cluster.DiskOf(1).DeleteFolder(TestNode.PathOf(2));
        var node = cluster.StartNode(1);
        var other = AllPartitions.First(
            candidate => cluster.DiskOf(1).FolderExists(Path.Combine(TestNode.PathOf(1), candidate.ToString())));
        await cluster.WhenAsync("the other directory's replicas have begun", () => node.Find(other) is not null);
        Assert.Null(node.Find(partition));
        Assert.Null(node.Host.LogDirectories.FindDirectoryWithLog(partition));
        cluster.StartNode(2);
        cluster.StartNode(3);
        cluster.Controller.Elect(partition, 2, unclean: true);
        await cluster.WaitUntilInSyncAsync(partition);
    }

    [Fact]
    public async Task A_deleted_directory_is_logged_and_its_replicas_are_copied_again()
    {
        await using var cluster = TestCluster.Start(Partitions, directories: 2);
        await WaitForDirectoryAssignmentsAsync(cluster);
        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        cluster.DiskOf(1).DeleteFolder(TestNode.PathOf(2));
        var node = cluster.StartNode(1);
        Assert.Contains(
            node.NodeOutput.Lines,
            line => line.Contains($"{TestNode.PathOf(2)}: the log directory began empty", StringComparison.Ordinal));
        await Task.WhenAll(AllPartitions.Select(cluster.WaitUntilInSyncAsync));
    }

    private static Task WaitForDirectoryAssignmentsAsync(TestCluster cluster) => cluster.WhenAsync(
        "the controller knows where all replicas lie",
        () => TestCluster.Ids.All(id => AllPartitions.All(partition =>
            cluster.Nodes[id].Find(partition) is { } replica
                && cluster.Controller.Find(partition)
                    .DirectoryOf(id) == cluster.Nodes[id].Host.LogDirectories.Of(replica.Log).Identity.DirectoryId)));
}
