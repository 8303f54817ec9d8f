using Milena.Operations.Diagnostics;
using Milena.Security;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class SecuritySetupTests
{
    [Fact]
    public void Brokers_with_the_same_gap_share_a_finding()
    {
        var lenient = new SecurityGaps { IsLenient = true };
        var facts = new Facts
        {
            Brokers =
            [
                CreateBroker(1, lenient),
                CreateBroker(2, lenient with { OpenDirectories = ["/var/lib/my data"] }),
                CreateBroker(3, new SecurityGaps()),
                CreateBroker(4, gaps: null),
            ],
        };

        Assert.Collection(
            new SecuritySetup().Check(facts),
            finding => Assert.EndsWith("Brokers: 1, 2.", finding.Problem, StringComparison.Ordinal),
            finding => Assert.EndsWith("chmod o-rwx '/var/lib/my data'", finding.Remedy, StringComparison.Ordinal));
    }

    [Fact]
    public void Open_ports_between_nodes_and_services_without_a_host_check_are_named()
    {
        var gaps = new SecurityGaps { HasOpenClusterPorts = true, ServicesWithoutHostCheck = ["connectors"] };

        Assert.Collection(
            new SecuritySetup().Check(new Facts { Brokers = [CreateBroker(1, gaps)] }),
            finding => Assert.Contains("milena.cluster-login", finding.Remedy, StringComparison.Ordinal),
            finding => Assert.Contains("(DNS rebinding): connectors.", finding.Problem, StringComparison.Ordinal));
    }

    private static BrokerFacts CreateBroker(int id, SecurityGaps? gaps) =>
        new(id) { Report = new NodeReport { SecurityGaps = gaps } };
}
