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
    private static readonly HashSet<Type> Values =
    [
        typeof(bool), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(long),
        typeof(float), typeof(double),
        typeof(string), typeof(byte[]), typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset),
        typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
    ];

    private static readonly ConcurrentDictionary<Type, ClrRecord> Records = new();

    /// <exception cref="NotSupportedException">The type has no Avro equivalent.</exception>
    public static ClrType Of(Type type) => Of(type, nullability: null, isNullable: Nullable.GetUnderlyingType(type) is not null);

    /// <exception cref="NotSupportedException">A member of the type has no Avro equivalent.</exception>
    public static ClrRecord RecordOf(Type type) => Records.GetOrAdd(type, ReadRecord);

    /// <summary>The schema in the type's <see cref="AvroSchemaAttribute"/>; null if it has none.</summary>
    /// <exception cref="InvalidSchemaException">The attribute's text is no schema.</exception>
    public static AvroSchema? DeclaredSchemaOf(Type type) =>
        type.GetCustomAttribute<AvroSchemaAttribute>() is { } given ? (AvroSchema)ParsedSchema.Parse(SchemaFormat.Avro, given.Text) : null;

    /// <summary>Refuses a type that has its data only in fields, such as a tuple or a <c>BigInteger</c>. A type without any data passes.</summary>
    /// <param name="written">How many of its members a format writes.</param>
    /// <exception cref="NotSupportedException">All values would be written alike.</exception>
    public static void CheckKeepsData(Type type, int written)
    {
        var fields = BindingFlags.Instance | BindingFlags.Public | (type.IsValueType ? BindingFlags.NonPublic : default);
        if (written == 0 && type.GetFields(fields).Length > 0)
        {
            throw new NotSupportedException(
                $"{type} would be written as an empty record: it has no public property that can be set. Use a record with properties.");
        }
    }

    /// <param name="nullability">The nullability of the member that has this type; null if unknown.</param>
    private static ClrType Of(Type type, NullabilityInfo? nullability, bool isNullable)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (Values.Contains(type))
        {
            return new ClrType(type, isNullable, ClrKind.Value);
        }

        if (type.IsEnum)
        {
            return new ClrType(type, isNullable, type.IsDefined(typeof(FlagsAttribute)) ? ClrKind.Value : ClrKind.Enum);
        }

        if (type.IsArray && type.GetArrayRank() == 1)
        {
            return new ClrType(type, isNullable, ClrKind.List, Part(type.GetElementType()!, nullability?.ElementType));
        }

        if (type.IsGenericType)
        {
            var arguments = type.GetGenericArguments();
            if (arguments.Length == 1
                && (type.IsAssignableFrom(typeof(List<>).MakeGenericType(arguments))
                    || type.IsAssignableFrom(typeof(HashSet<>).MakeGenericType(arguments))))
            {
                return new ClrType(type, isNullable, ClrKind.List, Part(arguments[0], nullability?.GenericTypeArguments[0]));
            }

            if (arguments.Length == 2 && arguments[0] == typeof(string) && type.IsAssignableFrom(typeof(Dictionary<,>).MakeGenericType(arguments)))
            {
                return new ClrType(type, isNullable, ClrKind.Map, Part(arguments[1], nullability?.GenericTypeArguments[1]));
            }
        }

        if (type.IsInterface || type.IsAbstract || type.IsPrimitive || type.IsPointer || type == typeof(object)
            || typeof(IEnumerable).IsAssignableFrom(type) || typeof(Delegate).IsAssignableFrom(type))
        {
            throw new NotSupportedException(
                $"There is no Avro type for {type}. Collections may be arrays, List, HashSet, Dictionary with strings as keys, "
                + "and their interfaces; other types need public properties and a constructor.");
        }

        return new ClrType(type, isNullable, ClrKind.Record);
    }

    private static ClrType Part(Type type, NullabilityInfo? nullability) =>
        Of(type, nullability, nullability is null ? Nullable.GetUnderlyingType(type) is not null : IsNullable(nullability));

    /// <remarks>In code that was compiled without nullable reference types, every reference counts as nullable.</remarks>
    private static bool IsNullable(NullabilityInfo nullability) =>
        nullability.Type.IsValueType ? Nullable.GetUnderlyingType(nullability.Type) is not null : nullability.ReadState != NullabilityState.NotNull;

    private static ClrRecord ReadRecord(Type type)
    {
        var properties = type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.GetMethod is { IsPublic: true } && property.GetIndexParameters().Length == 0
                && !property.IsDefined(typeof(IgnoreDataMemberAttribute)))
            // Properties of base classes come first, so that a derived class adds its fields at the end.
            .OrderBy(property => DepthOf(property.DeclaringType!)).ThenBy(property => property.MetadataToken).ToList();
        var constructors = type.GetConstructors().Where(constructor => !IsCopying(constructor, type)).ToList();
        var constructor = constructors.FirstOrDefault(constructor => constructor.GetParameters().Length == 0)
            ?? constructors.OrderByDescending(constructor => constructor.GetParameters().Length)
                .FirstOrDefault(constructor =>
                    Array.TrueForAll(constructor.GetParameters(), parameter => PropertyOf(parameter, properties) is not null));
        if (constructor is null && !type.IsValueType)
        {
            throw new NotSupportedException(
                $"{type} needs a public constructor without parameters, or one whose parameters are all named as its properties.");
        }

        var parameters = constructor?.GetParameters() ?? [];
        var nullability = new NullabilityInfoContext();
        var members = properties
            .Select(property =>
                (Property: property, Parameter: parameters.FirstOrDefault(parameter => PropertyOf(parameter, properties) == property)))
            // A property that cannot be set is computed from others, so it does not become a field.
            .Where(entry => entry.Parameter is not null || entry.Property.SetMethod is { IsPublic: true })
            .Select(entry => ReadMember(entry.Property, entry.Parameter, nullability)).ToList();
        CheckKeepsData(type, members.Count);
        return new ClrRecord(type, NameOf(type), type.GetCustomAttribute<AvroAliasAttribute>()?.Names ?? [], constructor, members);
    }

    private static ClrMember ReadMember(PropertyInfo property, ParameterInfo? parameter, NullabilityInfoContext nullability)
    {
        var state = nullability.Create(property);
        var type = Of(property.PropertyType, state, IsNullable(state));
        if (Find<AvroDecimalAttribute>(property, parameter) is { } digits)
        {
            type = type with { Precision = digits.Precision, Scale = digits.Scale };
        }

        var given = Find<DefaultValueAttribute>(property, parameter);
        var (hasDefault, value) = given is not null ? (true, given.Value)
            : parameter?.HasDefaultValue == true ? (true, parameter.DefaultValue)
            : (type.IsNullable, null);
        // Reflection also reports null as the default of "Guid id = default". Null counts as a default only for a nullable type.
        hasDefault &= value is null ? type.IsNullable : TryConvert(ref value, type.Type);
        return new ClrMember(
            Find<AvroNameAttribute>(property, parameter)?.Name ?? property.Name,
            Find<AvroAliasAttribute>(property, parameter)?.Names ?? [],
            property, type, parameter, hasDefault, value);
    }

    /// <summary>Converts a default value to the member's type. For example, an attribute may give an int for a double.</summary>
    /// <returns>False if a schema cannot express the default.</returns>
    private static bool TryConvert(ref object value, Type type)
    {
        value = type.IsEnum ? Enum.ToObject(type, value)
            : type.IsPrimitive && value is IConvertible and not string ? Convert.ChangeType(value, type, CultureInfo.InvariantCulture)
            : value;
        return value.GetType() == type && (type.IsEnum || type.IsPrimitive || type == typeof(string));
    }

    /// <summary>Finds an attribute on a property or on its constructor parameter, where positional records have it.</summary>
    private static T? Find<T>(PropertyInfo property, ParameterInfo? parameter)
        where T : Attribute => property.GetCustomAttribute<T>() ?? parameter?.GetCustomAttribute<T>();

    /// <summary>
    /// A type's full Avro name. The name of a generic type includes its arguments: <c>Page&lt;User&gt;</c> becomes <c>PageOfUser</c>.
    /// </summary>
    public static string NameOf(Type type)
    {
        if (type.GetCustomAttribute<AvroNameAttribute>() is { } given)
        {
            return given.Name;
        }

        // The compiler's names of anonymous types are not valid in Avro, and change between builds.
        var name = type.Name.StartsWith("<>", StringComparison.Ordinal) ? "Anonymous" : type.Name.Split('`')[0];
        if (type.IsGenericType)
        {
            name += "Of" + string.Join(
                "And",
                type.GetGenericArguments().Select(argument => NameOf(argument).Split('.')[^1].Replace("[]", "Array", StringComparison.Ordinal)));
        }

        return type.Namespace is { } space ? $"{space}.{name}" : name;
    }

    private static PropertyInfo? PropertyOf(ParameterInfo parameter, List<PropertyInfo> properties) =>
        properties.Find(property =>
            property.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase) && property.PropertyType == parameter.ParameterType);

    private static bool IsCopying(ConstructorInfo constructor, Type type) =>
        constructor.GetParameters() is [{ ParameterType: var only }] && only == type;

    private static int DepthOf(Type type) => type.BaseType is { } above ? DepthOf(above) + 1 : 0;
}
