namespace Milena.Schemas.Rules;

internal enum JsonataKind
{
    Literal,
    Name,
    Variable,
    Wildcard,
    Descendants,
    Path,

    /// <summary>Two operands; <see cref="JsonataNode.Text"/> is the sign.</summary>
    Binary,
    Negation,
    Array,
    Object,
    Block,
    Condition,
    Binding,
    Call,

    /// <summary>A call that lacks arguments, which its result takes.</summary>
    PartialCall,
    Placeholder,
    Lambda,
    Sort,

    /// <summary>A copy of a value with changes at some places.</summary>
    Update,
}

/// <summary>A part of an expression of JSONata.</summary>
/// <param name="Text">Of a name, a variable or an operator.</param>
/// <param name="Parts">Operands, steps, items or arguments. Of an object its keys and values in turn.</param>
internal sealed record JsonataNode(JsonataKind Kind, string Text = "", params IReadOnlyList<JsonataNode> Parts)
{
    public object? Value { get; init; }

    /// <summary>What stands in brackets behind it.</summary>
    public IReadOnlyList<JsonataNode> Filters { get; init; } = [];

    /// <summary>What stands in braces behind it: an object with a member for each group.</summary>
    public JsonataNode? Group { get; init; }

    /// <summary>Whether empty brackets keep an array of one item.</summary>
    public bool KeepsArray { get; init; }

    /// <summary>The names of a lambda's parameters. Its signature, if it has one, is the <see cref="Value"/>.</summary>
    public IReadOnlyList<string> Parameters { get; init; } = [];

    /// <summary>Of a sort, for each term.</summary>
    public IReadOnlyList<bool> Descending { get; init; } = [];
}
