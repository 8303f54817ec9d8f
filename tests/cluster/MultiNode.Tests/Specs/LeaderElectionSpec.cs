using Akka.Cluster;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class LeaderElectionSpec() : MultiNodeSpec(First, Second, Third, Client)
{
    private static readonly RoleName Client = new("client");

    /// <summary>A node is considered unreachable after 4 seconds without a heartbeat.</summary>
    protected override string[] Settings => ["broker.session.timeout.ms=4000"];

    [Fact]
    public Task An_in_sync_replica_leads_when_the_leader_is_unreachable_and_the_member_is_removed() =>
        RunSpecAsync(async () =>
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

            await RunOnAsync(() => Node.KillAsync(), leader);
            await RunOnAsync(async () =>
            {
                await Node.ExpectClusterEventAsync<ClusterEvent.UnreachableMember>(
                    unreachable => unreachable.Member.Address == AddressOf(leader));
                await Node.ExpectMetadataAsync(image => image.Brokers[leader.NodeId!.Value].Fenced);
                var elected = await Node.ExpectPartitionAsync(
                    SpecClient.Topic, partition => partition.Leader > 0 && partition.Leader != leader.NodeId);
                Assert.DoesNotContain(leader.NodeId!.Value, elected.Isr);
            }, InitialVotersExcept(leader));
            await EnterBarrierAsync("leader-elected");

            await RunOnAsync(async () =>
            {
                await client!.SendAsync(10);
                await client.ExpectAllRecordsAsync();
            }, Client);
            await RunOnAsync(async () =>
            {
                var removed = await Node.ExpectClusterEventAsync<ClusterEvent.MemberRemoved>(
                    gone => gone.Member.Address == AddressOf(leader));
                Assert.Equal(MemberStatus.Down, removed.PreviousStatus);
            }, InitialVotersExcept(leader));
        });
}
