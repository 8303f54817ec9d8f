namespace Milena.Operations.Schemas.Outlines;

/// <summary>A row in the table of a schema's fields.</summary>
/// <param name="Name">
/// Empty for the heading of one of several types, such as a union's branch or a file's message.
/// </param>
/// <param name="Type">In the words of the schema's language.</param>
public sealed record OutlineField(string Name, string Type)
{
    public int Depth { get; init; }

    /// <summary>Whether the field has neither a default nor a way to be absent.</summary>
    public bool IsRequired { get; init; }

    /// <summary>Whether the field's type is that of an enclosing row, whose fields are not repeated.</summary>
    public bool IsRecursive { get; init; }

    /// <summary>Protobuf's field number.</summary>
    public int? Number { get; init; }

    public string? Default { get; init; }

    public string? Description { get; init; }

    /// <summary>The values of an enum.</summary>
    public IReadOnlyList<string> Symbols { get; init; } = [];

    /// <summary>
    /// The types with fields that this field holds: directly, in arrays and maps, or as branches of a union.
    /// </summary>
    internal IReadOnlyList<OutlineType> Nested { get; init; } = [];
}

/// <summary>A record, object or message.</summary>
/// <param name="Definition">The same instance wherever the schema uses this type.</param>
/// <param name="Fields">Lazy, because a type may contain itself.</param>
internal sealed record OutlineType(string Name, object Definition, IEnumerable<OutlineField> Fields);
