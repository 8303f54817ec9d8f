using Milena.Storage;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class FollowerCatchUpSpec() : MultiNodeSpec(First, Second, Third, Client)
{
    private static readonly RoleName Client = new("client");

    [Fact]
    public Task A_killed_leader_returns_as_a_follower_and_rejoins_the_ISR_after_catching_up() =>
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
            var oldLeader = await AwaitLeaderAsync(SpecClient.Topic);

            await RunOnAsync(() => Node.KillAsync(), oldLeader);
            await RunOnAsync(
                () => Node.ExpectPartitionAsync(SpecClient.Topic, partition => partition.Isr.Length == 2),
                InitialVotersExcept(oldLeader));
            await EnterBarrierAsync("out-of-sync");

            await RunOnAsync(() => client!.SendAsync(50), Client);
            await EnterBarrierAsync("records-missed");

            await RunOnAsync(() => Node.StartAsync(), oldLeader);
            await EnterBarrierAsync("restarted");

            await RunOnAsync(async () =>
            {
                var inSync = await Node.ExpectPartitionAsync(SpecClient.Topic, partition => partition.Isr.Length == 3);
                Assert.NotEqual(oldLeader.NodeId, inSync.Leader);
                var replica = Node.ReplicaOf(SpecClient.Topic);
                Assert.Equal(60, replica.Log.LogEndOffset);
                Assert.Equal(new EpochEnd(0, 10), replica.EndOffsetForEpoch(0));
            }, InitialVoters);
        });
}
