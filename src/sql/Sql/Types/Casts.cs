using System.Collections;
using System.Globalization;

namespace Milena.Sql.Types;

/// <summary>Turns values of one type into another.</summary>
internal static class Casts
{
    /// <summary>The decimal digits of the largest INTEGER and BIGINT.</summary>
    private const int IntegerDigits = 10;
    private const int BigintDigits = 19;

    /// <summary>Finds the conversion between two types; null if there is none.</summary>
    /// <param name="from">Null for NULL.</param>
    /// <param name="isExact">Whether a lossy conversion to a number or Boolean throws.</param>
    public static Func<object, object?>? Find(SqlType? from, SqlType to, bool isExact = false)
    {
        if (from is null || from == to)
        {
            return value => value;
        }

        var cast = FindConversion(from, to, isExact);
        var canChangeValue = to == SqlType.Integer
            || to == SqlType.Bigint
            || to == SqlType.Boolean
            || to is DecimalType;
        if (cast is null || !isExact || !canChangeValue)
        {
            return cast;
        }

        return value =>
        {
            var result = cast(value);
            if (!IsValuePreserved(value, result))
            {
                throw new ArithmeticException($"{Values.TextOf(value, from)} does not fit into {to}.");
            }

            return result;
        };
    }

    private static bool IsValuePreserved(object value, object? result) => (value, result) switch
    {
        (string text, bool) => IsBoolean(text.Trim()),
        (double number, decimal or WideDecimal) => Decimals.Compare(Decimals.Of(number), result) == 0,
        (double number, _) => number == Convert.ToDouble(result, CultureInfo.InvariantCulture),
        (string text, _) => Decimals.Compare(Decimals.Parse(text), result!) == 0,
        _ => Decimals.Compare(value, result!) == 0,
    };

    private static Func<object, object?>? FindConversion(SqlType from, SqlType to, bool isExact)
    {
        return (from, to) switch
        {
            (_, DecimalType type) when from == SqlType.Double =>
                value => Decimals.Fit(Decimals.Of((double)value, type.Precision), type),
            (_, DecimalType type) when from == SqlType.String => value => ParseDecimal((string)value, type),
            (_, DecimalType type) when from.IsNumber => value => Decimals.Fit(value, type),
            (ArrayType or MapType or StructType, _) when to == SqlType.String => value => FormatCollection(value, from),
            _ when to == SqlType.String && from != SqlType.Bytes => value => Values.TextOf(value, from),
            _ when to == SqlType.Integer && from.IsNumber => ToInteger,
            _ when to == SqlType.Bigint && from.IsNumber => ToBigint,
            _ when to == SqlType.Double && from.IsNumber => value => Decimals.ToDouble(value),
            _ when from == SqlType.String => FindTextParser(to),
            _ when from == SqlType.Timestamp && to == SqlType.Time => value => Values.TimeOfDay((long)value),
            _ when from == SqlType.Timestamp && to == SqlType.Date => value => Values.MsToDays((long)value),
            _ when from == SqlType.Date && to == SqlType.Timestamp => value => Values.DaysToMs((int)value),
            (ArrayType source, ArrayType target) when Find(source.Item, target.Item, isExact) is { } castItem =>
                CreateArrayCast(castItem),
            (MapType source, MapType target)
                when Find(source.Key, target.Key, isExact) is { } castKey
                    && Find(source.Value, target.Value, isExact) is { } castValue =>
                CreateMapCast(castKey, castValue),
            (StructType source, StructType target) => FindStructCast(source, target, isExact),
            _ => null,
        };
    }

    private static Func<object, object?> CreateArrayCast(Func<object, object?> castItem) =>
        value => ((IList)value).Cast<object?>().Select(item => item is null ? null : castItem(item)).ToList();

    private static Func<object, object?> CreateMapCast(
        Func<object, object?> castKey, Func<object, object?> castValue) =>
        value => ((IDictionary<object, object?>)value).ToDictionary(
            entry => castKey(entry.Key)!,
            entry => entry.Value is null ? null : castValue(entry.Value));

    /// <summary>Whether a string is TRUE, YES, FALSE or NO, or a prefix of one of them.</summary>
    public static bool IsBoolean(string text) =>
        text.Length > 0
        && new[] { "TRUE", "YES", "FALSE", "NO" }.Any(
            word => word.StartsWith(text, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether a value of one type can be used as another type without a CAST.</summary>
    public static bool IsImplicit(SqlType? from, SqlType to)
    {
        if (from is null || from == to)
        {
            return true;
        }

        return (from, to) switch
        {
            (DecimalType source, DecimalType target) =>
                source.Scale <= target.Scale && CountIntegerDigits(source) <= CountIntegerDigits(target),
            (_, DecimalType target) when from == SqlType.Integer => CountIntegerDigits(target) >= IntegerDigits,
            (_, DecimalType target) when from == SqlType.Bigint => CountIntegerDigits(target) >= BigintDigits,
            (DecimalType, _) => to == SqlType.Double,
            _ when from == SqlType.Integer => to == SqlType.Bigint || to == SqlType.Double,
            _ => from == SqlType.Bigint && to == SqlType.Double,
        };
    }

    private static int CountIntegerDigits(DecimalType type) => type.Precision - type.Scale;

    /// <summary>The common type to which both types can be converted; null if there is none.</summary>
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
            return new DecimalType(Math.Max(CountIntegerDigits(left), CountIntegerDigits(right)) + scale, scale);
        }

        return (first, second) switch
        {
            (ArrayType left, ArrayType right) when Common(left.Item, right.Item) is { } item => new ArrayType(item),
            (MapType left, MapType right)
                when Common(left.Key, right.Key) is { } key && Common(left.Value, right.Value) is { } value =>
                new MapType(key, value),
            (StructType left, StructType right) => MergeStructTypes(left, right),
            _ => null,
        };
    }

    /// <summary>A struct type with the fields of both.</summary>
    private static StructType? MergeStructTypes(StructType left, StructType right)
    {
        var fields = new List<(string Name, SqlType Type)>();
        foreach (var (name, leftType) in left.Fields)
        {
            // Null if the right struct has no such field. The left type is then kept.
            var rightType = right.Fields.FirstOrDefault(field => field.Name == name).Type;
            if (Common(leftType, rightType) is not { } commonType)
            {
                return null;
            }

            fields.Add((name, commonType));
        }

        var onlyInRight = right.Fields.Where(field => !fields.Exists(merged => merged.Name == field.Name));
        return new StructType([.. fields, .. onlyInRight]);
    }

    public static DecimalType AsDecimal(SqlType type) => type switch
    {
        DecimalType decimalType => decimalType,
        _ when type == SqlType.Integer => new DecimalType(IntegerDigits, 0),
        _ => new DecimalType(BigintDigits, 0),
    };

    /// <exception cref="ArithmeticException">The number has more digits before the point than the type.</exception>
    public static object ParseDecimal(string text, DecimalType type) => Decimals.Fit(Decimals.Parse(text), type);

    /// <summary>
    /// Formats an array, map or struct, after reserving memory for the text and its repeated field names.
    /// </summary>
    public static string FormatCollection(object value, SqlType type)
    {
        Allocations.ReserveEncoding(value, type);
        return Values.TextOf(value, type);
    }

    /// <summary>Narrows a number as Java does.</summary>
    private static object ToInteger(object value) => value switch
    {
        long number => unchecked((int)number),
        double number => double.IsNaN(number) ? 0 : (int)Math.Clamp(number, int.MinValue, int.MaxValue),
        _ => unchecked((int)GetLowBits(value)),
    };

    private static object ToBigint(object value) => value switch
    {
        int number => (long)number,
        double number => long.CreateSaturating(number),
        _ => GetLowBits(value),
    };

    /// <summary>The low 64 bits, which is what Java keeps of a number that is too large.</summary>
    private static long GetLowBits(object value) =>
        unchecked((long)(ulong)(Decimals.Unscaled(Decimals.Round(value, 0, Rounding.TowardZero), 0) & ulong.MaxValue));

    private static Func<object, object?>? FindTextParser(SqlType to) => to switch
    {
        _ when to == SqlType.Boolean => value => ParseBoolean((string)value),
        _ when to == SqlType.Integer =>
            value => int.Parse(((string)value).Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        _ when to == SqlType.Bigint =>
            value => long.Parse(((string)value).Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        _ when to == SqlType.Double => value => ParseFiniteDouble((string)value),
        _ when to == SqlType.Bytes => value => Values.DecodeBase64(((string)value).Trim()),
        _ when to == SqlType.Date => value => TimeTexts.ParseDate(((string)value).Trim()),
        _ when to == SqlType.Time => value => TimeTexts.ParseTime(((string)value).Trim()),
        _ when to == SqlType.Timestamp => value => TimeTexts.ParseTimestamp(((string)value).Trim()),
        _ => null,
    };

    private static bool ParseBoolean(string text)
    {
        var prefix = text.Trim().ToUpperInvariant();
        if (prefix.Length == 0)
        {
            return false;
        }

        return "TRUE".StartsWith(prefix, StringComparison.Ordinal)
            || "YES".StartsWith(prefix, StringComparison.Ordinal);
    }

    private static double ParseFiniteDouble(string text)
    {
        var number = double.Parse(text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture);
        if (!double.IsFinite(number))
        {
            throw new FormatException($"'{text}' is no number.");
        }

        return number;
    }

    /// <summary>Matches fields by name. A field that the source lacks is null.</summary>
    private static Func<object, object?>? FindStructCast(StructType source, StructType target, bool isExact)
    {
        var sourceNames = source.Fields.Select(field => field.Name).ToList();
        var fieldCasts = new List<(int SourceIndex, int TargetIndex, Func<object, object?> Cast)>();
        foreach (var (targetIndex, field) in target.Fields.Index())
        {
            var sourceIndex = sourceNames.IndexOf(field.Name);
            if (sourceIndex < 0)
            {
                continue;
            }

            if (Find(source.Fields[sourceIndex].Type, field.Type, isExact) is not { } cast)
            {
                return null;
            }

            fieldCasts.Add((sourceIndex, targetIndex, cast));
        }

        return value =>
        {
            var result = new object?[target.Fields.Count];
            foreach (var (sourceIndex, targetIndex, cast) in fieldCasts)
            {
                if (((object?[])value)[sourceIndex] is { } fieldValue)
                {
                    result[targetIndex] = cast(fieldValue);
                }
            }

            return result;
        };
    }
}
