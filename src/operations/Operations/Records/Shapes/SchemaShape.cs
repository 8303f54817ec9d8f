using System.Globalization;
using Milena.Schemas;

namespace Milena.Operations.Records.Shapes;

/// <summary>
/// A format-independent view of the fields and tags of an Avro, Protobuf or JSON schema. Thread-safe.
/// </summary>
internal sealed class SchemaShape
{
    private const string TagsMember = "confluent:tags";
    private const string ConnectDecimal = "org.apache.kafka.connect.data.Decimal";

    private static readonly string[] SubschemaKeywords =
        [
            "allOf", "anyOf", "oneOf", "then", "else", "items", "prefixItems", "additionalItems", "unevaluatedItems",
            "contains",
        ];

    private readonly Dictionary<object, FieldShape> _shapes = new(ReferenceEqualityComparer.Instance);

    /// <summary>
    /// Shapes that are not filled yet. A queue in place of recursion, because chains of types can be long.
    /// </summary>
    private readonly Queue<object> _unfilled = [];

    private readonly RegisteredSchema _schema;

    /// <param name="message">For Protobuf, the message of the file; null for the first.</param>
    public SchemaShape(RegisteredSchema schema, ProtoShape? message)
    {
        _schema = schema;
        Message = message?.Name;
        Root = GetOrAddShape(schema.Schema switch
        {
            AvroSchema avro => avro.Type,
            ProtobufSchema protobuf => message ?? protobuf.GetMessageShape(null),
            _ => ((JsonSchema)schema.Schema).Json,
        });
        while (_unfilled.TryDequeue(out var source))
        {
            FillShape(_shapes[source], source);
        }

        PathTags = schema is { Schema: JsonSchema, Metadata.Tags.Count: > 0 } ? schema.Metadata : null;
        Tags =
        [
            .. _shapes.Values.SelectMany(shape => shape.Tags),
            .. PathTags?.Tags.Values.SelectMany(tags => tags) ?? [],
        ];
        HasAny = _shapes.Values.Any(shape => shape.IsAny);
        HasDecimals = _shapes.Values.Any(shape => shape.DecimalScale is not null);
    }

    public FieldShape Root { get; }

    /// <summary>The full name of the Protobuf message that was asked for.</summary>
    public string? Message { get; }

    /// <summary>The tags of all fields.</summary>
    public HashSet<string> Tags { get; }

    /// <summary>
    /// The metadata of a JSON Schema, which names fields by their paths in the data; null if it has no tags.
    /// </summary>
    public SchemaRules? PathTags { get; }

    /// <summary>Whether the schema contains a Protobuf Any.</summary>
    public bool HasAny { get; }

    public bool HasDecimals { get; }

    private static IEnumerable<string> ReadStrings(JsonData? tags) => tags?.Items.Select(tag => tag.Text) ?? [];

    private FieldShape GetOrAddShape(object source)
    {
        if (!_shapes.TryGetValue(source, out var shape))
        {
            shape = new FieldShape();
            _shapes[source] = shape;
            _unfilled.Enqueue(source);
        }

        return shape;
    }

    private void FillShape(FieldShape shape, object source)
    {
        switch (source)
        {
            case AvroType type:
                FillAvro(shape, type);
                break;
            case AvroField field:
                shape.Tags.AddRange(ReadStrings(field.Properties.GetValueOrDefault(TagsMember)));
                shape.CoLocatedShapes.Add(GetOrAddShape(field.Type));
                break;
            case ProtoShape message:
                FillProtobuf(shape, message);
                break;
            case ProtoFieldShape field:
                shape.Tags.AddRange(field.Tags);
                if (field.IsMap)
                {
                    shape.AdditionalMembers = GetOrAddShape(field.Message!.Fields[1]);
                }
                else if (field.Message is { } inner)
                {
                    shape.CoLocatedShapes.Add(GetOrAddShape(inner));
                }

                break;
            case JsonData json:
                FillJson(shape, json, ((JsonSchema)_schema.Schema).Document);
                break;
        }
    }

    private void FillAvro(FieldShape shape, AvroType type)
    {
        shape.Tags.AddRange(ReadStrings(type.Properties.GetValueOrDefault(TagsMember)));
        if (type.Kind == AvroKind.Map)
        {
            shape.AdditionalMembers = GetOrAddShape(type.Parts[0]);
        }
        else
        {
            shape.CoLocatedShapes.AddRange(type.Parts.Select(GetOrAddShape));
        }

        foreach (var field in type.Fields)
        {
            shape.Members[field.Name] = AddShapeWithMetadataTags(field, $"{type.Name!.Full}.{field.Name}");
            foreach (var alias in field.Aliases)
            {
                // Records of older versions have the field under this name.
                shape.Members.TryAdd(alias, GetOrAddShape(field));
            }
        }
    }

    private void FillProtobuf(FieldShape shape, ProtoShape message)
    {
        shape.IsAny = message.Form == ProtoForm.Any;
        shape.DecimalScale = message.Name == ProtoNames.Decimal ? 0 : null;
        if (message.Form != ProtoForm.Fields)
        {
            return;
        }

        foreach (var field in message.Fields)
        {
            shape.Members[field.JsonName.ToString()] = AddShapeWithMetadataTags(field, $"{message.Name}.{field.Name}");
            shape.Members.TryAdd(field.Name, GetOrAddShape(field));
        }
    }

    private FieldShape AddShapeWithMetadataTags(object field, string fullName)
    {
        var shape = GetOrAddShape(field);
        shape.Tags.AddRange(_schema.Metadata?.TagsOf(fullName) ?? []);
        return shape;
    }

    private void FillJson(FieldShape shape, JsonData json, JsonSchemaDocument document)
    {
        shape.Tags.AddRange(ReadStrings(json[TagsMember]));
        shape.IsText = json.TextOf("type") == "string" || ReadStrings(json["type"]).Contains("string");
        if (json.TextOf("title") == ConnectDecimal
            && int.TryParse(
                json["connect.parameters"]?["scale"]?.Text,
                NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture,
                out var scale))
        {
            shape.DecimalScale = scale;
        }

        JsonData?[] subschemas =
        [
            document.FindReferenceTarget(json),
            document.FindDynamicTarget(json),
            .. SubschemaKeywords.Select(keyword => json[keyword])
                .SelectMany(data => data is { Kind: JsonKind.Array } ? data.Items : [data!]),
            .. GetSubschemas("dependentSchemas").Concat(GetSubschemas("dependencies")),
        ];
        shape.CoLocatedShapes.AddRange(subschemas.OfType<JsonData>().Select(GetOrAddShape));
        // The patterns are not evaluated. Each pattern's schema is assumed to apply to every member.
        shape.CoLocatedShapes.AddRange(
            GetSubschemas("patternProperties")
                .Select(member => new FieldShape { AdditionalMembers = GetOrAddShape(member) }));
        shape.AdditionalMembers = (json["additionalProperties"] ?? json["unevaluatedProperties"])
            is { } additionalProperties
            ? GetOrAddShape(additionalProperties)
            : null;
        foreach (var (name, member) in json["properties"]?.Members ?? [])
        {
            shape.Members[name] = GetOrAddShape(member);
        }

        IEnumerable<JsonData> GetSubschemas(string keyword) =>
            json[keyword]?.Members.Values ?? Enumerable.Empty<JsonData>();
    }
}
