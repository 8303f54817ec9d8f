namespace Milena.Operations.Diagnostics;

/// <summary>Finds nodes that have lately lost entries of SQL's processing log.</summary>
internal sealed class LostLogEntries : ICheck
{
    private const string Remedy = "Read the reason in its log: the topic takes no records, or a query causes "
        + "too many. To see whether a topic is the cause: milena topic list --unhealthy";

    public IEnumerable<Finding> Check(Facts facts) => CheckThisNode(facts).Concat(CheckBrokers(facts));

    private static IEnumerable<Finding> CheckThisNode(Facts facts) =>
        facts.LostLogEntries.Select(log => CreateFinding("This node", log) with { About = log.Key });

    private static IEnumerable<Finding> CheckBrokers(Facts facts) =>
        from broker in facts.Brokers
        from log in broker.Report?.LostLogEntries ?? new Dictionary<string, long>()
        select CreateFinding($"Broker {broker.Id}", log) with
        {
            About = $"{broker.Id} {log.Key}",
            Subject = Subject.Broker(broker.Id),
        };

    private static Finding CreateFinding(string node, KeyValuePair<string, long> log) =>
        new(Danger.Warning, $"{node} has lost entries of the {log.Key}, {log.Value} since its start.", Remedy);
}
