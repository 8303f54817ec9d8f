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

    [Theory]
    [InlineData(SubjectKind.Connector, false)]
    [InlineData(SubjectKind.Query, false)]
    [InlineData(SubjectKind.Broker, true)]
    public void A_public_finding_has_no_text_that_may_quote_a_record(SubjectKind kind, bool keepsText)
    {
        var finding = new Finding(Danger.Serious, "It fails at 4711.", "Skip 4711.") { Subject = new(kind, "a") };

        Assert.Equal(keepsText, $"{finding.WithoutRecords("Failed a")}".Contains("4711", StringComparison.Ordinal));
    }

    private static BrokerFacts CreateBroker(int id, SecurityGaps? gaps) =>
        new(id) { Report = new NodeReport { SecurityGaps = gaps } };
}
