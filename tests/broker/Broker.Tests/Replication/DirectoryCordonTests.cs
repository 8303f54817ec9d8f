using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Log directories that keep what they hold and take no new replica (KIP-1066).</summary>
public sealed class DirectoryCordonTests
{
    private const string Setting = "cordoned.log.dirs";

    private static readonly string FirstDirectory = TestNode.PathOf(1);
    private static readonly string SecondDirectory = TestNode.PathOf(2);
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task New_replicas_are_created_only_in_uncordoned_directories()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        cluster.Controller.ConfigureBroker(1, Setting, FirstDirectory);
        await CreateTopicAsync(cluster, "later", 6);
        Assert.All(GetLogDirectoryPaths(node, "later", 6), path => Assert.Equal(SecondDirectory, path));
        // Existing replicas keep working.
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.ConfigureBroker(1, Setting, "");
        await CreateTopicAsync(cluster, "last", 2);
        Assert.All(GetLogDirectoryPaths(node, "last", 2), path => Assert.Equal(FirstDirectory, path));
        Assert.Empty(node.Host.CordonedIds(node.Metadata.Current));
    }

    [Fact]
    public async Task Assigned_replicas_are_created_even_if_all_directories_are_cordoned()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.ConfigureBroker(1, Setting, "*");
        await CreateTopicAsync(cluster, "later", 4);
        Assert.Equal(2, GetLogDirectoryPaths(cluster.Nodes[1], "later", 4).Distinct().Count());
        Assert.Equal(
            cluster.Nodes[1].Host.LogDirectories.OnlineIds,
            cluster.Nodes[1].Host.CordonedIds(cluster.Controller.Image));
    }

    [Fact]
    public async Task A_cordoned_directory_takes_replicas_when_the_others_have_failed()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.ConfigureBroker(1, Setting, FirstDirectory);
        cluster.Nodes[1].Host.LogDirectories.DiskFailed(SecondDirectory, new IOException("Input/output error."));
        await CreateTopicAsync(cluster, "later", 1);
        Assert.Equal([FirstDirectory], GetLogDirectoryPaths(cluster.Nodes[1], "later", 1));
    }

    [Fact]
    public async Task Nothing_is_moved_into_a_cordoned_directory()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        var from = GetLogDirectoryPaths(node, TestCluster.Topic, 1).Single();
        var to = from == FirstDirectory ? SecondDirectory : FirstDirectory;
        await CordonAsync(cluster, to);
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, node.Host.MoveReplica(Orders, to));
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, node.Host.MoveReplica(new TopicPartition("unknown", 0), to));
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, from));
        await CordonAsync(cluster, from);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        await cluster.WhenAsync(
            "it has moved out", () => GetLogDirectoryPaths(node, TestCluster.Topic, 1).Single() == to);
    }

    [Fact]
    public async Task The_requested_directory_of_a_future_replica_is_ignored_once_it_is_cordoned()
    {
        await using var cluster = TestCluster.Start(0, directories: 2);
        cluster.Controller.CreateTopic("later", 1, [2, 3]);
        var later = new TopicPartition("later", 0);
        var node = cluster.Nodes[1];
        await cluster.WhenAsync("broker 1 knows the topic", () => node.Metadata.Current.FindTopic("later") is not null);
        Assert.Equal(ErrorCode.ReplicaNotAvailable, node.Host.MoveReplica(later, SecondDirectory));
        await CordonAsync(cluster, SecondDirectory);
        cluster.Controller.Reassign(later, [2, 3, 1]);
        await cluster.WhenAsync("it is there", () => node.Find(later) is not null);
        Assert.Equal([FirstDirectory], GetLogDirectoryPaths(node, "later", 1));
    }

    private static async Task CordonAsync(TestCluster cluster, string cordoned)
    {
        cluster.Controller.ConfigureBroker(1, Setting, cordoned);
        await cluster.WhenAsync(
            "broker 1 knows", () => cluster.Nodes[1].Host.CordonedDirectories.SetEquals([cordoned]));
    }

    private static async Task CreateTopicAsync(TestCluster cluster, string topic, int partitions)
    {
        cluster.Controller.CreateTopic(topic, partitions, TestCluster.Ids);
        await cluster.WhenAsync("broker 1 has its replicas", () =>
            Enumerable.Range(0, partitions)
                .All(index => cluster.Nodes[1].Find(new TopicPartition(topic, index))?.Leadership.Epoch >= 0));
    }

    private static List<string> GetLogDirectoryPaths(TestNode node, string topic, int partitions) =>
        [
            .. Enumerable.Range(0, partitions)
                .Select(index => Path.GetDirectoryName(node.Find(new TopicPartition(topic, index))!.Log.Folder)!),
        ];
}
