namespace Milena.Host.Configuration.Hocon;

/// <summary>
/// One <c>path = value</c> of a file. A block is an empty object, followed by the assignments within it.
/// </summary>
/// <param name="Position">The index of the key in the text.</param>
/// <param name="Parts">The parts that are concatenated to form the value.</param>
internal sealed record Assignment(int Position, string[] Path, IReadOnlyList<Part> Parts);

/// <summary>A piece of a value, as it is written.</summary>
internal closed record Part
{
    public sealed record Literal(string Text, bool IsQuoted) : Part;

    /// <summary>Whitespace between two parts. It is kept in strings, and ignored between arrays or objects.</summary>
    public sealed record Blanks(string Text) : Part;

    public sealed record Substitution(int Position, string[] Path, bool IsOptional) : Part;

    public sealed record Array(IReadOnlyList<IReadOnlyList<Part>> Items) : Part;

    /// <param name="Fields">The object's fields, with paths relative to the object.</param>
    public sealed record Object(IReadOnlyList<Assignment> Fields) : Part;
}

/// <summary>A value without substitutions.</summary>
/// <param name="Position">The character index of the key that the value was assigned to.</param>
internal closed record Value(int Position)
{
    /// <param name="Text">Null for <c>null</c>. Numbers and booleans stay as they are written.</param>
    public sealed record Scalar(int Position, string? Text) : Value(Position);

    public sealed record Array(int Position, IReadOnlyList<Value> Items) : Value(Position);

    public sealed record Object(int Position, OrderedDictionary<string, Value> Fields) : Value(Position);
}

/// <summary>An error in a HOCON file. The message never quotes a value, because values may be secrets.</summary>
/// <param name="position">The character index of the error.</param>
internal sealed class HoconException(int position, string message) : Exception(message)
{
    public int Position { get; } = position;
}
