using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Monitoring;
using Milena.Operations.Nodes;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Nodes;

[Trait("Set", "Full")]
public sealed class DueVoteTests
{
    [Fact]
    public async Task A_vote_is_due_if_its_node_got_it_just_after_the_leader_has_reported()
    {
        await using var cluster = await InProcessCluster.StartedAsync([new MonitoringModule()], nodes: 3);
        await using var client = MilenaClient.Connect(cluster.BootstrapServers);
        var administration = new NodeAdministration(
            client.Admin, new HealthReader(client.Admin), readsMinInSync: false);
        var layout = await Wait.UntilAsync(
            () => administration.ReadLayoutAsync(Wait.Token()), read => read?.Responds(3) == true);
        Assert.False(layout!.IsVoteDue);

        var earlierReport = layout.Membership with
        {
            Voters = [.. layout.Membership.Voters.Where(voter => voter.Id != 3)],
        };

        Assert.True((layout with { Membership = earlierReport }).IsVoteDue);
    }
}
