using System.Reflection;

namespace Milena.Schemas.Serdes;

internal enum ClrKind
{
    /// <summary>What Avro has a primitive or logical type for.</summary>
    Value,
    Enum,
    List,
    Map,
    Record,
}

/// <summary>A .NET type as Avro sees it.</summary>
/// <param name="Type">Without <see cref="Nullable{T}"/>.</param>
/// <param name="IsNullable">Whether null is one of its values.</param>
/// <param name="Item">Of a list, or the values of a map.</param>
internal sealed record ClrType(Type Type, bool IsNullable, ClrKind Kind, ClrType? Item = null)
{
    public int Precision { get; init; } = 29;

    public int Scale { get; init; } = 14;

    /// <summary>As members and variables are declared.</summary>
    public Type Declared => IsNullable && Type.IsValueType ? typeof(Nullable<>).MakeGenericType(Type) : Type;

    public override string ToString() => Item is null ? Type.Name : $"{Type.Name.Split('`')[0]} of {Item}";
}

/// <summary>A class, record or struct whose members become fields.</summary>
/// <param name="Name">With its namespace.</param>
/// <param name="Constructor">Null for a struct without one.</param>
internal sealed record ClrRecord(Type Type, string Name, IReadOnlyList<string> Aliases, ConstructorInfo? Constructor, IReadOnlyList<ClrMember> Members)
{
    /// <summary>The member for a field of a schema: by its name, then by an alias, then without regard to case, since other languages begin names with small letters.</summary>
    public ClrMember? Find(string field, IReadOnlyList<string> fieldAliases) =>
        Members.FirstOrDefault(member => member.Name == field)
        ?? Members.FirstOrDefault(member => member.Aliases.Contains(field))
        ?? Members.FirstOrDefault(member => fieldAliases.Contains(member.Name))
        ?? Members.FirstOrDefault(member => member.Name.Equals(field, StringComparison.OrdinalIgnoreCase));
}

/// <param name="Parameter">Of the constructor, where that sets the property.</param>
/// <param name="HasDefault">Whether data may lack the field: then it is <paramref name="Default"/>.</param>
internal sealed record ClrMember(string Name, IReadOnlyList<string> Aliases, PropertyInfo Property, ClrType Type, ParameterInfo? Parameter, bool HasDefault, object? Default);
