using System.Collections;
using System.Globalization;

namespace Milena.Sql.Types;

/// <summary>Turns values of one type into another.</summary>
internal static class Casts
{
    /// <summary>Finds the conversion between two types; null if there is none.</summary>
    /// <param name="from">Null for NULL.</param>
    /// <param name="isExact">Whether the conversion throws instead of changing a number or a truth value.</param>
    public static Func<object, object?>? Find(SqlType? from, SqlType to, bool isExact = false)
    {
        if (from is null || from == to)
        {
            return value => value;
        }

        var cast = FindAny(from, to, isExact);
        return isExact && cast is not null && (to == SqlType.Integer || to == SqlType.Bigint || to == SqlType.Boolean || to is DecimalType)
            ? value => cast(value) is var result && IsSame(value, result)
                ? result
                : throw new ArithmeticException($"{Values.TextOf(value, from)} does not fit into {to}.")
            : cast;
    }

    private static bool IsSame(object value, object? result) => (value, result) switch
    {
        (string text, bool) => IsBoolean(text.Trim()),
        (double number, decimal or WideDecimal) => Decimals.Compare(Decimals.Of(number), result) == 0,
        (double number, _) => number == Convert.ToDouble(result, CultureInfo.InvariantCulture),
        _ => Decimals.Compare(value is string text ? Decimals.Parse(text) : value, result!) == 0,
    };

    private static Func<object, object?>? FindAny(SqlType from, SqlType to, bool isExact)
    {
        return (from, to) switch
        {
            (_, DecimalType type) when from == SqlType.Double => value => Decimals.Fit(Decimals.Of((double)value, type.Precision), type),
            (_, DecimalType type) when from == SqlType.String => value => Read((string)value, type),
            (_, DecimalType type) when from.IsNumber => value => Decimals.Fit(value, type),
            (ArrayType or MapType or StructType, _) when to == SqlType.String => value => TextOfCollection(value, from),
            _ when to == SqlType.String && from != SqlType.Bytes => value => Values.TextOf(value, from),
            _ when to == SqlType.Integer && from.IsNumber => ToInteger,
            _ when to == SqlType.Bigint && from.IsNumber => ToBigint,
            _ when to == SqlType.Double && from.IsNumber => value => Decimals.ToDouble(value),
            _ when from == SqlType.String => FromText(to),
            _ when from == SqlType.Timestamp && to == SqlType.Time => value => Values.TimeOfDay((long)value),
            _ when from == SqlType.Timestamp && to == SqlType.Date => value => Values.DaysOf((long)value),
            _ when from == SqlType.Date && to == SqlType.Timestamp => value => Values.MsOf((int)value),
            (ArrayType source, ArrayType target) when Find(source.Item, target.Item, isExact) is { } item =>
                value => ((IList)value).Cast<object?>().Select(entry => entry is null ? null : item(entry)).ToList(),
            (MapType source, MapType target)
                when Find(source.Key, target.Key, isExact) is { } key && Find(source.Value, target.Value, isExact) is { } item =>
                value => ((IDictionary<object, object?>)value)
                    .ToDictionary(pair => key(pair.Key)!, pair => pair.Value is null ? null : item(pair.Value)),
            (StructType source, StructType target) => OfStructs(source, target, isExact),
            _ => null,
        };
    }

    /// <summary>Whether a string is TRUE, YES, FALSE or NO, or a prefix of one of them.</summary>
    public static bool IsBoolean(string text) =>
        text.Length > 0 && new[] { "TRUE", "YES", "FALSE", "NO" }.Any(word => word.StartsWith(text, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether a value of one type can be used as another type without a CAST.</summary>
    public static bool IsImplicit(SqlType? from, SqlType to) => from is null || from == to || (from, to) switch
    {
        (DecimalType left, DecimalType right) => left.Scale <= right.Scale && left.Precision - left.Scale <= right.Precision - right.Scale,
        (_, DecimalType right) when from == SqlType.Integer => right.Precision - right.Scale >= 10,
        (_, DecimalType right) when from == SqlType.Bigint => right.Precision - right.Scale >= 19,
        (DecimalType, _) => to == SqlType.Double,
        _ => (from == SqlType.Integer && (to == SqlType.Bigint || to == SqlType.Double)) || (from == SqlType.Bigint && to == SqlType.Double),
    };

    /// <summary>The type that values of both can have; null where there is none.</summary>
    public static SqlType? Common(SqlType? first, SqlType? second)
    {
        if (first is null || second is null || first == second)
        {
            return first ?? second;
        }

        if (first.IsNumber && second.IsNumber)
        {
            if (first == SqlType.Double || second == SqlType.Double)
            {
                return SqlType.Double;
            }

            if (first is not DecimalType && second is not DecimalType)
            {
                return SqlType.Bigint;
            }

            var left = AsDecimal(first);
            var right = AsDecimal(second);
            var scale = Math.Max(left.Scale, right.Scale);
            return new DecimalType(Math.Max(left.Precision - left.Scale, right.Precision - right.Scale) + scale, scale);
        }

        return (first, second) switch
        {
            (ArrayType left, ArrayType right) => Common(left.Item, right.Item) is { } item ? new ArrayType(item) : null,
            (MapType left, MapType right) =>
                Common(left.Key, right.Key) is { } key && Common(left.Value, right.Value) is { } value ? new MapType(key, value) : null,
            (StructType left, StructType right) => Common(left, right),
            _ => null,
        };
    }

    /// <summary>A struct type with the fields of both.</summary>
    private static StructType? Common(StructType left, StructType right)
    {
        var fields = left.Fields.Select(field =>
            (
                field.Name,
                Type: right.Fields.Where(same => same.Name == field.Name)
                    .Select(same => Common(field.Type, same.Type))
                    .DefaultIfEmpty(field.Type)
                    .First())).ToList();
        return fields.Exists(field => field.Type is null)
            ? null
            : new StructType(
                [
                    .. fields.Select(field => (field.Name, field.Type!)),
                    .. right.Fields.Where(field => !fields.Exists(same => same.Name == field.Name))
                ]);
    }

    public static DecimalType AsDecimal(SqlType type) =>
        type as DecimalType ?? (type == SqlType.Integer ? new DecimalType(10, 0) : new DecimalType(19, 0));

    /// <exception cref="ArithmeticException">The number has more digits before the point than the type.</exception>
    public static object Read(string text, DecimalType type) => Decimals.Fit(Decimals.Parse(text), type);

    /// <summary>Reserves for the text, in which each struct repeats the names of its fields.</summary>
    public static string TextOfCollection(object value, SqlType type)
    {
        Allocations.ReserveEncoding(value, type);
        return Values.TextOf(value, type);
    }

    /// <summary>Narrows a number as Java does.</summary>
    private static object ToInteger(object value) => value switch
    {
        long number => unchecked((int)number),
        double number => double.IsNaN(number) ? 0 : (int)Math.Clamp(number, int.MinValue, int.MaxValue),
        _ => unchecked((int)LowBits(value)),
    };

    private static object ToBigint(object value) => value switch
    {
        int number => (long)number,
        double number => long.CreateSaturating(number),
        _ => LowBits(value),
    };

    /// <summary>The low 64 bits, which is what Java keeps of a number that is too large.</summary>
    private static long LowBits(object value) =>
        unchecked((long)(ulong)(Decimals.Unscaled(Decimals.Round(value, 0, Rounding.TowardZero), 0) & ulong.MaxValue));

    private static Func<object, object?>? FromText(SqlType to) => to switch
    {
        _ when to == SqlType.Boolean => value => ((string)value).Trim().ToUpperInvariant() is { Length: > 0 } text
            && ("TRUE".StartsWith(text, StringComparison.Ordinal) || "YES".StartsWith(text, StringComparison.Ordinal)),
        _ when to == SqlType.Integer => value => int.Parse(((string)value).Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        _ when to == SqlType.Bigint => value => long.Parse(((string)value).Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        _ when to == SqlType.Double =>
            value => double.Parse(((string)value).Trim(), NumberStyles.Float, CultureInfo.InvariantCulture) is var number && double.IsFinite(number)
                ? number
                : throw new FormatException($"'{value}' is no number."),
        _ when to == SqlType.Bytes => value => Values.OfBase64(((string)value).Trim()),
        _ when to == SqlType.Date => value => TimeTexts.ParseDate(((string)value).Trim()),
        _ when to == SqlType.Time => value => TimeTexts.ParseTime(((string)value).Trim()),
        _ when to == SqlType.Timestamp => value => TimeTexts.ParseTimestamp(((string)value).Trim()),
        _ => null,
    };

    private static Func<object, object?>? OfStructs(StructType source, StructType target, bool isExact)
    {
        var fields = target.Fields.Select(field => (From: source.Fields.ToList().FindIndex(entry => entry.Name == field.Name), field.Type)).ToList();
        var casts = fields.Select(field => field.From < 0 ? _ => null : Find(source.Fields[field.From].Type, field.Type, isExact)).ToList();
        return casts.Contains(null)
            ? null
            : value =>
                fields.Select((field, index) => field.From >= 0 && ((object?[])value)[field.From] is { } one ? casts[index]!(one) : null).ToArray();
    }
}
