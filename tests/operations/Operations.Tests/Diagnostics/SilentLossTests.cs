using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class SilentLossTests
{
    [Fact]
    public void A_node_without_a_broker_reports_its_lost_log_entries()
    {
        var facts = new Facts { LostLogEntries = new Dictionary<string, long> { ["processing log"] = 3 } };

        var finding = Assert.Single(Checks.Check(facts));

        Assert.Equal("This node has lost entries of the processing log, 3 since its start.", finding.Problem);
    }

    [Fact]
    public async Task The_doctor_names_the_partitions_whose_loss_is_accepted_at_any_offset()
    {
        await using var node = await ServiceNode.StartAsync([], "milena.repair.accept-loss=orders-0,invoices-0:5-7");

        var facts = await new FactsReader(node.Client, security: null).ReadAsync(machine: null, Wait.Token());

        Assert.Contains(
            Checks.Check(facts),
            finding => finding.Problem.Contains("gives up any records of orders-0 that", StringComparison.Ordinal));
    }
}
