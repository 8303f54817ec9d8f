using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests that a replica's actor recovers its epoch history and log start offset from its journal.
/// </summary>
public sealed class ReplicaRecoveryTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(3, 60)];

    /// <remarks>If the follower trusted this journal, it would truncate three committed records.</remarks>
    [Fact]
    public async Task A_journal_that_contradicts_the_files_is_logged_and_ignored()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(3));
        await cluster.AppendAsync(Orders, Batches.Plain(3));
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[2];
        var id = cluster.Nodes[2].Find(Orders)!.Id;
        await node.StopActorsAsync();
        cluster.Network.Isolate(2, [1, 3]);
        using var system = ActorSystem.Create("recovery", TestNode.AkkaWith(typeof(ScriptedJournal)));
        node.NodeOutput.SubscribeTo(system);
        var actor = system.ActorOf(ReplicaActor.Props(node.Host, id));

        var registration = cluster.Controller.Find(Orders) with { Leader = -1, LeaderEpoch = 7 };
        actor.Tell(new ReplicaActor.Assign(registration, node.Host.Logs.Find(id)!.Settings, MinInSyncReplicas: 2));
        var barrier = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        actor.Tell(new ReplicaActor.Barrier(barrier));
        Assert.Equal(6, await barrier.Task.InTime());
        var replica = node.Find(Orders)!;
        await node.NodeOutput.Lines.FirstAsync(line => line.Contains("the files are used", StringComparison.Ordinal));
        Assert.Equal(0, replica.History.LogStartOffset);
        Assert.Equal(new EpochEnd(0, 6), replica.EndOffsetForEpoch(0));
        var truncated = new TaskCompletionSource<FollowResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        actor.Tell(new ReplicaActor.Truncate(new FetchPosition(7, 6, LastEpoch: 5), Epoch: 0, EndOffset: 6, truncated));
        Assert.Equal(6, (await truncated.Task.InTime()).Next!.Offset);
        await system.Terminate();
    }

    /// <remarks>The manager delays a new topic with the same name until this event is raised.</remarks>
    [Fact]
    public async Task Deleting_the_topic_before_the_first_role_assignment_raises_StartFailed()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[2];
        var replica = node.Find(Orders)!;
        var role = new ReplicaActor.Assign(
            cluster.Controller.Find(Orders) with { Leader = 2, LeaderEpoch = 1 }, replica.Log.Settings, 2);
        await node.StopActorsAsync();
        var ended = new Recorded<ReplicaId>();
        node.Host.Directory.StartFailed += ended.Add;
        using var system = ActorSystem.Create("recovery", TestNode.AkkaWith(typeof(ReplicaFactJournal)));
        ReplicaHostExtension.Install(system, node.Host);
        var actor = system.ActorOf(ReplicaActor.Props(node.Host, replica.Id));
        var recovered = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        actor.Tell(new ReplicaActor.Barrier(recovered));
        await recovered.Task.InTime();

        cluster.Controller.DeleteTopic(Orders.Topic);
        actor.Tell(role);

        Assert.Equal([replica.Id], await ended.WhenCountAsync(1));
        await system.Terminate();
    }

    [Fact]
    public async Task A_restarted_leader_uses_its_persisted_epochs_and_log_start_offset()
    {
        await using var cluster = TestCluster.Start();
        for (var epoch = 1; epoch <= 3; epoch++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(4));
            await ElectAsync(cluster, 1);
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        Assert.Equal((ErrorCode.None, 6), await DeleteAsync(node.Find(Orders)!, 6));

        var restarted = await RestartActorAsync(node);

        Assert.Equal<EpochStart>([new(1, 6), new(2, 8), new(3, 12)], restarted.History.Epochs.Starts);
        Assert.Equal((ErrorCode.None, 6), await DeleteAsync(restarted, 2));
        var request = new OffsetForLeaderEpochRequest
        {
            Topics = [new() { Topic = Orders.Topic, Partitions = [new() { CurrentLeaderEpoch = 3, LeaderEpoch = 1 }] }],
        };
        var end = ((OffsetForLeaderEpochResponse)await node.RequestAsync(ApiKey.OffsetForLeaderEpoch, request))
            .Topics[0].Partitions[0];
        Assert.Equal((ErrorCode.None, 1, 8L), (end.ErrorCode, end.LeaderEpoch, end.EndOffset));
    }

    [Fact]
    public async Task Epochs_whose_records_were_lost_in_a_crash_are_not_replayed()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(2));
        await ElectAsync(cluster, 1);
        await cluster.AppendAsync(Orders, Batches.Plain(2));
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.CrashAsync(2, losesPower: false);
        var disk = cluster.DiskOf(2);
        var segment = disk.AllFiles.Single(path => path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal));
        disk.SetContent(segment, disk.Content(segment)[..Batches.Plain(2).Length]);
        cluster.Network.Isolate(2, [1, 3]);

        var replica = await WaitForRoleAsync(cluster.StartNode(2));

        Assert.Equal<EpochStart>([new(0, 0)], replica.History.Epochs.Starts);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal<EpochStart>([new(0, 0), new(1, 2)], replica.History.Epochs.Starts);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public async Task The_state_of_each_replica_equals_its_files_through_elections_deletions_and_restarts(int seed)
    {
        await using var cluster = TestCluster.Start(seed: seed);
        var random = new Random(seed);
        for (var step = 0; step < 12; step++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(random.Next(1, 5), random.Next(800)));
            await cluster.WaitUntilInSyncAsync(Orders);
            var id = TestCluster.Ids[random.Next(3)];
            var leader = cluster.LeaderOf(Orders)!.Find(Orders)!;
            await (random.Next(5) switch
            {
                0 => DeleteAsync(leader, random.NextInt64(leader.HighWatermark + 1)),
                1 => RestartActorAsync(cluster.Nodes[id]),
                2 => RestartNodeAsync(cluster, id),
                _ => ElectAsync(cluster, id),
            });
            foreach (var node in cluster.Nodes.Values)
            {
                // A follower may advance its log start concurrently, so compare only if the files are unchanged.
                var replica = await WaitForRoleAsync(node);
                var files = ReplicaFactJournal.GetCurrentHistory(replica.Log);
                var state = replica.History;
                if (files == ReplicaFactJournal.GetCurrentHistory(replica.Log))
                {
                    Assert.Equal(files.LogStartOffset, state.LogStartOffset);
                    Assert.Equal<EpochStart>(files.Epochs.Starts, state.Epochs.Starts);
                }

                Assert.DoesNotContain(
                    node.NodeOutput.Lines, line => line.Contains("the files are used", StringComparison.Ordinal));
            }
        }
    }

    private static async Task ElectAsync(TestCluster cluster, int id)
    {
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.Elect(Orders, id);
        await WaitForRoleAsync(
            cluster.Nodes[id], replica => replica.Leadership.Epoch == cluster.Controller.Find(Orders).LeaderEpoch);
    }

    private static async Task RestartNodeAsync(TestCluster cluster, int id)
    {
        await cluster.StopAsync(id);
        cluster.StartNode(id);
    }

    private static Task<Replica> RestartActorAsync(TestNode node)
    {
        var before = node.Find(Orders)!;
        before.Actor.Tell(Kill.Instance, ActorRefs.NoSender);
        return WaitForRoleAsync(node, replica => replica != before);
    }

    /// <summary>Waits until the node's replica has a role, and returns the replica.</summary>
    private static async Task<Replica> WaitForRoleAsync(TestNode node, Func<Replica, bool>? isExpected = null) =>
        (await Wait.WhenAsync(
            node.Host.NextChange,
            () => Task.FromResult(node.Find(Orders)),
            replica => replica is { Leadership.Epoch: >= 0 } && isExpected?.Invoke(replica) != false))!;

    private static Task<(ErrorCode Error, long LogStartOffset)> DeleteAsync(Replica leader, long offset)
    {
        var reply = new TaskCompletionSource<(ErrorCode, long)>(TaskCreationOptions.RunContinuationsAsynchronously);
        leader.Actor.Tell(new ReplicaActor.MoveLogStart(offset, reply), ActorRefs.NoSender);
        return reply.Task.InTime();
    }

    public sealed class ScriptedJournal : AsyncWriteJournal
    {
        private static readonly ReplicaFact[] Facts =
            [new ReplicaFact.EpochStarted(0, 0), new ReplicaFact.EpochStarted(5, 3), new ReplicaFact.LogStartMoved(1)];

        public override Task ReplayMessagesAsync(
            IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
            Action<IPersistentRepresentation> recoveryCallback)
        {
            foreach (var (index, fact) in Facts.Index())
            {
                recoveryCallback(new Persistent(fact, index + 1, persistenceId));
            }

            return Task.CompletedTask;
        }

        public override Task<long> ReadHighestSequenceNrAsync(
            string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
            Task.FromResult<long>(Facts.Length);

        protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
            IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
                throw new NotSupportedException();

        protected override Task DeleteMessagesToAsync(
            string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
