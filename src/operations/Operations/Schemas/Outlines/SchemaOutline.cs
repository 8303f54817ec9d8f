using Milena.Schemas;

namespace Milena.Operations.Schemas.Outlines;

/// <summary>The fields of a schema and of the schemas that it refers to, each followed by its nested fields.</summary>
public sealed class SchemaOutline
{
    /// <summary>Limits the outline, which can grow exponentially if a schema reuses its types.</summary>
    public const int MaxFields = 1000;

    public const int MaxDepth = 20;

    private readonly List<OutlineField> _fields = [];
    private readonly HashSet<object> _enclosing = new(ReferenceEqualityComparer.Instance);

    public SchemaOutline(ParsedSchema schema) => AddTypes(GetRootTypes(schema), depth: 0);

    public IReadOnlyList<OutlineField> Fields => _fields;

    /// <summary>Whether fields beyond <see cref="MaxFields"/> or <see cref="MaxDepth"/> are left out.</summary>
    public bool IsCut { get; private set; }

    private static List<OutlineType> GetRootTypes(ParsedSchema schema) => schema switch
    {
        AvroSchema avro => AvroOutline.TypesIn(avro.Type),
        JsonSchema json => new JsonSchemaOutline(json.Document).TypesIn(json.Json),
        ProtobufSchema protobuf => new ProtobufOutline(protobuf).Messages(),
        _ => throw new ArgumentException($"The fields of a {schema.Format} schema are unknown.", nameof(schema)),
    };

    private void AddTypes(IReadOnlyList<OutlineType> types, int depth)
    {
        if (types is [var only])
        {
            _enclosing.Add(only.Definition);
            AddFields(only.Fields, depth);
            _enclosing.Remove(only.Definition);
        }
        else
        {
            AddFields(types.Select(type => new OutlineField("", type.Name) { Nested = [type] }), depth);
        }
    }

    private void AddFields(IEnumerable<OutlineField> fields, int depth)
    {
        foreach (var field in fields)
        {
            if (_fields.Count == MaxFields || depth == MaxDepth)
            {
                IsCut = true;
                return;
            }

            var isRecursive = field.Nested is [var type] && _enclosing.Contains(type.Definition);
            _fields.Add(field with { Depth = depth, IsRecursive = isRecursive, Nested = [] });
            if (!isRecursive)
            {
                AddTypes(field.Nested, depth + 1);
            }
        }
    }
}
