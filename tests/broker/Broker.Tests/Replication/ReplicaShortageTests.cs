using Akka.Actor;
using Milena.Broker.Tests.Storage;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Injects resource shortages into three brokers while topics are written, trimmed, moved, deleted and created.
/// </summary>
/// <remarks>The seed determines the steps, but not the thread interleaving.</remarks>
[Trait("Set", "Full")]
public sealed class ReplicaShortageTests
{
    private const int Steps = 25;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private static readonly TopicPartition Scratch = new("ORDERS", 0);

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 6, nightly: 60)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Nothing_goes_offline_and_nothing_acknowledged_is_lost(int seed)
    {
        var random = new Random(seed);
        var seen = new Observations();
        // More frequent checkpoints would absorb most of the injected failures.
        await using var cluster = new TestCluster(
            seed, settings: [("log.segment.bytes", "400"), ("replica.high.watermark.checkpoint.interval.ms", "300")]);
        cluster.Directories = 2;
        cluster.StartNodesOn(DiskRules.Of(DiskRules.Systems[seed % 3]));
        var shortages = TestCluster.Ids.ToDictionary(id => id, id => new DiskShortages(cluster.DiskOf(id)));
        cluster.Controller.CreateTopic(Orders.Topic, 1, TestCluster.Ids);
        cluster.Controller.CreateTopic(Scratch.Topic, 1, TestCluster.Ids);
        if (seed % 2 == 0)
        {
            cluster.Controller.Configure(Orders.Topic, "flush.messages", "1");
        }

        for (long step = 1; step <= Steps; step++)
        {
            var node = cluster.Nodes[random.Next(1, 4)];
            shortages[node.Id].BeginAny(random);
            BeginOperation(cluster, node, random);
            seen.RecordAppend(Orders, await cluster.AppendAsync(Orders, Observations.Batch([step])), [step]);
            await cluster.AppendAsync(Scratch, Batches.Plain());
        }

        foreach (var shortage in shortages.Values)
        {
            shortage.End();
        }

        await cluster.WhenAsync(
            "all moves have ended", () => cluster.Nodes.Values.All(node => node.Host.Moves.Find(Orders) is null));
        await cluster.WaitUntilInSyncAsync(Scratch);
        await cluster.WhenAsync(
            "no log waits for its reopening",
            () => cluster.Nodes.Values.All(node => node.Find(Orders) is { Log.Failure: null }));
        await cluster.WaitUntilInSyncAsync(Orders);
        FollowerTests.AssertEqualBytes(cluster);
        seen.CheckAcknowledged(cluster.Nodes[1].Find(Orders)!, "At the end every broker");
        Assert.Empty(seen.Violations);
        Assert.All(cluster.Nodes.Values, node => Assert.Empty(node.Host.LogDirectories.Failures));
        Assert.True(shortages.Values.Sum(shortage => shortage.Failures) > 0);
    }

    [Fact]
    public async Task A_broker_with_a_full_disk_loses_leadership_and_recovers_automatically()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var shortage = new DiskShortages(cluster.DiskOf(1));
        shortage.Begin(ScarceResource.Space, afterUses: 0, failures: int.MaxValue);
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.NotEqual(1, cluster.Controller.Find(Orders).Leader);

        shortage.End();
        await cluster.WaitUntilInSyncAsync(Orders);
        FollowerTests.AssertEqualBytes(cluster);
    }

    [Fact]
    public async Task A_rejected_append_fails_the_rest_of_its_series()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        var leader = cluster.LeaderOf(Orders)!.Find(Orders)!;
        var series = new AppendSeries();

        Assert.Equal(ErrorCode.NotLeaderOrFollower, await AppendAsync(series, leaderEpoch: 99));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await AppendAsync(series, ReplicaActor.Append.AnyEpoch));
        Assert.Equal(ErrorCode.None, await AppendAsync(new AppendSeries(), ReplicaActor.Append.AnyEpoch));

        async Task<ErrorCode> AppendAsync(AppendSeries series, int leaderEpoch)
        {
            var completion = new AppendCompletion();
            var outcome = completion.Task;
            var append = new ReplicaActor.Append(
                Batches.Plain(), 1, completion, LeaderEpoch: leaderEpoch, Origin: AppendOrigin.Coordinator);
            leader.Actor.Tell(append with { Series = series }, ActorRefs.NoSender);
            return (await outcome).Error;
        }
    }

    private static void BeginOperation(TestCluster cluster, TestNode node, Random random)
    {
        switch (random.Next(6))
        {
            case 0:
                cluster.Controller.TryElect(Orders, node.Id);
                break;
            case 1:
                cluster.Controller.DeleteTopic(Scratch.Topic);
                cluster.Controller.CreateTopic(Scratch.Topic, 1, TestCluster.Ids);
                break;
            case 2:
                node.Host.MoveReplica(Orders, TestNode.PathOf(random.Next(1, 3)));
                break;
            case 3:
                var deleteAll =
                    new ReplicaActor.MoveLogStart(-1, new(TaskCreationOptions.RunContinuationsAsynchronously));
                cluster.LeaderOf(Scratch)?.Find(Scratch)?.Actor.Tell(deleteAll, ActorRefs.NoSender);
                break;
        }
    }
}
