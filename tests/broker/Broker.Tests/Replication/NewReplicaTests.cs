using Milena.Metadata.Image;
using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>The cluster relies on a new replica only once its state would survive a broker restart.</summary>
public sealed class NewReplicaTests
{
    private static readonly TopicPartition Single = new("single", 0);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_reassignment_ends_only_when_the_copy_is_durable(int seed)
    {
        const int batches = 30;
        await using var cluster = TestCluster.Start(0, seed, settings: ("log.segment.bytes", "10000000"));
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        for (var batch = 0; batch < batches; batch++)
        {
            await cluster.AppendAsync(Single, Batches.Plain());
        }

        cluster.Nodes[1].Find(Single)!.Log.Flush();
        cluster.Controller.BeginReassignment(Single, [2]);
        await cluster.WhenAsync(
            "the old replica is deleted",
            () => cluster.Nodes[1].Host.LogDirectories.FindDirectoryWithLog(Single) is null);
        await cluster.CrashAsync(2, losesPower: true);
        cluster.Controller.Fence(2);
        cluster.StartNode(2);
        Assert.Equal(batches, (await cluster.AppendAsync(Single, Batches.Plain())).BaseOffset);
    }

    /// <summary>
    /// Otherwise, if its disk were not mounted at the next start, the replica would be recreated empty.
    /// </summary>
    [Fact]
    public async Task A_leader_takes_no_record_before_the_controller_knows_its_directory()
    {
        await using var cluster = TestCluster.Start(0, directories: 2);
        cluster.Network.Cut(1, TestNetwork.Controller);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        await cluster.WhenAsync("the replica has begun", () => cluster.Nodes[1].Find(Single) is not null);
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower, (await cluster.Nodes[1].AppendAsync(Single, Batches.Plain())).Error);
        Assert.True(cluster.Nodes[1].Context.IsAboutToLead(cluster.Controller.Image.FindTopic(Single.Topic)!.Id, 0));
        cluster.Network.HealAll();
        await cluster.AppendAsync(Single, Batches.Plain());
        Assert.NotEqual(DirectoryIds.Unassigned, cluster.Controller.Find(Single).DirectoryOf(1));
    }
}
