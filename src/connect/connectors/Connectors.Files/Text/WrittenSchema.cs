using System.Globalization;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Schemas as users write them for this connector: <c>{"name": "User", "type": "STRUCT", "fieldSchemas": {"id":
/// {"type": "INT64", "isOptional":
/// false}}}</c>.
/// </summary>
internal static class WrittenSchema
{
    private const string Example =
        """A schema is written as {"type": "STRUCT", "fieldSchemas": {"id": {"type": "INT64"}}}.""";

    private static readonly Dictionary<string, SchemaType> LogicalTypesByName = new()
    {
        [LogicalTypes.Date] = SchemaType.Int32,
        [LogicalTypes.Time] = SchemaType.Int32,
        [LogicalTypes.Timestamp] = SchemaType.Int64,
        [LogicalTypes.Decimal] = SchemaType.Bytes,
    };

    /// <exception cref="DataException">The text is not such a schema, or does not describe a struct.</exception>
    public static Schema Read(string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text, PlainJsonFormat.LenientOptions);
            var schema = Read(json.RootElement, "the schema");
            if (schema.Type != SchemaType.Struct)
            {
                throw new DataException($"The schema must be of the type STRUCT, and it is {schema}.");
            }

            return schema;
        }
        catch (JsonException e)
        {
            throw new DataException($"The schema is no JSON: {e.Message}", e);
        }
    }

    private static Schema Read(JsonElement json, string place)
    {
        if (json.ValueKind != JsonValueKind.Object
            || !json.TryGetProperty("type", out var type)
            || type.ValueKind != JsonValueKind.String)
        {
            throw new DataException($"There is no type in {place}. {Example}");
        }

        if (!Enum.TryParse<SchemaType>(type.GetString(), ignoreCase: true, out var schemaType))
        {
            throw new DataException(
                $"'{type.GetString()}' is no type ({place}). Types are {string.Join(", ", Enum.GetNames<SchemaType>()).ToUpperInvariant()}.");
        }

        var name = FindString(json, "name");
        if (name is not null && LogicalTypesByName.TryGetValue(name, out var physical) && physical != schemaType)
        {
            throw new DataException($"{name} needs the type {physical.ToString().ToUpperInvariant()} ({place}).");
        }

        var schema = new Schema(schemaType)
        {
            Name = name,
            Doc = FindString(json, "doc"),
            Version = ReadVersion(json),
            IsOptional = json.TryGetProperty("isOptional", out var optional)
                && optional.ValueKind == JsonValueKind.True,
            Parameters = GetMembers(json, "parameters")
                .ToDictionary(member => member.Name, member => member.Value.ToString()),
            KeySchema = ReadNestedSchema("keySchema"),
            ValueSchema = ReadNestedSchema("valueSchema"),
            Fields = [.. GetMembers(json, "fieldSchemas").Select(ReadField)],
        };
        if (name == LogicalTypes.Decimal)
        {
            // Called only to validate the scale parameter.
            _ = LogicalTypes.ScaleOf(schema);
        }

        if (json.TryGetProperty("defaultValue", out var defaultValue) && defaultValue.ValueKind != JsonValueKind.Null)
        {
            return schema.WithDefault(ParseDefault(schema, defaultValue, place));
        }

        return schema;

        Schema? ReadNestedSchema(string property) =>
            json.TryGetProperty(property, out var inner) && inner.ValueKind == JsonValueKind.Object
                ? Read(inner, place)
                : null;
    }

    private static Field ReadField(JsonProperty member) =>
        new(member.Name, Read(member.Value, $"the field '{member.Name}'"));

    private static int? ReadVersion(JsonElement json) =>
        json.TryGetProperty("version", out var version) && version.TryGetInt32(out var number) ? number : null;

    private static JsonProperty[] GetMembers(JsonElement json, string property)
    {
        if (!json.TryGetProperty(property, out var value) || value.ValueKind != JsonValueKind.Object)
        {
            return [];
        }

        return [.. value.EnumerateObject()];
    }

    private static object ParseDefault(Schema schema, JsonElement json, string place)
    {
        var text = json.ToString();
        try
        {
            return (schema.Name, schema.Type) switch
            {
                (not null, not SchemaType.String) =>
                    throw new DataException($"A default is not supported for {schema} ({place})."),
                (_, SchemaType.String) => text,
                (_, SchemaType.Boolean) => bool.Parse(text),
                (_, SchemaType.Int8) => sbyte.Parse(text, CultureInfo.InvariantCulture),
                (_, SchemaType.Int16) => short.Parse(text, CultureInfo.InvariantCulture),
                (_, SchemaType.Int32) => int.Parse(text, CultureInfo.InvariantCulture),
                (_, SchemaType.Int64) => long.Parse(text, CultureInfo.InvariantCulture),
                (_, SchemaType.Float32) => float.Parse(text, CultureInfo.InvariantCulture),
                (_, SchemaType.Float64) => double.Parse(text, CultureInfo.InvariantCulture),
                _ => throw new DataException($"A default is not supported for {schema} ({place})."),
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new DataException($"The default {text} is no {schema} ({place}).", e);
        }
    }

    private static string? FindString(JsonElement json, string property) =>
        json.TryGetProperty(property, out var value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;
}
