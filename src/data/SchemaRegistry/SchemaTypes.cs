using Milena.Schemas;

namespace Milena.SchemaRegistry;

/// <summary>Maps between the API's <c>schemaType</c> names and <see cref="SchemaFormat"/>.</summary>
internal static class SchemaTypes
{
    public const string Avro = "AVRO";

    private static readonly Dictionary<string, SchemaFormat> Formats =
        new() { ["JSON"] = SchemaFormat.Json, ["PROTOBUF"] = SchemaFormat.Protobuf, [Avro] = SchemaFormat.Avro };

    public static IReadOnlyList<string> All { get; } = [.. Formats.Keys];

    public static SchemaFormat? Find(string? name)
    {
        if (string.IsNullOrEmpty(name))
        {
            return SchemaFormat.Avro;
        }

        return Formats.TryGetValue(name, out var format) ? format : null;
    }

    /// <summary>The type's name in records and responses; null for Avro, which is omitted there.</summary>
    public static string? GetStoredName(SchemaFormat format) =>
        format == SchemaFormat.Avro ? null : Formats.First(pair => pair.Value == format).Key;
}
