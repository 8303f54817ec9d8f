using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// Formats a row as sorted path=value pairs, omitting nulls, so that rows from different readers can be compared.
/// </summary>
internal static class RowCells
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static string Of(object? row) => string.Join(" | ", CellsOf("", row).Order(StringComparer.Ordinal));

    /// <summary>Converts a value that Trino or pyiceberg has printed. A struct is an array of its fields.</summary>
    /// <param name="type">The value's type, from the table's metadata JSON.</param>
    public static object? Parse(JsonNode type, JsonNode? json) =>
        json is null ? null : (string)((type as JsonObject)?["type"] ?? type)! switch
        {
            "struct" => type["fields"]!.AsArray().Zip(json.AsArray())
                .ToDictionary(
                    pair => (object)(string)pair.First!["name"]!, pair => Parse(pair.First!["type"]!, pair.Second)),
            "list" => json.AsArray().Select(item => Parse(type["element"]!, item)).ToList(),
            "map" =>
                json.AsObject().ToDictionary(entry => (object)entry.Key, entry => Parse(type["value"]!, entry.Value)),
            "boolean" => (bool)json,
            "int" or "long" => (long)json,
            "float" => float.Parse($"{json}", Invariant),
            "double" => double.Parse($"{json}", Invariant),
            "string" => $"{json}",
            "binary" => Convert.FromBase64String($"{json}"),
            "date" => DateOnly.Parse($"{json}", Invariant),
            "time" => TimeOnly.Parse($"{json}", Invariant),
            "timestamptz" =>
                DateTimeOffset.Parse($"{json}".Replace(" UTC", "Z", StringComparison.Ordinal), Invariant).UtcDateTime,
            _ => BigDecimal.Parse($"{json}"),
        };

    private static IEnumerable<string> CellsOf(string path, object? value) => value switch
    {
        null => [],
        Struct fields => fields.Schema.Fields.SelectMany(field => CellsOf($"{path}/{field.Name}", fields[field.Name])),
        IReadOnlyDictionary<object, object?> map =>
            map.SelectMany(entry => CellsOf($"{path}/{entry.Key}", entry.Value)),
        IReadOnlyList<object?> items => items.SelectMany((item, index) => CellsOf($"{path}/{index}", item)),
        // Round-trip through UTF-8, which replaces lone surrogates.
        string text => [$"{path}={Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text))}"],
        byte[] bytes => [$"{path}={Convert.ToHexString(bytes)}"],
        DateOnly or TimeOnly or DateTime => [$"{path}={value:O}"],
        _ => [string.Create(Invariant, $"{path}={value}")],
    };
}
