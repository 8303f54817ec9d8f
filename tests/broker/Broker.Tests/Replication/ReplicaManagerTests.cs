using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests role assignment to replicas, including after an actor restart.</summary>
public sealed class ReplicaManagerTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private static readonly LogSettings Settings = new();
    private static readonly TopicImage Topic = new("orders", Guid.NewGuid(), [Partition(), Partition(), Partition()]);
    private readonly PublishedTopics _reported = new();

    [Fact]
    public void Only_changed_partitions_are_notified()
    {
        Assert.Equal([0, 1, 2], _reported.Publish(new(Topic, Settings, 1)));
        Assert.Empty(_reported.Publish(new(Topic, Settings, 1)));
        var changed = Topic with { Partitions = Topic.Partitions.SetItem(1, Partition(partitionEpoch: 1)) };
        Assert.Equal([1], _reported.Publish(new(changed, Settings, 1)));
        Assert.Empty(_reported.Publish(new(changed, Settings, 1)));
        var grown = changed with { Partitions = changed.Partitions.Add(Partition()) };
        Assert.Equal([3], _reported.Publish(new(grown, Settings, 1)));
    }

    [Fact]
    public void Settings_are_reported_to_all_partitions_and_only_where_they_have_changed()
    {
        _reported.Publish(new(Topic, Settings, 1));
        Assert.Equal([0, 1, 2], _reported.Publish(new(Topic, Settings, 2)));
        Assert.Equal([0, 1, 2], _reported.Publish(new(Topic, Settings with { RetentionMs = 1 }, 2)));
        Assert.Empty(_reported.Publish(new(Topic, new LogSettings { RetentionMs = 1 }, 2)));
    }

    [Fact]
    public void All_partitions_of_a_forgotten_topic_are_notified_again()
    {
        _reported.Publish(new(Topic, Settings, 1));
        _reported.Forget(Topic.Id);
        Assert.Empty(_reported.All);
        Assert.Equal([0, 1, 2], _reported.Publish(new(Topic, Settings, 1)));
    }

    [Fact]
    public async Task A_restarted_leader_actor_keeps_its_epoch_and_acknowledged_records()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var leader = cluster.LeaderOf(Orders)!;
        var ended = leader.Find(Orders)!;
        ended.Actor.Tell(Kill.Instance, ActorRefs.NoSender);
        await cluster.WhenAsync(
            "it leads again",
            () => leader.Find(Orders) is { Leadership.IsLeader: true } next && next != ended,
            () => cluster.Describe(Orders));
        Assert.Equal((0, 1), (leader.Find(Orders)!.Leadership.Epoch, leader.Find(Orders)!.HighWatermark));
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(2, leader.Find(Orders)!.HighWatermark);
    }

    [Fact]
    public async Task A_restarted_follower_actor_resumes_replication()
    {
        await using var cluster = TestCluster.Start();
        await cluster.WaitUntilInSyncAsync(Orders);
        var follower = cluster.Nodes[2];
        var ended = follower.Find(Orders)!;
        ended.Actor.Tell(Kill.Instance, ActorRefs.NoSender);
        await cluster.WhenAsync(
            "it has a role again",
            () => follower.Find(Orders) is { } next && next != ended,
            () => cluster.Describe(Orders));
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_late_role_starts_no_replica_that_was_deleted_or_reassigned(bool isDeleted)
    {
        await using var cluster = TestCluster.Start();
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[3];
        var replica = node.Find(Orders)!;
        var role = new ReplicaActor.Assign(cluster.Controller.Find(Orders), replica.Log.Settings, MinInSyncReplicas: 2);
        if (isDeleted)
        {
            cluster.Controller.DeleteTopic(Orders.Topic);
        }
        else
        {
            cluster.Controller.Reassign(Orders, [1, 2]);
        }

        await cluster.WhenAsync("the log is deleted", () => !node.Host.Logs.All.Any());
        var failedStarts = new Recorded<ReplicaId>();
        node.Host.Directory.StartFailed += failedStarts.Add;

        // The region drops messages until it has noticed the end of the former actor, which it does not announce.
        await Wait.UntilAsync(() =>
        {
            node.ShardRegion.Tell(new ReplicaSharding.Envelope(replica.Id, role), ActorRefs.NoSender);
            return failedStarts.Any();
        });

        Assert.Empty(node.Host.Logs.All);
        Assert.Empty(node.Host.Directory.All);
        Assert.DoesNotContain(node.NodeOutput.Lines, line => line.Contains("Exception", StringComparison.Ordinal));
    }

    private static PartitionRegistration Partition(int partitionEpoch = 0) =>
        Registrations.Partition([1, 2, 3], [1, 2, 3], leader: 1, partitionEpoch: partitionEpoch);
}
