namespace Milena.Operations.Diagnostics;

/// <summary>Finds share groups whose dead-letter topic does not take their records.</summary>
internal sealed class UnwrittenDeadLetters : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Brokers
        .Where(broker => broker.Responds)
        .SelectMany(broker => broker.Report?.UnwrittenDeadLetters ?? [])
        .OrderBy(letter => letter.Partition, StringComparer.Ordinal)
        .DistinctBy(letter => letter.Group)
        .Select(CreateFinding);

    private static Finding CreateFinding(DeadLetterFacts letter)
    {
        var problem = $"The share group {letter.Group} cannot write dead letters to {letter.Topic}, "
            + $"which stalls {letter.Partition}: {Checks.EndSentence(letter.Problem)}";
        var remedy = "Remove that cause, and the group continues by itself. To see its lag: "
            + $"milena group describe {Checks.QuoteForShell(letter.Group)}";
        return new Finding(Danger.Warning, problem, remedy)
        {
            About = letter.Group,
            Subject = new(SubjectKind.Group, letter.Group),
        };
    }
}
