using System.Collections.Concurrent;
using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

[Trait("Set", "Full")]
public sealed class CoordinatorFailoverSpec() : MultiNodeSpec(First, Second, Third, Alice, Bob)
{
    private static readonly RoleName Alice = new("alice"), Bob = new("bob");

    private readonly ConcurrentBag<int> _assigned = [];

    [Fact]
    public Task A_rebalance_completes_on_the_new_coordinator_after_failover_and_keeps_the_offsets() =>
        RunSpecAsync(async () =>
        {
            await AwaitClusterUpAsync();
            await using var client = Myself.NodeId is null ? ConnectClient() : null;
            await RunOnAsync(() => client!.CreateTopicAsync(partitions: 2), Alice);
            await using var alice = Myself == Alice ? client!.JoinGroup() : null;
            await RunOnAsync(async () =>
            {
                Assert.Equal(2, (await alice!.ExpectAssignmentAsync()).Length);
                await client!.SendAsync(1);
                Assert.Equal(0, await alice.ExpectRecordAsync());
                alice.HoldRebalance();
            }, Alice);
            await EnterBarrierAsync("alice-has-committed");
            var coordinator = await AwaitLeaderAsync(TopicNames.ConsumerOffsets);

            await using var bob = Myself == Bob ? client!.JoinGroup() : null;
            await RunOnAsync(async () =>
            {
                await Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.Stable);
                await Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.PreparingRebalance);
                await Node.KillAsync();
            }, coordinator);
            await EnterBarrierAsync("coordinator-killed");
            var successor = await AwaitLeaderAsync(TopicNames.ConsumerOffsets);

            await RunOnAsync(async () =>
            {
                // The log holds the last completed generation. The rebalance begins again when Bob repeats his
                // JoinGroup.
                await Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.Stable);
                await Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.PreparingRebalance);
            }, successor);
            await EnterBarrierAsync("rebalance-resumed");

            RunOn(() => alice!.ReleaseRebalance(), Alice);
            await RunOnAsync(() => Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.Stable), successor);
            await RunOnAsync(async () =>
            {
                var member = alice ?? bob!;
                _assigned.Add(Assert.Single(await member.ExpectAssignmentAsync()));
                Assert.Equal(1, await member.CommittedOffsetAsync());
            }, Alice, Bob);
            await EnterBarrierAsync("group-stable");
            Assert.Equal([0, 1], _assigned.Order());
        });
}
