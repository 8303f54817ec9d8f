using System.Text.Json;

namespace Milena.Schemas;

internal enum AvroAction
{
    /// <summary>The schemas do not fit each other here: data that comes here is unreadable.</summary>
    Fail,

    /// <summary>Read a branch's index, then go on with that part.</summary>
    FromUnion,

    /// <summary>The reader has a union: the value is one of its branch.</summary>
    IntoUnion,

    /// <summary>Read a primitive value of the writer's kind, and take it as one of the reader's.</summary>
    Primitive,
    Fixed,
    Enum,
    Record,
    Array,
    Map,
}

/// <summary>How data of one type is read as another type, or as itself, by the specification's rules of schema resolution.</summary>
/// <remarks>Whatever values are made of, JSON or objects, follows these steps. Recursive types refer to themselves.</remarks>
/// <param name="reader">For <see cref="AvroAction.IntoUnion"/> the union.</param>
internal sealed class AvroReading(AvroType reader, AvroType writer)
{
    public AvroType Reader { get; } = reader;

    public AvroType Writer { get; } = writer;

    public AvroAction Action { get; set; }

    /// <summary>The reason of <see cref="AvroAction.Fail"/>.</summary>
    public string? Problem { get; set; }

    /// <summary>By the writer's branch; or one for the reader's branch, the items of an array, or the values of a map.</summary>
    public AvroReading[] Parts { get; set; } = [];

    /// <summary>Which branch of the reader's union the value belongs to.</summary>
    public int Branch { get; set; }

    /// <summary>The name of that branch.</summary>
    public JsonEncodedText BranchName { get; set; }

    /// <summary>By the writer's symbol the index of the reader's; -1 where it has none.</summary>
    public int[] Symbols { get; set; } = [];

    /// <summary>In the order of the writer's data.</summary>
    public AvroFieldReading[] Fields { get; set; } = [];

    /// <summary>The reader's fields that the writer does not have.</summary>
    public AvroMissingField[] Missing { get; set; } = [];
}

/// <summary>A field of the writer's record.</summary>
/// <param name="Targets">The reader's fields that take it. Several, by their aliases: each reads the same bytes.</param>
/// <param name="Skipper">Where none takes it.</param>
internal sealed record AvroFieldReading(AvroFieldTarget[] Targets, AvroSkipper? Skipper = null);

internal sealed record AvroFieldTarget(AvroField Field, JsonEncodedText Name, AvroReading Reading);

/// <param name="Reading">Of the field's <see cref="AvroField.DefaultData"/>.</param>
internal sealed record AvroMissingField(AvroField Field, JsonEncodedText Name, AvroReading Reading);
