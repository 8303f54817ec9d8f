namespace Milena.Operations.Diagnostics;

/// <summary>Finds nodes that have lately lost audit events or entries of SQL's processing log.</summary>
internal sealed class LostLogEntries : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from log in broker.Report?.LostLogEntries ?? new Dictionary<string, long>()
        select new Finding(
            Danger.Warning,
            $"Broker {broker.Id} has lost entries of the {log.Key}, {log.Value} since its start.",
            "Read the reason in its log: the topic takes no records, or a client or query causes too many. "
                + "To see whether a topic is the cause: milena topic list --unhealthy")
        { About = $"{broker.Id} {log.Key}", Subject = Subject.Broker(broker.Id) };
}
