namespace Milena.Schemas.Serdes;

/// <summary>The name that a type, member or enum value has in Avro, where it is not that in .NET. Of a type: with its namespace.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Property | AttributeTargets.Parameter | AttributeTargets.Field)]
public sealed class AvroNameAttribute(string name) : Attribute
{
    public string Name { get; } = name;
}

/// <summary>Names that a type or member had in earlier schemas, so that data written then is still read.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Property | AttributeTargets.Parameter)]
public sealed class AvroAliasAttribute(params string[] names) : Attribute
{
    public IReadOnlyList<string> Names { get; } = names;
}

/// <summary>How many digits a <see cref="decimal"/> has in Avro, in total and behind the point; 29 and 14 without this.</summary>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Parameter)]
public sealed class AvroDecimalAttribute(int precision, int scale) : Attribute
{
    public int Precision { get; } = precision;

    public int Scale { get; } = scale;
}
