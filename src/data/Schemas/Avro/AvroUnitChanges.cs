namespace Milena.Schemas;

/// <summary>
/// Finds the fields whose logical type or scale differs between two Avro schemas. Schema resolution ignores both, so
/// such schemas are compatible although the same bytes mean another value.
/// </summary>
/// <remarks>
/// Removing a unit counts as a change, because a later version could add another unit. Adding one does not count.
/// </remarks>
internal static class AvroUnitChanges
{
    /// <summary>The sentence that follows a description of changes.</summary>
    public const string Consequence = "Readers that use another version than the writer may get wrong values.";

    private const int MaxComparedPairs = 100_000;
    private const int MaxNamedChanges = 10;

    /// <returns>A phrase that lists the first changes; null if there are none, and for other formats.</returns>
    public static string? Describe(ParsedSchema? older, ParsedSchema? newer)
    {
        var changes = FindChanges(older, newer).Take(MaxNamedChanges).ToList();
        return changes.Count > 0 ? string.Join(", ", changes) : null;
    }

    /// <param name="olderName">Such as <c>version 2</c>.</param>
    /// <returns>Two sentences about the newer schema; null if it changes no unit.</returns>
    public static string? CreateWarning(ParsedSchema? older, string olderName, ParsedSchema newer) =>
        Describe(older, newer) is { } changes
            ? $"Since {olderName}, this schema changes {changes}. {Consequence}"
            : null;

    private static IEnumerable<string> FindChanges(ParsedSchema? older, ParsedSchema? newer)
    {
        if (older is not AvroSchema before || newer is not AvroSchema after)
        {
            yield break;
        }

        var pending = new Queue<Pair>([new Pair("the root", before.Type, after.Type)]);
        var compared = new HashSet<(AvroType, AvroType)>();
        while (compared.Count + pending.Count < MaxComparedPairs && pending.TryDequeue(out var pair))
        {
            if (!compared.Add((pair.Older, pair.Newer)))
            {
                continue;
            }

            var oldUnit = DescribeUnit(pair.Older);
            var newUnit = DescribeUnit(pair.Newer);
            if (oldUnit is not null && newUnit is not null && oldUnit != newUnit)
            {
                yield return $"{pair.Field} from {oldUnit} to {newUnit}";
            }
            else if (newUnit is null && LosesUnit(pair))
            {
                yield return $"{pair.Field} from {oldUnit} to plain {pair.Newer.BranchName}";
            }

            foreach (var part in PairParts(pair).Take(MaxComparedPairs))
            {
                pending.Enqueue(part);
            }
        }
    }

    private static string? DescribeUnit(AvroType type) =>
        type.LogicalType == "decimal" ? $"decimal with scale {type.NumberOf("scale") ?? 0}" : type.LogicalType;

    /// <summary>
    /// Whether the older type is a date, time or decimal whose raw value the newer type takes over. Other logical
    /// types, such as uuid, have no unit. Avro ignores a logical type on the wrong type, such as a date on a string.
    /// </summary>
    private static bool LosesUnit(Pair pair) => pair.Older.Kind switch
    {
        AvroKind.Int or AvroKind.Long => AvroLogicalText.GetNanosecondsPerUnit(pair.Older) > 0
            && pair.Newer.Kind is AvroKind.Int or AvroKind.Long or AvroKind.Float or AvroKind.Double,
        AvroKind.Bytes or AvroKind.Fixed => pair.Older.LogicalType == "decimal"
            && pair.Newer.Kind is AvroKind.Bytes or AvroKind.Fixed or AvroKind.String,
        _ => false,
    };

    private static IEnumerable<Pair> PairParts(Pair pair)
    {
        if (pair.Older.Kind == AvroKind.Union)
        {
            return pair.Older.Parts.Select(branch => pair with { Older = branch });
        }

        return pair.Newer.Kind switch
        {
            AvroKind.Union => PairWithBranch(pair),
            AvroKind.Record => pair.Newer.Fields.SelectMany(field => PairWithOlderField(pair, field)),
            _ => pair.Older.Parts.Zip(pair.Newer.Parts, (older, newer) => new Pair(pair.Field, older, newer)),
        };
    }

    private static IEnumerable<Pair> PairWithBranch(Pair pair)
    {
        var index = pair.Newer.FindBranch(pair.Older.BranchName);
        if (index < 0 && pair.Older.Kind == AvroKind.Int)
        {
            index = pair.Newer.FindBranch("long");
        }

        return index < 0 ? [] : [pair with { Newer = pair.Newer.Parts[index] }];
    }

    private static IEnumerable<Pair> PairWithOlderField(Pair records, AvroField field) =>
        field.Aliases.Prepend(field.Name)
            .Where(records.Older.FieldsByName.ContainsKey)
            .Select(name => records.Older.FieldsByName[name].Type)
            .Select(older => new Pair($"{records.Newer.BranchName}.{field.Name}", older, field.Type));

    private sealed record Pair(string Field, AvroType Older, AvroType Newer);
}
