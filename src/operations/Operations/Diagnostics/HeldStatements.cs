namespace Milena.Operations.Diagnostics;

/// <summary>Finds SQL servers that cannot apply a statement, and so apply none of the later ones.</summary>
internal sealed class HeldStatements : ICheck
{
    private const string Remedy = "Its log has the error. Upgrade it, or give it what it lacks: it then continues by "
        + "itself. Until then, send statements to other nodes.";

    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.HeldStatement is { } local)
        {
            yield return new Finding(Danger.Warning, $"On this node, SQL {local}.", Remedy);
        }

        foreach (var broker in facts.Brokers)
        {
            if (broker.Report?.HeldStatement is { } held)
            {
                yield return new Finding(Danger.Warning, $"On broker {broker.Id}, SQL {held}.", Remedy)
                {
                    About = $"{broker.Id}",
                    Subject = Subject.Broker(broker.Id),
                };
            }
        }
    }
}
