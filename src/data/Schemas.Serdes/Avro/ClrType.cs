using System.Reflection;

namespace Milena.Schemas.Serdes;

internal enum ClrKind
{
    /// <summary>A type that maps to an Avro primitive or logical type.</summary>
    Value,
    Enum,
    List,
    Map,
    Record,
}

/// <summary>A .NET type as it maps to Avro.</summary>
/// <param name="Type">The type without <see cref="Nullable{T}"/>.</param>
/// <param name="IsNullable">Whether null is one of its values.</param>
/// <param name="Item">The type of a list's items or of a map's values.</param>
internal sealed record ClrType(Type Type, bool IsNullable, ClrKind Kind, ClrType? Item = null)
{
    public int Precision { get; init; } = DefaultDigits.Precision;

    public int Scale { get; init; } = DefaultDigits.Scale;

    /// <summary>The digits of a decimal without <see cref="AvroDecimalAttribute"/>.</summary>
    public static (int Precision, int Scale) DefaultDigits => (29, 14);

    /// <summary>The type as declared in code, including <see cref="Nullable{T}"/> for a nullable value type.</summary>
    public Type Declared => IsNullable && Type.IsValueType ? typeof(Nullable<>).MakeGenericType(Type) : Type;

    public override string ToString() => Item is null ? Type.Name : $"{Type.Name.Split('`')[0]} of {Item}";
}

/// <summary>A class, record or struct whose members become fields.</summary>
/// <param name="Name">The full name, including the namespace.</param>
/// <param name="Constructor">Null for a struct without a constructor.</param>
internal sealed record ClrRecord(
    Type Type,
    string Name,
    IReadOnlyList<string> Aliases,
    ConstructorInfo? Constructor,
    IReadOnlyList<ClrMember> Members)
{
    /// <summary>
    /// Finds the member for a schema field: by name, then by alias, then ignoring case, because other languages start
    /// field names in lower case.
    /// </summary>
    public ClrMember? FindMember(string field, IReadOnlyList<string> fieldAliases) =>
        Members.FirstOrDefault(member => member.Name == field)
        ?? Members.FirstOrDefault(member => member.Aliases.Contains(field))
        ?? Members.FirstOrDefault(member => fieldAliases.Contains(member.Name))
        ?? Members.FirstOrDefault(member => member.Name.Equals(field, StringComparison.OrdinalIgnoreCase));
}

/// <param name="Parameter">The constructor parameter that sets the property, if there is one.</param>
/// <param name="HasDefault">
/// Whether the field may be missing in the data. The member is then set to <paramref name="Default"/>.
/// </param>
internal sealed record ClrMember(
    string Name,
    IReadOnlyList<string> Aliases,
    PropertyInfo Property,
    ClrType Type,
    ParameterInfo? Parameter,
    bool HasDefault,
    object? Default);
