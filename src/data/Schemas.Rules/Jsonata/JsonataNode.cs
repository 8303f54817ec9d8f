namespace Milena.Schemas.Rules;

internal enum JsonataKind
{
    Literal,
    Name,
    Variable,
    Wildcard,
    Descendants,
    Path,

    /// <summary>A binary operation. <see cref="JsonataNode.Text"/> is the operator.</summary>
    Binary,
    Negation,
    Array,
    Object,
    Block,
    Condition,
    Binding,
    Call,

    /// <summary>A call with ? in place of some arguments. Its result is a function that takes those.</summary>
    PartialCall,
    Placeholder,
    Lambda,
    Sort,

    /// <summary>The transform operator, which copies a value and changes parts of the copy.</summary>
    Update,
}

/// <summary>A node in the syntax tree of a JSONata expression.</summary>
/// <param name="Text">The field name, variable name or operator.</param>
/// <param name="Parts">The operands, steps, items or arguments. For an object, its keys and values alternately.</param>
internal sealed record JsonataNode(JsonataKind Kind, string Text = "", params IReadOnlyList<JsonataNode> Parts)
{
    public object? Value { get; init; }

    /// <summary>The predicates and indexes in square brackets after the node.</summary>
    public IReadOnlyList<JsonataNode> Filters { get; init; } = [];

    /// <summary>The grouping in braces after the node, which builds an object with one member per group.</summary>
    public JsonataNode? Group { get; init; }

    /// <summary>Whether the node is followed by <c>[]</c>, so that a single result stays an array.</summary>
    public bool KeepsArray { get; init; }

    /// <summary>The names of a lambda's parameters. Its signature, if it has one, is the <see cref="Value"/>.</summary>
    public IReadOnlyList<string> Parameters { get; init; } = [];

    /// <summary>For a sort, whether each term is in descending order.</summary>
    public IReadOnlyList<bool> Descending { get; init; } = [];
}
