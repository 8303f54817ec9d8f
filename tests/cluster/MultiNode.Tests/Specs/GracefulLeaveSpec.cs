using Akka.Cluster;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class GracefulLeaveSpec() : MultiNodeSpec(First, Second, Third, Client)
{
    private static readonly RoleName Client = new("client");

    [Fact]
    public Task A_leaving_node_hands_over_its_partitions_and_exits_while_a_client_writes() => RunSpecAsync(async () =>
    {
        await AwaitClusterUpAsync();
        await using var client = Myself == Client ? ConnectClient() : null;
        await RunOnAsync(async () =>
        {
            await client!.CreateTopicAsync();
            await client.SendAsync(10);
        }, Client);
        await EnterBarrierAsync("records-acknowledged");
        var leaving = await AwaitLeaderAsync(SpecClient.Topic);

        await RunOnAsync(() => Node.StopAsync(), leaving);
        await RunOnAsync(async () =>
        {
            await Node.ExpectPartitionAsync(
                SpecClient.Topic, partition => partition.Leader > 0 && !partition.Isr.Contains(leaving.NodeId!.Value));
            await Node.ExpectClusterEventAsync<ClusterEvent.IMemberEvent>(
                change => change.Member is { Status: MemberStatus.Leaving or MemberStatus.Exiting } member
                    && member.Address == AddressOf(leaving));
        }, InitialVotersExcept(leaving));
        await RunOnAsync(() => client!.SendAsync(100), Client);
        await EnterBarrierAsync("left");

        await RunOnAsync(
            () => Node.ExpectClusterEventAsync<ClusterEvent.MemberRemoved>(
                removed => removed.Member.Address == AddressOf(leaving)),
            InitialVotersExcept(leaving));
        await RunOnAsync(async () =>
        {
            await client!.SendAsync(10);
            await client.ExpectAllRecordsAsync();
        }, Client);
    });
}
