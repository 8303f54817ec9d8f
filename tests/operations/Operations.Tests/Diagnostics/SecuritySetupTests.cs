using Milena.Operations.Diagnostics;
using Milena.Security;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class SecuritySetupTests
{
    [Fact]
    public void Brokers_with_the_same_gap_share_a_finding()
    {
        var open = new SecurityGaps { HasOpenClusterPorts = true };
        var facts = new Facts
        {
            Brokers =
            [
                CreateBroker(1, open),
                CreateBroker(2, open with { ExternalSuperUsers = ["root"] }),
                CreateBroker(3, new SecurityGaps()),
                CreateBroker(4, gaps: null),
            ],
        };

        Assert.Collection(
            new SecuritySetup().Check(facts),
            finding => Assert.EndsWith("Brokers: 1, 2.", finding.Problem, StringComparison.Ordinal),
            finding => Assert.EndsWith("root. Brokers: 2.", finding.Problem, StringComparison.Ordinal));
    }

    private static BrokerFacts CreateBroker(int id, SecurityGaps? gaps) =>
        new(id) { Report = new NodeReport { SecurityGaps = gaps } };
}
