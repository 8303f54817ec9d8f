using Akka.Cluster;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class PartitionedNodeSpec() : MultiNodeSpec(First, Second, Third, Client)
{
    private static readonly RoleName Client = new("client");

    /// <summary>A node is considered unreachable after 4 seconds without a heartbeat.</summary>
    protected override string[] Settings => ["broker.session.timeout.ms=4000"];

    [Fact]
    public Task A_leader_that_is_cut_off_is_replaced_and_catches_up_when_it_returns() => RunSpecAsync(async () =>
    {
        await AwaitClusterUpAsync();
        await using var client = Myself == Client ? ConnectClient() : null;
        await RunOnAsync(async () =>
        {
            await client!.CreateTopicAsync();
            await client.SendAsync(10);
        }, Client);
        await EnterBarrierAsync("records-acknowledged");
        var leader = await AwaitLeaderAsync(SpecClient.Topic);

        RunOn(() => Node.CutOff(), leader);
        await RunOnAsync(async () =>
        {
            await Node.ExpectClusterEventAsync<ClusterEvent.UnreachableMember>(
                unreachable => unreachable.Member.Address == AddressOf(leader));
            await Node.ExpectPartitionAsync(
                SpecClient.Topic, partition => partition.Leader > 0 && !partition.Isr.Contains(leader.NodeId!.Value));
        }, InitialVotersExcept(leader));
        await EnterBarrierAsync("leader-elected");

        await RunOnAsync(() => client!.SendAsync(10), Client);
        await EnterBarrierAsync("records-acknowledged-without-it");

        RunOn(() => Node.Heal(), leader);
        await EnterBarrierAsync("healed");
        // On a slow machine, the others may have removed the node meanwhile.
        await RunOnAsync(
            () => Node.ExpectClusterEventAsync<ClusterEvent.IClusterDomainEvent>(
                change => change is ClusterEvent.ReachableMember or ClusterEvent.MemberRemoved),
            InitialVotersExcept(leader));
        await AwaitLeaderAsync(SpecClient.Topic);
        RunOn(() => Assert.Equal(20, Node.ReplicaOf(SpecClient.Topic).Log.LogEndOffset), leader);
        await RunOnAsync(() => client!.ExpectAllRecordsAsync(), Client);
    });
}
