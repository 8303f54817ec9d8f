using System.Globalization;
using Milena.Connect.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>Converts structs, maps and arrays to JSON strings, because columns have no type for them.</summary>
internal static class JsonText
{
    private static readonly PlainJson Json =
        new()
        {
            Times = JsonTimes.Text,
            Floats = JsonFloats.Shortest,
            Maps = JsonMaps.Objects,
            ReplacesLoneSurrogates = true,
        };

    public static string Serialize(object? value, Schema? schema = null) => Json.ToText(schema, value);

    /// <summary>
    /// Converts a map, as schemaless JSON produces it, to a struct with one field per entry. Other values are
    /// unchanged.
    /// </summary>
    public static object? ConvertMapToStruct(object? value)
    {
        if (value is not IReadOnlyDictionary<object, object?> map)
        {
            return value;
        }

        var fields = map
            .Select(pair => (
                Name: Convert.ToString(pair.Key, CultureInfo.InvariantCulture)!,
                Value: SerializeIfNested(pair.Value)))
            .ToList();
        var result = new Struct(
            Schema.OfStruct(
                null, [.. fields.Select(field => new Field(field.Name, InferSchema(field.Value).Optional()))]));
        foreach (var (name, item) in fields)
        {
            result[name] = item;
        }

        return result;
    }

    public static Schema InferSchema(object? value) =>
        value is null or Struct ? Schema.String : PlainSchemas.Find(value) ?? Schema.String;

    private static object? SerializeIfNested(object? value) =>
        value is Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> ? Serialize(value) : value;
}
