using Akka.Actor;
using Milena.Model;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests a replica whose message handler throws an unexpected exception.</summary>
public sealed class ReplicaRestartTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task An_append_that_throws_returns_an_error_and_the_replica_recovers()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var thrown = 0;
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write
                && path.EndsWith(".log", StringComparison.Ordinal)
                && Interlocked.Exchange(ref thrown, 1) == 0)
            {
                throw new InvalidOperationException("Nobody thought of this.");
            }
        };
        var reply = new AppendCompletion();
        var outcome = reply.Task.AsTask();
        cluster.Nodes[1].Find(Orders)!.Actor.Tell(
            new ReplicaActor.Append(Batches.Plain(), Acks: -1, reply), ActorRefs.NoSender);
        Assert.Equal(ErrorCode.UnknownServerError, (await outcome.InTime()).Error);
        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
    }

    [Fact]
    public async Task A_leader_that_restarts_during_a_proposal_does_not_wait_for_a_replica_that_is_away()
    {
        await using var cluster = TestCluster.Start(
            settings: [("min.insync.replicas", "1"), ("replica.lag.time.max.ms", "300")]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.CrashAsync(3, losesPower: false);
        cluster.Controller.Fence(3);
        await cluster.CrashAsync(2, losesPower: false);
        cluster.Controller.Fence(2);
        await cluster.AppendAsync(Orders, Batches.Plain());
        cluster.Network.Cut(1, TestNetwork.Controller);
        cluster.StartNode(2);
        var leader = cluster.Nodes[1].Find(Orders)!;
        await cluster.WhenAsync("broker 2 has caught up", () => leader.FollowerEnd(2) == 2);
        await cluster.Nodes[1].BarrierAsync(Orders);
        await cluster.CrashAsync(2, losesPower: false);
        cluster.Controller.Fence(2);
        leader.Actor.Tell(Kill.Instance, ActorRefs.NoSender);
        await leader.Ended.InTime();
        cluster.Network.HealAll();
        await cluster.AppendAsync(Orders, Batches.Plain());
    }

    [Fact]
    public async Task A_request_to_delete_records_gets_a_response_when_the_disk_fails()
    {
        await using var cluster = TestCluster.Start(
            settings: ("replica.high.watermark.checkpoint.interval.ms", "600000"));
        await cluster.AppendAsync(Orders, Batches.Plain(2));
        cluster.DiskOf(1).FailIn(TestNode.PathOf(1));
        var reply = new TaskCompletionSource<(ErrorCode Error, long LogStartOffset)>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Nodes[1].Find(Orders)!.Actor.Tell(new ReplicaActor.MoveLogStart(1, reply), ActorRefs.NoSender);
        Assert.Equal(ErrorCode.KafkaStorageError, (await reply.Task.InTime()).Error);
    }
}
