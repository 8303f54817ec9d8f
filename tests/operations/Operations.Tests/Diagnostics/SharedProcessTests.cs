using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class SharedProcessTests
{
    [Fact]
    public void Only_the_brokers_of_a_cluster_that_run_work_without_a_child_are_named()
    {
        var shared = new NodeReport { LacksChildProcess = true, HasConnectors = true };
        var facts = new Facts
        {
            Brokers =
            [
                new(1) { Report = shared },
                new(2) { Report = shared with { LacksChildProcess = false } },
                new(3) { Report = shared with { HasConnectors = false } },
            ],
            Connectors = new([new ConnectorFacts("copy", Condition.Running)]),
        };
        var check = new SharedProcesses();

        Assert.EndsWith(": 1.", Assert.Single(check.Check(facts)).Problem, StringComparison.Ordinal);
        Assert.Empty(check.Check(facts with { Connectors = new([]) }));
        Assert.Empty(check.Check(facts with { Brokers = [facts.Brokers[0]] }));
    }
}
