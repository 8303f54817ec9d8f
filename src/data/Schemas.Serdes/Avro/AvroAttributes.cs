namespace Milena.Schemas.Serdes;

/// <summary>
/// The Avro name of a type, member or enum value, if it differs from the .NET name. A type's name includes its
/// namespace.
/// </summary>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum
    | AttributeTargets.Property | AttributeTargets.Parameter | AttributeTargets.Field)]
public sealed class AvroNameAttribute(string name) : Attribute
{
    /// <summary>The name in the schema.</summary>
    public string Name { get; } = name;
}

/// <summary>Names that a type or member had in earlier schemas, so that data written then is still read.</summary>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Property
        | AttributeTargets.Parameter)]
public sealed class AvroAliasAttribute(params string[] names) : Attribute
{
    /// <summary>The earlier names.</summary>
    public IReadOnlyList<string> Names { get; } = names;
}

/// <summary>
/// The Avro precision (total digits) and scale (digits after the point) of a <see cref="decimal"/>. The defaults are 29
/// and 14.
/// </summary>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Parameter)]
public sealed class AvroDecimalAttribute(int precision, int scale) : Attribute
{
    /// <summary>The most digits that a value may have.</summary>
    public int Precision { get; } = precision;

    /// <summary>The number of digits after the decimal point.</summary>
    public int Scale { get; } = scale;
}
