using System.Collections.ObjectModel;

namespace Milena.Schemas;

internal enum DataKind
{
    Boolean,
    Int8,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    String,
    Bytes,
    Decimal,
    Date,
    Time,
    Timestamp,
    List,
    Map,
    Struct,

    /// <summary>
    /// A union or a oneof: a struct with one field for each alternative, of which only one has a value.
    /// </summary>
    Choice,
}

internal sealed record DataField(string Name, DataType Type);

/// <summary>A type of a registered schema in the terms of Kafka Connect, which ksqlDB uses too.</summary>
/// <remarks>Types that occur several times in a schema are one object. Compare them by reference.</remarks>
internal sealed record DataType(DataKind Kind)
{
    /// <summary>The precision of a decimal whose schema states none.</summary>
    public const int DefaultPrecision = 64;

    public bool IsOptional { get; init; }

    /// <summary>The name of the Connect schema; null if it has no name, or the usual name of a logical type.</summary>
    public string? Name { get; init; }

    public int? Version { get; init; }

    public string? Doc { get; init; }

    public IReadOnlyDictionary<string, string> Parameters { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// A function that decodes the field's default; null if the field has none. It throws if the registry accepted an
    /// invalid default.
    /// </summary>
    public Func<object?>? Default { get; init; }

    public int Precision { get; init; } = DefaultPrecision;

    public int Scale { get; init; }

    /// <summary>The fields of a struct, or the alternatives of a choice.</summary>
    public IReadOnlyList<DataField> Fields { get; init; } = [];

    /// <summary>The type of a map's keys.</summary>
    public DataType? Key { get; init; }

    /// <summary>The type of a list's items, or of a map's values.</summary>
    public DataType? Item { get; init; }

    /// <param name="stated">The precision in the schema. JDBC sources write 0 for unlimited precision.</param>
    public static int GetPrecisionOrDefault(int? stated) => stated is > 0 ? stated.Value : DefaultPrecision;

    public DataType Optional() => IsOptional ? this : this with { IsOptional = true };
}
