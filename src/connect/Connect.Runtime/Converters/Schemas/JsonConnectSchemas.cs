using System.Globalization;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Finds Connect's schema of a JSON Schema.</summary>
/// <param name="isOptionalUnlessRequired">Whether properties may be missing that the schema does not require.</param>
internal sealed class JsonConnectSchemas(JsonSchemaValues values, bool isOptionalUnlessRequired)
{
    private readonly TypeNesting<JsonSchemaNode, Schema> _nesting = new(ConnectForm.Connect);

    /// <exception cref="DataException">Connect has no such type.</exception>
    public Schema Of(JsonSchemaNode node) => _nesting.Find(node, node.Json.TextOf("title") ?? "of the schema", () => Make(node));

    private Schema Make(JsonSchemaNode node)
    {
        var text = node.Json.TextOf(JsonSchemaNames.Type);
        switch (node.Kind)
        {
            case JsonSchemaKind.Boolean:
                return WithMetaData(node, Schema.Boolean);
            case JsonSchemaKind.String:
                return WithMetaData(node, text == JsonSchemaNames.Bytes ? Schema.Bytes : Schema.String);
            case JsonSchemaKind.Number:
                return WithMetaData(node, text switch
                {
                    "int8" => Schema.Int8,
                    "int16" => Schema.Int16,
                    "int32" => Schema.Int32,
                    "int64" => Schema.Int64,
                    "float32" => Schema.Float32,
                    "float64" => Schema.Float64,
                    JsonSchemaNames.Bytes => Schema.Bytes,
                    _ => node.IsInteger ? Schema.Int64 : Schema.Float64,
                });
            case JsonSchemaKind.Enum or JsonSchemaKind.Const:
                return OfValues(node);
            case JsonSchemaKind.Array:
                return WithMetaData(node, OfArray(node));
            case JsonSchemaKind.Object:
                return WithMetaData(node, OfObject(node));
            case JsonSchemaKind.AllOf:
                return OfAll(node);
            case JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf:
                return OfAlternatives(node);
            default:
                throw new DataException($"Connect has no type for the JSON Schema {Short(node)}");
        }
    }

    private static string Short(JsonSchemaNode node) =>
        JsonSchema.TextOf(node.Json) is { Length: > 200 } text ? $"{text[..200]}…" : JsonSchema.TextOf(node.Json);

    private Schema OfArray(JsonSchemaNode node)
    {
        var items = node.At(node.Json["items"]);
        return node.Json.TextOf(JsonSchemaNames.Type) == JsonSchemaNames.Map && items.Json["properties"] is { } pair
            ? Schema.OfMap(Of(node.At(pair[JsonSchemaNames.Key])), Of(node.At(pair[JsonSchemaNames.Value])))
            : Schema.OfArray(Of(items));
    }

    /// <summary>An object without named properties is a map, because other serializers write dictionaries that way.</summary>
    private Schema OfObject(JsonSchemaNode node)
    {
        var properties = node.Json["properties"]?.Members;
        if (node.Json.TextOf(JsonSchemaNames.Type) == JsonSchemaNames.Map
            || (properties is null or { Count: 0 } && node.Json["additionalProperties"]?.Kind == JsonKind.Object))
        {
            return Schema.OfMap(Schema.String, Of(node.At(node.Json["additionalProperties"])));
        }

        var required = node.Json["required"]?.Items.Select(name => name.Text).ToHashSet() ?? [];
        var fields = properties?.Select(
            (one, place) => (Place: IndexOf(one.Value) ?? place, Field: new Field(one.Key, OfProperty(one.Key, one.Value))))
            .OrderBy(one => one.Place).Select(one => one.Field);
        return Schema.OfStruct(null, [.. fields ?? []]);

        Schema OfProperty(string name, JsonData schema) =>
            Of(node.At(schema)) is var found && isOptionalUnlessRequired && !required.Contains(name) ? found.Optional() : found;
    }

    private static int? IndexOf(JsonData schema) =>
        schema[JsonSchemaNames.Index] is { Kind: JsonKind.Number } index && int.TryParse(index.Text, CultureInfo.InvariantCulture, out var place)
            ? place
            : null;

    private Schema OfValues(JsonSchemaNode node)
    {
        var allowed = node.Json["enum"]?.Items ?? [node.Json["const"]!];
        var known = allowed.Where(value => value.Kind != JsonKind.Null).ToList();
        var schema = known.Count > 0 && known.All(value => value.Kind == known[0].Kind) ? known[0].Kind switch
        {
            JsonKind.Text => Schema.String with
            {
                Parameters = known.Select(value => KeyValuePair.Create($"{JsonSchemaNames.Enum}.{value.Text}", value.Text))
                    .Prepend(KeyValuePair.Create(JsonSchemaNames.Enum, "")).DistinctBy(one => one.Key).ToDictionary(),
            },
            JsonKind.Number => known.All(value => long.TryParse(value.Text, CultureInfo.InvariantCulture, out _)) ? Schema.Int64 : Schema.Float64,
            JsonKind.Boolean => Schema.Boolean,
            _ => null,
        } : null;
        return WithMetaData(node, schema ?? throw new DataException($"Connect has no type for the values of the JSON Schema {Short(node)}")) with
        {
            IsOptional = known.Count < allowed.Count
        };
    }

    /// <summary>Several schemas for one value: usually a type and its bounds, or an object and the object that it extends.</summary>
    private Schema OfAll(JsonSchemaNode node)
    {
        var parts = node.Parts.Where(part => part.Kind is not (JsonSchemaKind.Any or JsonSchemaKind.Not or JsonSchemaKind.Conditional)).ToList();
        if (parts.Find(part => part.Kind is JsonSchemaKind.Enum) is { } values)
        {
            return Of(values);
        }

        var schemas = parts.Select(Of).ToList();
        return schemas switch
        {
            [var only] => only,
            [] => throw new DataException($"Connect has no type for the JSON Schema {Short(node)}"),
            _ when schemas.All(schema => schema.Type == SchemaType.Struct) =>
                schemas[^1] with { Fields = [.. schemas.SelectMany(schema => schema.Fields).DistinctBy(field => field.Name)] },
            _ when schemas.All(schema => schema.Type == schemas[0].Type) => schemas[0],
            _ => throw new DataException($"Connect has no type for several at once: {Short(node)}"),
        };
    }

    private Schema OfAlternatives(JsonSchemaNode node)
    {
        var alternatives = node.Parts.Where(part => part.Kind != JsonSchemaKind.Null).ToList();
        var hasNull = alternatives.Count < node.Parts.Count;
        var schema = alternatives is [var only] ? Of(only)
            : WithMetaData(
                node,
                Schema.OfStruct(
                    null, [.. alternatives.Select((part, i) => new Field($"{JsonSchemaNames.OneOf}.field.{i}", Of(part).Optional()))])) with
            {
                Name = JsonSchemaNames.OneOf
            };
        return hasNull ? schema.Optional() : schema;
    }

    private Schema WithMetaData(JsonSchemaNode node, Schema schema)
    {
        var json = node.Json;
        schema = schema with
        {
            Name = json.TextOf("title") ?? schema.Name,
            Version = json[JsonSchemaNames.Version] is { Kind: JsonKind.Number } version
                    && int.TryParse(version.Text, CultureInfo.InvariantCulture, out var number)
                ? number
                : null,
            Doc = json.TextOf("description"),
            Parameters = json[JsonSchemaNames.Parameters] is { Kind: JsonKind.Object } given
                ? given.Members.ToDictionary(one => one.Key, one => one.Value.Text)
                : schema.Parameters,
        };
        if (json["default"] is not { Kind: not JsonKind.Null } otherwise)
        {
            return schema;
        }

        using var document = JsonDocument.Parse(JsonSchema.TextOf(otherwise));
        return schema.WithDefault(values.Read(schema, document.RootElement));
    }
}
