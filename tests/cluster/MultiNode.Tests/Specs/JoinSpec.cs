using Akka.Cluster;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class JoinSpec() : MultiNodeSpec(First, Second, Third, Fourth, Client)
{
    private static readonly RoleName Client = new("client");

    private string? _clusterId;

    [Fact]
    public Task Three_empty_nodes_bootstrap_a_cluster_and_a_fourth_joins_and_hosts_replicas() =>
        RunSpecAsync(async () =>
        {
            await AwaitClusterUpAsync();
            RunOn(() => _clusterId = Node.ClusterId, First);

            await RunOnAsync(async () =>
            {
                await Node.StartAsync();
                await ExpectMembersUpAsync(First, Second, Third, Fourth);
            }, Fourth);
            await RunOnAsync(
                () => Node.ExpectClusterEventAsync<ClusterEvent.MemberUp>(up => up.Member.Address == AddressOf(Fourth)),
                InitialVoters);
            await EnterBarrierAsync("fourth-is-member");

            await RunOnAsync(async () =>
            {
                Assert.Equal(_clusterId, Node.ClusterId);
                await Node.ExpectMetadataAsync(image => image.Brokers.Values.Count(broker => !broker.Fenced) == 4);
            }, First, Second, Third, Fourth);
            await EnterBarrierAsync("fourth-is-broker");

            await RunOnAsync(async () =>
            {
                await using var client = ConnectClient();
                await client.CreateTopicAsync(replicas: 4);
                await client.SendAsync(10);
            }, Client);
            await EnterBarrierAsync("records-acknowledged");

            await RunOnAsync(async () =>
            {
                await Node.ExpectPartitionAsync(SpecClient.Topic, partition => partition.Isr.Length == 4);
                Assert.Equal(10, Node.ReplicaOf(SpecClient.Topic).Log.LogEndOffset);
            }, First, Second, Third, Fourth);
        });
}
