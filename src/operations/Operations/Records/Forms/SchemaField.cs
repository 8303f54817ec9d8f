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

    /// <summary>Always null: there is nothing to give.</summary>
    Null,

    /// <summary>A value for each of <see cref="SchemaField.Parts"/>.</summary>
    Object,

    /// <summary>Any number of values, described by the single entry of <see cref="SchemaField.Parts"/>.</summary>
    List,

    /// <summary>Like a list, but each value has a name.</summary>
    Map,

    /// <summary>A value for one of <see cref="SchemaField.Parts"/>.</summary>
    Union,

    /// <summary>Any JSON, as text: the schema does not say more.</summary>
    Json,
}

/// <summary>A part of a schema, as a form shows it. Also the schema itself, whose name is empty.</summary>
/// <param name="type">What the schema calls the type.</param>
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

    /// <summary>In JSON; null where there is none.</summary>
    public string? Default { get; init; }

    public IReadOnlyList<string> Choices { get; init; } = [];

    public IReadOnlyList<SchemaField> Parts => _parts.Value;

    /// <summary>The name that wraps a union's value in JSON; null if the value has no wrapper.</summary>
    internal string? Branch { get; init; }

    /// <summary>
    /// Turns what is typed into the JSON that the schema's codec reads; null where both are the same.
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
