using System.Collections;
using System.Collections.Concurrent;
using System.ComponentModel;
using System.Globalization;
using System.Reflection;
using System.Runtime.Serialization;

namespace Milena.Schemas.Serdes;

/// <summary>Maps .NET types to Avro by reflection.</summary>
internal static class ClrTypes
{
    private static readonly HashSet<Type> ScalarTypes =
    [
        typeof(bool), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int), typeof(uint),
        typeof(long),
        typeof(float), typeof(double),
        typeof(string), typeof(byte[]), typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset),
        typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
    ];

    private static readonly ConcurrentDictionary<Type, ClrRecord> Records = new();

    /// <exception cref="NotSupportedException">The type has no Avro equivalent.</exception>
    public static ClrType MapType(Type type) =>
        MapType(type, nullability: null, isNullable: Nullable.GetUnderlyingType(type) is not null);

    /// <exception cref="NotSupportedException">A member of the type has no Avro equivalent.</exception>
    public static ClrRecord GetRecord(Type type) => Records.GetOrAdd(type, ReadRecord);

    /// <summary>The schema in the type's <see cref="AvroSchemaAttribute"/>; null if it has none.</summary>
    /// <exception cref="InvalidSchemaException">The attribute's text is not a valid schema.</exception>
    public static AvroSchema? FindDeclaredSchema(Type type)
    {
        if (type.GetCustomAttribute<AvroSchemaAttribute>() is not { } attribute)
        {
            return null;
        }

        return (AvroSchema)ParsedSchema.Parse(SchemaFormat.Avro, attribute.Text);
    }

    /// <summary>
    /// Refuses a type that has its data only in fields, such as a tuple or a <c>BigInteger</c>. A type without any data
    /// passes.
    /// </summary>
    /// <param name="writtenMemberCount">The number of the type's members that the format serializes.</param>
    /// <exception cref="NotSupportedException">Every value would be serialized as an empty record.</exception>
    public static void CheckKeepsData(Type type, int writtenMemberCount)
    {
        var fieldFlags = BindingFlags.Instance | BindingFlags.Public;
        if (type.IsValueType)
        {
            fieldFlags |= BindingFlags.NonPublic;
        }

        if (writtenMemberCount == 0 && type.GetFields(fieldFlags).Length > 0)
        {
            throw new NotSupportedException(
                $"{type} would be written as an empty record: it has no public property that can be set. Use a record with properties.");
        }
    }

    /// <param name="nullability">The nullability of the member that has this type; null if unknown.</param>
    private static ClrType MapType(Type type, NullabilityInfo? nullability, bool isNullable)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (ScalarTypes.Contains(type))
        {
            return new ClrType(type, isNullable, ClrKind.Value);
        }

        if (type.IsEnum)
        {
            // A combination of flags has no symbol, so such an enum is written as a number.
            var kind = type.IsDefined(typeof(FlagsAttribute)) ? ClrKind.Value : ClrKind.Enum;
            return new ClrType(type, isNullable, kind);
        }

        if (type.IsArray && type.GetArrayRank() == 1)
        {
            return new ClrType(
                type, isNullable, ClrKind.List, MapItemType(type.GetElementType()!, nullability?.ElementType));
        }

        if (type.IsGenericType)
        {
            var arguments = type.GetGenericArguments();
            if (arguments.Length == 1 && IsListOrSet(type, arguments[0]))
            {
                return new ClrType(
                    type, isNullable, ClrKind.List, MapItemType(arguments[0], nullability?.GenericTypeArguments[0]));
            }

            if (arguments.Length == 2
                && arguments[0] == typeof(string)
                && type.IsAssignableFrom(typeof(Dictionary<,>).MakeGenericType(arguments)))
            {
                return new ClrType(
                    type, isNullable, ClrKind.Map, MapItemType(arguments[1], nullability?.GenericTypeArguments[1]));
            }
        }

        if (!CanMapToRecord(type))
        {
            throw new NotSupportedException(
                $"There is no Avro type for {type}. Collections may be arrays, List, HashSet, Dictionary with strings as keys, "
                + "and their interfaces; other types need public properties and a constructor.");
        }

        return new ClrType(type, isNullable, ClrKind.Record);
    }

    private static bool IsListOrSet(Type type, Type itemType) =>
        type.IsAssignableFrom(typeof(List<>).MakeGenericType(itemType))
        || type.IsAssignableFrom(typeof(HashSet<>).MakeGenericType(itemType));

    private static bool CanMapToRecord(Type type)
    {
        var hasUnknownMembers = type.IsInterface || type.IsAbstract || type == typeof(object);
        var hasNoDataMembers = type.IsPrimitive || type.IsPointer || typeof(Delegate).IsAssignableFrom(type);
        var isCollection = typeof(IEnumerable).IsAssignableFrom(type);
        return !hasUnknownMembers && !hasNoDataMembers && !isCollection;
    }

    private static ClrType MapItemType(Type type, NullabilityInfo? nullability)
    {
        var isNullable = nullability is null ? Nullable.GetUnderlyingType(type) is not null : IsNullable(nullability);
        return MapType(type, nullability, isNullable);
    }

    /// <remarks>
    /// In code that was compiled without nullable reference types, every reference counts as nullable.
    /// </remarks>
    private static bool IsNullable(NullabilityInfo nullability)
    {
        if (nullability.Type.IsValueType)
        {
            return Nullable.GetUnderlyingType(nullability.Type) is not null;
        }

        return nullability.ReadState != NullabilityState.NotNull;
    }

    private static ClrRecord ReadRecord(Type type)
    {
        // Properties of base classes come first, so that a derived class adds its fields at the end.
        var properties = type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(IsSerializableProperty)
            .OrderBy(property => GetInheritanceDepth(property.DeclaringType!))
            .ThenBy(property => property.MetadataToken)
            .ToList();
        var constructor = ChooseConstructor(type, properties);
        if (constructor is null && !type.IsValueType)
        {
            throw new NotSupportedException(
                $"{type} needs a public constructor without parameters, or one whose parameters are all named as its properties.");
        }

        var parameters = constructor?.GetParameters() ?? [];
        var nullability = new NullabilityInfoContext();
        var members = new List<ClrMember>();
        foreach (var property in properties)
        {
            var parameter = parameters.FirstOrDefault(
                candidate => FindMatchingProperty(candidate, properties) == property);
            // A property that cannot be set is computed from others, so it does not become a field.
            if (parameter is not null || property.SetMethod is { IsPublic: true })
            {
                members.Add(ReadMember(property, parameter, nullability));
            }
        }

        CheckKeepsData(type, members.Count);
        return new ClrRecord(
            type, GetAvroName(type), type.GetCustomAttribute<AvroAliasAttribute>()?.Names ?? [], constructor, members);
    }

    private static bool IsSerializableProperty(PropertyInfo property) =>
        property.GetMethod is { IsPublic: true }
        && property.GetIndexParameters().Length == 0
        && !property.IsDefined(typeof(IgnoreDataMemberAttribute));

    /// <summary>The parameterless constructor, or else the longest one whose parameters all match properties.</summary>
    private static ConstructorInfo? ChooseConstructor(Type type, List<PropertyInfo> properties)
    {
        var constructors = type.GetConstructors().Where(constructor => !IsCopyConstructor(constructor, type)).ToList();
        var parameterless = constructors.FirstOrDefault(constructor => constructor.GetParameters().Length == 0);
        if (parameterless is not null)
        {
            return parameterless;
        }

        return constructors
            .OrderByDescending(constructor => constructor.GetParameters().Length)
            .FirstOrDefault(constructor => Array.TrueForAll(constructor.GetParameters(), HasMatchingProperty));

        bool HasMatchingProperty(ParameterInfo parameter) => FindMatchingProperty(parameter, properties) is not null;
    }

    private static ClrMember ReadMember(
        PropertyInfo property, ParameterInfo? parameter, NullabilityInfoContext nullability)
    {
        var state = nullability.Create(property);
        var type = MapType(property.PropertyType, state, IsNullable(state));
        if (FindAttribute<AvroDecimalAttribute>(property, parameter) is { } digits)
        {
            type = type with { Precision = digits.Precision, Scale = digits.Scale };
        }

        var value = FindDeclaredDefault(property, parameter);
        // Reflection also reports null as the default of "Guid id = default". Null counts as a default only for a
        // nullable type.
        var hasDefault = type.IsNullable;
        if (value is not null)
        {
            hasDefault = TryConvertDefault(ref value, type.Type);
        }

        return new ClrMember(
            FindAttribute<AvroNameAttribute>(property, parameter)?.Name ?? property.Name,
            FindAttribute<AvroAliasAttribute>(property, parameter)?.Names ?? [],
            property, type, parameter, hasDefault, value);
    }

    private static object? FindDeclaredDefault(PropertyInfo property, ParameterInfo? parameter)
    {
        if (FindAttribute<DefaultValueAttribute>(property, parameter) is { } attribute)
        {
            return attribute.Value;
        }

        return parameter is { HasDefaultValue: true } ? parameter.DefaultValue : null;
    }

    /// <summary>
    /// Converts a default value to the member's type. For example, an attribute may give an int for a double.
    /// </summary>
    /// <returns>False if a schema cannot express the default.</returns>
    private static bool TryConvertDefault(ref object value, Type type)
    {
        if (type.IsEnum)
        {
            value = Enum.ToObject(type, value);
        }
        else if (type.IsPrimitive && value is IConvertible and not string)
        {
            value = Convert.ChangeType(value, type, CultureInfo.InvariantCulture);
        }

        var supportsDefault = type.IsEnum || type.IsPrimitive || type == typeof(string);
        return value.GetType() == type && supportsDefault;
    }

    /// <summary>
    /// Finds an attribute on a property or on its constructor parameter, where positional records have it.
    /// </summary>
    private static T? FindAttribute<T>(PropertyInfo property, ParameterInfo? parameter)
        where T : Attribute => property.GetCustomAttribute<T>() ?? parameter?.GetCustomAttribute<T>();

    /// <summary>
    /// A type's full Avro name. The name of a generic type includes its arguments: <c>Page&lt;User&gt;</c> becomes
    /// <c>PageOfUser</c>.
    /// </summary>
    public static string GetAvroName(Type type)
    {
        if (type.GetCustomAttribute<AvroNameAttribute>() is { } attribute)
        {
            return attribute.Name;
        }

        // The compiler's names of anonymous types are not valid in Avro, and change between builds.
        var name = type.Name.StartsWith("<>", StringComparison.Ordinal) ? "Anonymous" : type.Name.Split('`')[0];
        if (type.IsGenericType)
        {
            name += "Of" + string.Join("And", type.GetGenericArguments().Select(GetTypeArgumentName));
        }

        return type.Namespace is null ? name : $"{type.Namespace}.{name}";
    }

    private static string GetTypeArgumentName(Type argument)
    {
        var shortName = GetAvroName(argument).Split('.')[^1];
        return shortName.Replace("[]", "Array", StringComparison.Ordinal);
    }

    private static PropertyInfo? FindMatchingProperty(ParameterInfo parameter, List<PropertyInfo> properties) =>
        properties.Find(property =>
            property.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)
                && property.PropertyType == parameter.ParameterType);

    private static bool IsCopyConstructor(ConstructorInfo constructor, Type type) =>
        constructor.GetParameters() is [var parameter] && parameter.ParameterType == type;

    private static int GetInheritanceDepth(Type type) =>
        type.BaseType is { } baseType ? GetInheritanceDepth(baseType) + 1 : 0;
}
