namespace Milena.Operations.Schemas.Outlines;

/// <summary>A row in the table of a schema's fields.</summary>
/// <param name="Name">
/// The field name. Empty for a heading row that introduces a type, such as a union branch or a top-level message.
/// </param>
/// <param name="Type">The type name, in the notation of the schema's format.</param>
public sealed record OutlineField(string Name, string Type)
{
    public int Depth { get; init; }

    /// <summary>Whether the field has no default and is not optional.</summary>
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
    /// The structured types that this field contains directly, in arrays and maps, or as union branches.
    /// </summary>
    internal IReadOnlyList<OutlineType> Nested { get; init; } = [];
}

/// <summary>A record, object or message.</summary>
/// <param name="Definition">The same instance wherever the schema uses this type.</param>
/// <param name="Fields">Lazy, because a type may contain itself.</param>
internal sealed record OutlineType(string Name, object Definition, IEnumerable<OutlineField> Fields);
