namespace Milena.Schemas;

internal enum JsonSchemaKind
{
    /// <summary>Accepts every value.</summary>
    Any,

    /// <summary>Accepts none: the schema false.</summary>
    Nothing,
    String,
    Number,
    Boolean,
    Null,
    Object,
    Array,
    Enum,
    Const,
    Not,
    Conditional,
    AllOf,
    AnyOf,
    OneOf,
}

/// <summary>One statement of a JSON Schema. A schema that makes several, such as a type and an enum, is <see cref="JsonSchemaKind.AllOf"/> of them.</summary>
/// <param name="json">Where the attributes of the statement stand; those of others may stand there too.</param>
/// <param name="parts">Of a combination, and what a negation refuses. Found when they are needed: a schema may hold itself.</param>
internal sealed class JsonSchemaNode(JsonSchemaDocument document, JsonSchemaKind kind, JsonData json, bool isInteger = false, Func<IReadOnlyList<JsonSchemaNode>>? parts = null)
{
    private readonly Lazy<IReadOnlyList<JsonSchemaNode>> _parts = new(parts ?? (() => []));
    private JsonRule? _rule;

    public JsonSchemaKind Kind { get; } = kind;

    public JsonData Json { get; } = json;

    public bool IsInteger { get; } = isInteger;

    public IReadOnlyList<JsonSchemaNode> Parts => _parts.Value;

    /// <summary>All that the schema says in which the statement stands, to hold values against.</summary>
    public JsonRule Rule => _rule ??= JsonRules.Read(document, Json);

    /// <summary>A schema of the same document; null, for a missing keyword, accepts everything.</summary>
    public JsonSchemaNode At(JsonData? schema) => document.NodeOf(schema ?? JsonData.True);

    public bool IsCombined => Kind >= JsonSchemaKind.AllOf;
}
