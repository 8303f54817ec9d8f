namespace Milena.Schemas.Rules;

/// <summary>A node in the syntax tree of a JSONata expression.</summary>
internal closed record JsonataNode
{
    /// <summary>The predicates and indexes in square brackets after the node.</summary>
    public IReadOnlyList<JsonataNode> Filters { get; init; } = [];

    /// <summary>The grouping in braces after the node, which builds an object with one member per group.</summary>
    public ObjectOf? Group { get; init; }

    /// <summary>Whether the node is followed by <c>[]</c>, so that a single result stays an array.</summary>
    public bool KeepsArray { get; init; }

    public sealed record Literal(object? Value) : JsonataNode;

    public sealed record Field(string Name) : JsonataNode;

    /// <param name="Name">Without the leading dollar sign.</param>
    public sealed record Variable(string Name) : JsonataNode;

    public sealed record Wildcard : JsonataNode;

    public sealed record Descendants : JsonataNode;

    public sealed record PathOf(IReadOnlyList<JsonataNode> Steps) : JsonataNode;

    public sealed record Binary(string Operator, JsonataNode Left, JsonataNode Right) : JsonataNode;

    public sealed record Negation(JsonataNode Operand) : JsonataNode;

    public sealed record ArrayOf(IReadOnlyList<JsonataNode> Items) : JsonataNode;

    public sealed record ObjectOf(IReadOnlyList<(JsonataNode Key, JsonataNode Value)> Members) : JsonataNode;

    public sealed record Block(IReadOnlyList<JsonataNode> Expressions) : JsonataNode;

    public sealed record Condition(JsonataNode Test, JsonataNode Then, JsonataNode? Else) : JsonataNode;

    public sealed record Assignment(string Name, JsonataNode Value) : JsonataNode;

    public sealed record Call(JsonataNode Function, IReadOnlyList<JsonataNode> Arguments) : JsonataNode;

    /// <summary>A call with ? in place of some arguments. Its result is a function that takes those.</summary>
    public sealed record PartialCall(JsonataNode Function, IReadOnlyList<JsonataNode> Arguments) : JsonataNode;

    public sealed record Placeholder : JsonataNode;

    public sealed record Lambda(IReadOnlyList<string> Parameters, JsonataSignature? Signature, JsonataNode Body)
        : JsonataNode;

    /// <summary>A step of a path that sorts the results of the steps before it.</summary>
    public sealed record Sort(IReadOnlyList<(JsonataNode Key, bool IsDescending)> Terms) : JsonataNode;

    /// <summary><c>| location | update, deletion |</c>, which copies a value and changes parts of the copy.</summary>
    public sealed record Transform(JsonataNode Location, JsonataNode Update, JsonataNode? Deletion) : JsonataNode;
}
