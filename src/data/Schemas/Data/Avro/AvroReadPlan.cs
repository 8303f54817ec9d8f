using System.Text.Json;

namespace Milena.Schemas;

internal enum AvroAction
{
    /// <summary>The schemas are incompatible here. Data that reaches this step cannot be read.</summary>
    Fail,

    /// <summary>The writer has a union: read the branch index, then continue with that part.</summary>
    FromUnion,

    /// <summary>The reader has a union: read the value as one of its branches.</summary>
    IntoUnion,

    /// <summary>Read a primitive value of the writer's type, and convert it to the reader's type.</summary>
    Primitive,
    Fixed,
    Enum,
    Record,
    Array,
    Map,
}

/// <summary>
/// How data of one type is read as another type, or as itself, by the specification's rules of schema resolution.
/// </summary>
/// <remarks>
/// The steps do not depend on whether the result is JSON or objects. The plan of a recursive type refers to itself.
/// </remarks>
/// <param name="reader">The reader's type. For <see cref="AvroAction.IntoUnion"/> it is the whole union.</param>
internal sealed class AvroReadPlan(AvroType reader, AvroType writer)
{
    public AvroType Reader { get; } = reader;

    public AvroType Writer { get; } = writer;

    public AvroAction Action { get; set; }

    /// <summary>The reason for <see cref="AvroAction.Fail"/>.</summary>
    public string? Problem { get; set; }

    /// <summary>
    /// One plan for each branch of the writer's union; or a single one for the reader's branch, an array's items, or a
    /// map's values.
    /// </summary>
    public AvroReadPlan[] Parts { get; set; } = [];

    /// <summary>Which branch of the reader's union the value belongs to.</summary>
    public int Branch { get; set; }

    /// <summary>The name of that branch.</summary>
    public JsonEncodedText BranchName { get; set; }

    /// <summary>
    /// For each of the writer's symbols, the index of the reader's symbol; -1 if the reader has none.
    /// </summary>
    public int[] Symbols { get; set; } = [];

    /// <summary>The writer's fields, in the order of the data.</summary>
    public AvroFieldReadPlan[] Fields { get; set; } = [];

    /// <summary>The reader's fields that the writer does not have.</summary>
    public AvroMissingField[] MissingFields { get; set; } = [];
}

/// <summary>A field of the writer's record.</summary>
/// <param name="Targets">
/// The reader's fields that get its value. With aliases there may be several, and each reads the same bytes.
/// </param>
/// <param name="Skipper">Skips the field if it has no targets.</param>
internal sealed record AvroFieldReadPlan(AvroFieldTarget[] Targets, AvroSkipper? Skipper = null);

internal sealed record AvroFieldTarget(AvroField Field, JsonEncodedText Name, AvroReadPlan Reading);

/// <param name="Reading">How to read the field's <see cref="AvroField.DefaultData"/>.</param>
internal sealed record AvroMissingField(AvroField Field, JsonEncodedText Name, AvroReadPlan Reading);
