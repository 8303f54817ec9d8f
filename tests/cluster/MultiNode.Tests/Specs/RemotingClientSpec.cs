using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.MultiNode.Tests.Specs.Kit;

namespace Milena.MultiNode.Tests.Specs;

/// <summary>
/// A single client stays connected through each kind of membership change. It writes during each change, and reads
/// every record exactly once through a consumer group.
/// </summary>
[Trait("Set", "Full")]
public sealed class RemotingClientSpec() : MultiNodeSpec(First, Second, Third, Fourth, Client)
{
    private static readonly RoleName Client = new("client");

    [Fact]
    public Task A_client_over_remoting_loses_and_repeats_no_record_while_nodes_join_fail_return_and_leave() =>
        RunSpecAsync(async () =>
        {
            await AwaitClusterUpAsync();
            await using var client = Myself == Client ? ConnectClient() : null;
            await RunOnAsync(() => client!.CreateTopicAsync(), Client);
            await using var member = client?.JoinGroup();
            await SendAndReceiveAsync("group-stable");

            await RunOnAsync(() => Node.StartAsync(), Fourth);
            await SendAndReceiveAsync("fourth-joined");

            var leader = await AwaitLeaderAsync(SpecClient.Topic);
            await RunOnAsync(() => Node.KillAsync(), leader);
            await SendAndReceiveAsync("leader-killed");

            await RunOnAsync(() => Node.StartAsync(), leader);
            await SendAndReceiveAsync("leader-restarted");

            var coordinator = await AwaitLeaderAsync(TopicNames.ConsumerOffsets);
            await AwaitLeaderAsync(SpecClient.Topic);
            await FailOverDuringRebalanceAsync(coordinator, client, member);
            await RunOnAsync(() => Node.StartAsync(), coordinator);
            await SendAndReceiveAsync("coordinator-restarted");

            await AwaitLeaderAsync(TopicNames.ConsumerOffsets);
            var leaving = await AwaitLeaderAsync(SpecClient.Topic);
            await RunOnAsync(() => Node.StopAsync(), leaving);
            await SendAndReceiveAsync("leader-left");
            await RunOnAsync(() => client!.ExpectAllRecordsAsync(), Client);

            async Task SendAndReceiveAsync(string barrier)
            {
                await RunOnAsync(async () =>
                {
                    var first = client!.Sent;
                    await client.SendAsync(20);
                    for (var number = first; number < client.Sent; number++)
                    {
                        Assert.Equal(number, await member!.ExpectRecordAsync());
                    }
                }, Client);
                await EnterBarrierAsync(barrier);
            }
        });

    /// <summary>
    /// Starts a rebalance by adding a second member, and kills the coordinator. The second member leaves after the
    /// new coordinator has completed the rebalance.
    /// </summary>
    private async Task FailOverDuringRebalanceAsync(RoleName coordinator, SpecClient? client, GroupMember? member)
    {
        member?.HoldRebalance();
        await using var second = client?.JoinGroup();
        await RunOnAsync(async () =>
        {
            await Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.Stable);
            await Node.ExpectGroupStateAsync(GroupMember.Group, GroupState.PreparingRebalance);
            await Node.KillAsync();
        }, coordinator);
        await EnterBarrierAsync("coordinator-killed");

        member?.ReleaseRebalance();
        await RunOnAsync(() => second!.ExpectAssignmentAsync(), Client);
        await EnterBarrierAsync("rebalance-completed");
    }
}
