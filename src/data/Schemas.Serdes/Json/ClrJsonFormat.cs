using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization.Metadata;

namespace Milena.Schemas.Serdes;

/// <summary>JSON for .NET types, by <c>System.Text.Json</c>.</summary>
internal sealed class ClrJsonFormat<T> : DataFormat<T>
{
    private static readonly JsonSchemaExporterOptions ExporterOptions = new()
    {
        // The root type has no nullability annotation, and its schema must not allow null.
        TreatNullObliviousAsNonNullable = true,
        TransformSchemaNode = CheckAndTransformNode,
    };

    private readonly JsonTypeInfo<T> _type;
    private readonly ValueSchema _schema;

    public ClrJsonFormat(JsonSerializerOptions? options, SchemaDefinition? schema)
    {
        options ??= JsonSerializerOptions.Default;
        options.MakeReadOnly(populateMissingResolver: true);
        _type = (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
        var definition = schema
            ?? new SchemaDefinition(SchemaFormat.Json, SerializeWithTitle(_type.GetJsonSchemaAsNode(ExporterOptions)));
        _schema = new ValueSchema(definition, typeof(T).Name).WithOverride(schema);
    }

    public override SchemaFormat Format => SchemaFormat.Json;

    public override bool NeedsWritersSchema => false;

    public override string? RecordName => _schema.Name;

    public override ValueSchema SchemaOf(T value) => _schema;

    public override DataWriter<T> CreateWriter(ParsedSchema schema) => (value, destination) =>
    {
        using var json = new Utf8JsonWriter(
            destination,
            new JsonWriterOptions
            {
                Encoder = _type.Options.Encoder,
                Indented = _type.Options.WriteIndented,
                SkipValidation = true,
            });
        JsonSerializer.Serialize(json, value, _type);
    };

    public override DataReader<T> CreateReader(ParsedSchema? writer) =>
        data => JsonSerializer.Deserialize(RecordJson.Repair(data), _type)
            ?? throw new FormatException("The JSON is null.");

    private static JsonNode CheckAndTransformNode(JsonSchemaExporterContext context, JsonNode node)
    {
        var type = context.TypeInfo;
        var isWrittenAsProperties = type is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }
            && context.PropertyInfo?.CustomConverter is null;
        if (isWrittenAsProperties && Nullable.GetUnderlyingType(type.Type) is null)
        {
            ClrTypes.CheckKeepsData(type.Type, type.Properties.Count);
        }

        return ForbidAdditionalProperties(node);
    }

    /// <summary>
    /// Forbids additional properties in an object. Only then do registries accept a later version that adds a property.
    /// </summary>
    private static JsonNode ForbidAdditionalProperties(JsonNode node)
    {
        if (node is not JsonObject schema || !schema.ContainsKey("properties"))
        {
            return node;
        }

        if (!schema.ContainsKey("additionalProperties") && !schema.ContainsKey("anyOf"))
        {
            schema["additionalProperties"] = false;
        }

        return node;
    }

    private static string SerializeWithTitle(JsonNode node)
    {
        if (node is JsonObject schema)
        {
            schema.Insert(0, "title", typeof(T).Name);
        }

        return node.ToJsonString();
    }
}
