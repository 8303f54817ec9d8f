namespace Milena.Operations.Tests.Releases;

/// <summary>What a node says about its state: lines of text, by subject.</summary>
internal sealed class Facts() : SortedDictionary<string, string[]>(StringComparer.Ordinal)
{
    public void AddSorted(string subject, IEnumerable<string> lines) =>
        Add(subject, [.. lines.Order(StringComparer.Ordinal)]);

    /// <summary>Describes each of these subjects that has other lines in <paramref name="expected"/>.</summary>
    /// <returns>An empty text if there is none.</returns>
    public string DescribeDifferences(Facts expected) => string.Concat(
        from fact in this
        let expectedLines = expected[fact.Key]
        where !fact.Value.SequenceEqual(expectedLines)
        select $"{fact.Key}\n  expected:{Indent(expectedLines)}\n  found:{Indent(fact.Value)}\n");

    private static string Indent(string[] lines) => string.Concat(lines.Select(line => $"\n    {line}"));
}
