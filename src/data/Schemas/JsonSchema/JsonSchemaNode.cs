namespace Milena.Schemas;

internal enum JsonSchemaKind
{
    /// <summary>Accepts every value.</summary>
    Any,

    /// <summary>Accepts no value: the schema <c>false</c>.</summary>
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

/// <summary>
/// One constraint of a JSON Schema. A schema with several constraints, such as a type and an enum, is represented as an
/// <see cref="JsonSchemaKind.AllOf"/> node with one part per constraint.
/// </summary>
/// <param name="json">
/// The schema that has the keywords of this constraint. It may have the keywords of other constraints too.
/// </param>
/// <param name="parts">
/// The parts of a combination, or the schema that a negation refuses. Evaluated lazily, because a schema may contain
/// itself.
/// </param>
internal sealed class JsonSchemaNode(
    JsonSchemaDocument document,
    JsonSchemaKind kind,
    JsonData json,
    bool isInteger = false,
    Func<IReadOnlyList<JsonSchemaNode>>? parts = null)
{
    private readonly Lazy<IReadOnlyList<JsonSchemaNode>> _parts = new(parts ?? (() => []));
    private JsonRule? _rule;

    public JsonSchemaKind Kind { get; } = kind;

    public JsonData Json { get; } = json;

    public bool IsInteger { get; } = isInteger;

    public IReadOnlyList<JsonSchemaNode> Parts => _parts.Value;

    /// <summary>The validation rule for the whole schema that this constraint is part of.</summary>
    public JsonRule Rule => _rule ??= JsonRules.Read(document, Json);

    /// <summary>
    /// The node of a schema in the same document. For null, which means a missing keyword, the node accepts every
    /// value.
    /// </summary>
    public JsonSchemaNode GetNode(JsonData? schema) => document.GetOrCreateNode(schema ?? JsonData.True);

    /// <summary>
    /// The target of the schema's dynamic reference. Null if it has none, or if this is only one of the schema's
    /// constraints.
    /// </summary>
    public JsonData? DynamicTarget =>
        document.FindDynamicTarget(Json) is { } target && GetNode(Json) == this ? target : null;

    public bool IsCombined => Kind >= JsonSchemaKind.AllOf;
}
