using System.Text.Json;

namespace Milena.Operations.Sql;

/// <summary>Infers SQL columns from a sample of JSON objects.</summary>
internal static class JsonColumns
{
    /// <summary>An object with more fields than this is assumed to be a map keyed by data, such as ids.</summary>
    private const int MaxFields = 200;

    private const int MaxLevels = 8;

    private static readonly string[] PseudoColumns =
        ["ROWKEY", "ROWTIME", "ROWPARTITION", "ROWOFFSET", "WINDOWSTART", "WINDOWEND"];

    /// <returns>Definitions such as <c>`AMOUNT` DOUBLE</c>, in the order in which the fields first occur.</returns>
    public static IEnumerable<string> Of(IEnumerable<JsonElement> objects) =>
        DefineColumns(GroupValuesByField(objects).Take(MaxFields), PseudoColumns, level: 0);

    private static List<IGrouping<string, JsonElement>> GroupValuesByField(IEnumerable<JsonElement> objects) =>
    [
        .. objects.SelectMany(element => element.EnumerateObject()).Where(field => field.Name.Length > 0)
        .GroupBy(field => field.Name, field => field.Value)
    ];

    private static IEnumerable<string> DefineColumns(
        IEnumerable<IGrouping<string, JsonElement>> fields, string[] reservedNames, int level)
    {
        foreach (var sameName in fields.GroupBy(field => field.Key.ToUpperInvariant()))
        {
            // Convert names to upper case so that they can be typed without quotes, unless that causes a collision.
            var canUseUpperCase = sameName.Count() == 1 && !reservedNames.Contains(sameName.Key);
            foreach (var field in sameName.Where(field => !reservedNames.Contains(field.Key)))
            {
                var name = canUseUpperCase ? sameName.Key : field.Key;
                yield return $"`{name.Replace("`", "``", StringComparison.Ordinal)}` {InferType(field, level)}";
            }
        }
    }

    /// <summary>Infers a SQL type. Mixed or unknown types become STRING, which accepts any JSON.</summary>
    private static string InferType(IEnumerable<JsonElement> samples, int level)
    {
        var values = samples.Where(value => value.ValueKind != JsonValueKind.Null).ToList();
        var kinds = values.Select(
            value => value.ValueKind == JsonValueKind.False ? JsonValueKind.True : value.ValueKind)
            .Distinct()
            .ToList();
        if (kinds.Count != 1 || level >= MaxLevels)
        {
            return "STRING";
        }

        return kinds[0] switch
        {
            JsonValueKind.True => "BOOLEAN",
            JsonValueKind.Number when values.TrueForAll(value => value.TryGetInt64(out _)) => "BIGINT",
            // A DOUBLE would drop digits of whole numbers that are too long for a BIGINT.
            JsonValueKind.Number when values.Exists(value => value.GetRawText().AsSpan().ContainsAny(".eE")) =>
                "DOUBLE",
            JsonValueKind.Array => $"ARRAY<{InferType(values.SelectMany(value => value.EnumerateArray()), level + 1)}>",
            JsonValueKind.Object when GroupValuesByField(values) is { Count: > 0 and <= MaxFields } fields =>
                $"STRUCT<{string.Join(", ", DefineColumns(fields, [], level + 1))}>",
            JsonValueKind.Object => "MAP<STRING, STRING>",
            _ => "STRING",
        };
    }
}
