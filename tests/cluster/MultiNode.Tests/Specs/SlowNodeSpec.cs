using Akka.Cluster;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class SlowNodeSpec() : MultiNodeSpec(First, Second, Third, Fourth, Client)
{
    private static readonly RoleName Client = new("client");

    /// <summary>Longer than <c>controller.quorum.request.timeout.ms</c>.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(1200);

    [Fact]
    public Task A_node_whose_quorum_requests_take_too_long_stays_and_learns_of_its_replicas() => RunSpecAsync(async () =>
    {
        await AwaitClusterUpAsync();
        await RunOnAsync(() => Node.StartAsync(), Fourth);
        await EnterBarrierAsync("fourth-serves");

        RunOn(() => Node.DelayQuorum(Delay), Fourth);
        await EnterBarrierAsync("fourth-is-slow");
        await using var client = Myself == Client ? ConnectClient() : null;
        await RunOnAsync(async () =>
        {
            await client!.CreateTopicAsync(replicas: 4);
            await client.SendAsync(10);
        }, Client);
        await EnterBarrierAsync("records-acknowledged");
        await AwaitLeaderAsync(SpecClient.Topic);
        RunOn(() => Assert.Equal(1, Node.Starts), Fourth);
    });

    /// <remarks>Akka neither admits a node nor allocates its shard until the silent member is removed.</remarks>
    [Fact]
    public Task A_restarted_node_serves_its_replicas_while_another_member_is_silent() => RunSpecAsync(async () =>
    {
        await AwaitClusterUpAsync();
        await using var client = Myself == Client ? ConnectClient() : null;
        await RunOnAsync(async () =>
        {
            await client!.CreateTopicAsync();
            await client.SendAsync(10);
        }, Client);
        await EnterBarrierAsync("records-acknowledged");
        await RunOnAsync(() => Node.StartAsync(), Fourth);
        await RunOnAsync(() => ExpectMembersUpAsync(Fourth), InitialVoters);
        await EnterBarrierAsync("fourth-is-up");

        RunOn(() => Node.CutOff(), Fourth);
        await EnterBarrierAsync("fourth-is-silent");
        await RunOnAsync(async () =>
        {
            await Node.KillAsync();
            await Node.StartAsync();
            await Node.ExpectPartitionAsync(SpecClient.Topic, partition => partition.Isr.Contains(Node.Id));
            Assert.Equal(10, Node.ReplicaOf(SpecClient.Topic).Log.LogEndOffset);
            Assert.NotEqual(MemberStatus.Up, Node.MemberStatus);
        }, Third);
        await EnterBarrierAsync("third-serves");
        RunOn(() => Node.Heal(), Fourth);
    });
}
