using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using Milena.Sql.Api;

namespace Milena.Sql.Functions.Extensions;

/// <summary>Maps .NET types to SQL types, and converts values in both directions.</summary>
internal static class NetTypes
{
    private const int MaxDepth = 20;

    private static readonly Dictionary<Type, SqlType> ScalarTypes = new()
    {
        [typeof(bool)] = SqlType.Boolean,
        [typeof(int)] = SqlType.Integer,
        [typeof(long)] = SqlType.Bigint,
        [typeof(double)] = SqlType.Double,
        [typeof(string)] = SqlType.String,
        [typeof(byte[])] = SqlType.Bytes,
        [typeof(DateOnly)] = SqlType.Date,
        [typeof(TimeOnly)] = SqlType.Time,
        [typeof(DateTimeOffset)] = SqlType.Timestamp,
    };

    private static readonly Type[] ListTypes =
        [
            typeof(List<>),
            typeof(IList<>),
            typeof(IReadOnlyList<>),
            typeof(ICollection<>),
            typeof(IReadOnlyCollection<>),
            typeof(IEnumerable<>),
        ];
    private static readonly Type[] MapTypes =
        [typeof(Dictionary<,>), typeof(IDictionary<,>), typeof(IReadOnlyDictionary<,>)];
    private static readonly ConcurrentDictionary<Type, Fields> FieldsByType = [];

    /// <param name="digits">The precision and scale of every decimal in the type; null for any DECIMAL.</param>
    /// <param name="depth">
    /// The nesting depth so far. It is limited because a type that contains itself would recurse forever.
    /// </param>
    /// <exception cref="NotSupportedException">SQL has no such type.</exception>
    public static SqlType ToSqlType(Type type, SqlDecimalAttribute? digits = null, int depth = 0)
    {
        if (depth > MaxDepth)
        {
            throw new NotSupportedException($"{type} has no end.");
        }

        type = Nullable.GetUnderlyingType(type) ?? type;
        if (ScalarTypes.TryGetValue(type, out var scalarType))
        {
            return scalarType;
        }

        if (type == typeof(decimal))
        {
            return digits is null ? new AnyType("DECIMAL") : new DecimalType(digits.Precision, digits.Scale);
        }

        if (FindItemType(type) is { } itemType)
        {
            return new ArrayType(ToSqlType(itemType, digits, depth + 1));
        }

        if (IsConstructedFrom(type, MapTypes))
        {
            var keyType = ToSqlType(type.GenericTypeArguments[0], digits, depth + 1);
            var valueType = ToSqlType(type.GenericTypeArguments[1], digits, depth + 1);
            return new MapType(keyType, valueType);
        }

        var fields = new List<(string Name, SqlType Type)>();
        foreach (var field in GetFields(type).Parameters)
        {
            var fieldDigits = field.GetCustomAttribute<SqlDecimalAttribute>() ?? digits;
            fields.Add((field.Name!.ToUpperInvariant(), ToSqlType(field.ParameterType, fieldDigits, depth + 1)));
        }

        return new StructType([.. fields]);
    }

    /// <summary>Returns a function that converts an SQL value to the given .NET type.</summary>
    public static Func<object?, object?> CreateReader(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type == typeof(DateOnly))
        {
            return PropagateNull(value => DateOnly.FromDateTime(Values.FromEpochDays((int)value)));
        }

        if (type == typeof(TimeOnly))
        {
            return PropagateNull(value => new TimeOnly((int)value * TimeSpan.TicksPerMillisecond));
        }

        if (type == typeof(DateTimeOffset))
        {
            return PropagateNull(value => DateTimeOffset.FromUnixTimeMilliseconds((long)value));
        }

        if (type == typeof(decimal))
        {
            return PropagateNull(
                value => value as decimal?
                    ?? throw new OverflowException($"{value} has more digits than the function's decimal holds."));
        }

        if (ScalarTypes.ContainsKey(type))
        {
            return value => value;
        }

        if (FindItemType(type) is { } itemType)
        {
            return CreateListReader(type, itemType);
        }

        return IsConstructedFrom(type, MapTypes) ? CreateMapReader(type) : CreateStructReader(type);
    }

    /// <summary>Converts a .NET value to the given SQL type.</summary>
    /// <exception cref="ArithmeticException">A number has more digits than its type.</exception>
    public static object? ToSql(object? value, SqlType type) => value switch
    {
        null => null,
        DateOnly date => date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber,
        TimeOnly time => (int)(time.Ticks / TimeSpan.TicksPerMillisecond),
        DateTimeOffset time => time.ToUnixTimeMilliseconds(),
        decimal number when type is DecimalType digits => Decimals.Fit(number, digits),
        _ when type is ArrayType array =>
            ((IEnumerable)value).Cast<object?>().Select(item => ToSql(item, array.Item)).ToList(),
        _ when type is MapType map => ToSqlMap((IDictionary)value, map),
        _ when type is StructType fields =>
            GetFields(value.GetType())
                .Read(value)
                .Select((field, index) => ToSql(field, fields.Fields[index].Type))
                .ToArray(),
        _ => value,
    };

    private static Dictionary<object, object?> ToSqlMap(IDictionary map, MapType type) =>
        map.Keys.Cast<object>().ToDictionary(key => ToSql(key, type.Key)!, key => ToSql(map[key], type.Value));

    private static Func<object?, object?> CreateListReader(Type type, Type itemType)
    {
        var readItem = CreateReader(itemType);
        // An array implements all other supported list types.
        var needsList = type.IsGenericType && type.GetGenericTypeDefinition() == typeof(List<>);
        return PropagateNull(value =>
        {
            var items = (IList)value;
            var array = Array.CreateInstance(itemType, items.Count);
            for (var i = 0; i < items.Count; i++)
            {
                array.SetValue(readItem(items[i]) ?? GetNullOrThrow(itemType), i);
            }

            return needsList ? Activator.CreateInstance(type, array)! : array;
        });
    }

    private static Func<object?, object?> CreateMapReader(Type type)
    {
        var keyType = type.GenericTypeArguments[0];
        var valueType = type.GenericTypeArguments[1];
        var readKey = CreateReader(keyType);
        var readValue = CreateReader(valueType);
        var dictionaryType = typeof(Dictionary<,>).MakeGenericType(keyType, valueType);
        return PropagateNull(entries =>
        {
            var map = (IDictionary)Activator.CreateInstance(dictionaryType)!;
            foreach (var (key, value) in (IDictionary<object, object?>)entries)
            {
                map[readKey(key)!] = readValue(value) ?? GetNullOrThrow(valueType);
            }

            return map;
        });
    }

    private static Func<object?, object?> CreateStructReader(Type type)
    {
        var fields = GetFields(type);
        var readers = Array.ConvertAll(fields.Parameters, field => CreateReader(field.ParameterType));
        return PropagateNull(value =>
        {
            var fieldValues = (object?[])value;
            var arguments = new object?[fieldValues.Length];
            for (var i = 0; i < arguments.Length; i++)
            {
                arguments[i] = readers[i](fieldValues[i]) ?? GetNullOrThrow(fields.Parameters[i].ParameterType);
            }

            return fields.Constructor.Invoke(arguments);
        });
    }

    private static Func<object?, object?> PropagateNull(Func<object, object> read) =>
        value => value is null ? null : read(value);

    /// <exception cref="ArgumentException">The type is not nullable.</exception>
    private static object? GetNullOrThrow(Type type)
    {
        if (type.IsValueType && Nullable.GetUnderlyingType(type) is null)
        {
            throw new ArgumentException($"A {type.Name} cannot be null.");
        }

        return null;
    }

    private static Type? FindItemType(Type type)
    {
        if (type.IsArray)
        {
            return type.GetElementType();
        }

        return IsConstructedFrom(type, ListTypes) ? type.GenericTypeArguments[0] : null;
    }

    private static bool IsConstructedFrom(Type type, Type[] definitions) =>
        type.IsGenericType && definitions.Contains(type.GetGenericTypeDefinition());

    private static Fields GetFields(Type type) => FieldsByType.GetOrAdd(type, Fields.Of);

    /// <summary>
    /// The fields of a record or tuple. Each constructor parameter must have a property or field with the same name.
    /// </summary>
    private sealed record Fields(
        ConstructorInfo Constructor, ParameterInfo[] Parameters, Func<object, object?>[] Getters)
    {
        public static Fields Of(Type type)
        {
            var constructor = type.GetConstructors().MaxBy(info => info.GetParameters().Length);
            var isConstructible = !type.IsPrimitive && !type.IsAbstract && constructor is not null;
            var parameters = isConstructible ? constructor!.GetParameters() : [];
            var getters = parameters.Select(parameter => FindGetter(type, parameter.Name!))
                .OfType<Func<object, object?>>()
                .ToArray();
            if (parameters.Length <= 0 || getters.Length != parameters.Length)
            {
                throw new NotSupportedException($"{type} stands for no type of SQL.");
            }

            return new Fields(constructor!, parameters, getters);
        }

        public IEnumerable<object?> Read(object value) => Getters.Select(getter => getter(value));

        private static Func<object, object?>? FindGetter(Type type, string name)
        {
            const BindingFlags Flags = BindingFlags.Public | BindingFlags.Instance | BindingFlags.IgnoreCase;
            if (type.GetProperty(name, Flags) is { } property)
            {
                return property.GetValue;
            }

            return type.GetField(name, Flags) is { } field ? field.GetValue : null;
        }
    }
}
