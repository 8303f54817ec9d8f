namespace Milena.Operations.Diagnostics;

/// <summary>Finds the brokers of a cluster that run connectors or queries in their own process.</summary>
/// <remarks>A single node is mostly a developer's, where a second process would only cost memory.</remarks>
internal sealed class SharedProcesses : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var brokers = facts.Brokers
            .Where(broker => broker.Report is { LacksChildProcess: true } report && RunsWork(report, facts))
            .Select(broker => $"{broker.Id}")
            .ToList();
        if (facts.Brokers.Count < 2 || brokers.Count == 0)
        {
            return [];
        }

        return [new(
            Danger.Notice,
            "Connectors or queries run in the process of these brokers, so their garbage collections pause producers, "
                + $"and a plug-in's crash ends the broker: {Checks.Names(brokers)}.",
            "Set milena.services.child-process=true, and double a memory limit (docs/operate/isolation.md). "
                + "To keep one process, set it to false.")];
    }

    private static bool RunsWork(NodeReport report, Facts facts) =>
        (report.HasConnectors && facts.Connectors.Items.Count > 0)
        || (report.HasQueries && facts.Queries.Items.Count > 0);
}
