using Milena.Schemas;

namespace Milena.Operations.Records.Forms;

/// <summary>The kind of input that a form field takes.</summary>
public enum FieldKind
{
    Text,
    WholeNumber,
    DecimalNumber,
    YesNo,

    /// <summary>One of <see cref="SchemaField.Choices"/>.</summary>
    Choice,

    /// <summary>Always null, so the field takes no input.</summary>
    Null,

    /// <summary>A value for each of <see cref="SchemaField.Parts"/>.</summary>
    Object,

    /// <summary>Any number of values, described by the single entry of <see cref="SchemaField.Parts"/>.</summary>
    List,

    /// <summary>Like a list, but each value has a name.</summary>
    Map,

    /// <summary>A value for one of <see cref="SchemaField.Parts"/>.</summary>
    Union,

    /// <summary>Raw JSON text, for values that the schema does not describe further.</summary>
    Json,
}

/// <summary>A form field derived from a schema. The root field is the schema itself, and has an empty name.</summary>
/// <param name="type">The type name in the schema.</param>
/// <param name="parts">Evaluated on demand, because a type may be recursive.</param>
public sealed class SchemaField(
    string name, FieldKind kind, string type, Func<IReadOnlyList<SchemaField>>? parts = null)
{
    private readonly Lazy<IReadOnlyList<SchemaField>> _parts = new(parts ?? (() => []));

    public string Name { get; } = name;

    public FieldKind Kind { get; } = kind;

    public string Type { get; } = type;

    public string? Description { get; init; }

    /// <summary>Whether the field may be omitted. Empty input then omits it.</summary>
    public bool IsOptional { get; init; }

    /// <summary>The default value as JSON; null if there is none.</summary>
    public string? Default { get; init; }

    public IReadOnlyList<string> Choices { get; init; } = [];

    public IReadOnlyList<SchemaField> Parts => _parts.Value;

    /// <summary>The name that wraps a union's value in JSON; null if the value has no wrapper.</summary>
    internal string? Branch { get; init; }

    /// <summary>
    /// Converts user input to the JSON that the schema's codec expects; null if no conversion is needed.
    /// </summary>
    internal Func<string, string>? Convert { get; init; }

    /// <summary>The fields of a registered schema.</summary>
    /// <remarks>For a Protobuf file, the fields of its first message.</remarks>
    public static SchemaField Of(ParsedSchema schema) => schema switch
    {
        AvroSchema avro => AvroFields.Of("", avro.Type),
        ProtobufSchema protobuf => ProtobufFields.Of(protobuf.GetMessageShape(null)),
        JsonSchema json => JsonSchemaFields.Of("", json.Root, isOptional: false),
        _ => new SchemaField("", FieldKind.Json, schema.Format.ToString()),
    };
}
