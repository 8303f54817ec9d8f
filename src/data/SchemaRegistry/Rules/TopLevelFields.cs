using System.Text.Json;
using Google.Protobuf.Reflection;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>The checks of a schema's fields that <c>validateFields</c> turns on.</summary>
internal static class TopLevelFields
{
    /// <summary>A property of the metadata: names, separated by commas, that no field may have.</summary>
    private const string ReservedNamesProperty = "confluent:reserved";

    /// <summary>Names with this prefix are reserved for the registry's clients.</summary>
    private const string ReservedPrefix = "$$";

    /// <param name="previous">The newest version before the schema; null for none.</param>
    /// <returns>The problems; empty if there are none.</returns>
    public static IEnumerable<string> FindProblems(ParsedSchema schema, JsonElement? metadata, SchemaVersion? previous)
    {
        var reserved = GetReservedNames(metadata);
        var fields = GetFieldNames(schema).ToHashSet();
        return
        [
            .. GetReservedNames(previous?.Metadata)
                .Except(reserved)
                .Select(name => $"The field name {name} is reserved in the previous version, and must stay so"),
            .. reserved.Where(fields.Contains).Select(name => $"The field {name} has a reserved name"),
            .. fields.Where(name => name.StartsWith(ReservedPrefix, StringComparison.Ordinal))
                .Select(name => $"The field {name} begins with {ReservedPrefix}"),
        ];
    }

    private static List<string> GetReservedNames(JsonElement? metadata) =>
        [
            .. (DataContract.FindProperty(metadata, ReservedNamesProperty) ?? "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Distinct()
        ];

    private static IEnumerable<string> GetFieldNames(ParsedSchema schema)
    {
        if (schema.Format == SchemaFormat.Protobuf)
        {
            var descriptor = FileDescriptorProto.Parser.ParseFrom(
                Convert.FromBase64String(schema.TextAs("serialized")));
            return descriptor.MessageType.Take(1)
                .SelectMany(message => message.Field)
                .Select(field => field.Name);
        }

        using var document = JsonDocument.Parse(
            schema.CanonicalText, new JsonDocumentOptions { MaxDepth = SchemaText.MaxDepth * 2 });
        var root = document.RootElement;
        if (root.ValueKind != JsonValueKind.Object)
        {
            return [];
        }

        return schema.Format == SchemaFormat.Avro ? GetAvroFieldNames(root) : GetJsonPropertyNames(root);
    }

    private static List<string> GetAvroFieldNames(JsonElement schema)
    {
        if (!schema.TryGetProperty("fields", out var fields))
        {
            return [];
        }

        return [.. fields.EnumerateArray().Select(field => field.GetProperty("name").GetString()!)];
    }

    private static List<string> GetJsonPropertyNames(JsonElement schema)
    {
        if (!schema.TryGetProperty("properties", out var properties) || properties.ValueKind != JsonValueKind.Object)
        {
            return [];
        }

        return [.. properties.EnumerateObject().Select(field => field.Name)];
    }
}
