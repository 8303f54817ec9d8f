using System.Collections;
using System.Globalization;

namespace Milena.Sql.Types;

/// <summary>Formats, orders and compares values as ksqlDB does.</summary>
internal static class Values
{
    public const long MsPerDay = 86_400_000;

    /// <summary>Formats a value as CAST to STRING does.</summary>
    public static string TextOf(object value, SqlType type) => type switch
    {
        _ when type == SqlType.Boolean => (bool)value ? "true" : "false",
        _ when type == SqlType.Double => TextOf((double)value),
        _ when type == SqlType.Date => TimeTexts.FormatDate((int)value),
        _ when type == SqlType.Time => TimeTexts.FormatTime((int)value),
        _ when type == SqlType.Timestamp => TimeTexts.FormatTimestamp((long)value),
        _ when type == SqlType.Bytes => Convert.ToBase64String((byte[])value),
        DecimalType decimalType when value is WideDecimal => Decimals.Format(value, decimalType.Scale),
        // A System.Decimal is not padded to the type's scale, because this text may have to match a key that an earlier
        // version stored.
        DecimalType => Decimals.Format(value, 0),
        ArrayType array => $"[{string.Join(", ", FormatItems((IList)value, array))}]",
        MapType map => $"{{{string.Join(", ", FormatEntries((IDictionary<object, object?>)value, map))}}}",
        StructType structType => $"Struct{{{string.Join(",", FormatFields((object?[])value, structType))}}}",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    /// <summary>Formats a double as Java does: 1.0, 1.0E10, 1.0E-5.</summary>
    public static string TextOf(double value)
    {
        if (!double.IsFinite(value))
        {
            return value.ToString(CultureInfo.InvariantCulture);
        }

        var magnitude = Math.Abs(value);
        var roundTrip = value.ToString("R", CultureInfo.InvariantCulture);
        if (magnitude is 0 or (>= 1e-3 and < 1e7))
        {
            return roundTrip.Contains('.', StringComparison.Ordinal) ? roundTrip : roundTrip + ".0";
        }

        var (digits, exponent) = ToScientificNotation(roundTrip.TrimStart('-'));
        if (digits.Length <= 1)
        {
            // Java prints at least two digits and picks the closest pair, which matters for the smallest numbers.
            var twoDigits = magnitude.ToString("E1", CultureInfo.InvariantCulture);
            var isCloser = double.Parse(twoDigits, CultureInfo.InvariantCulture).Equals(magnitude)
                && twoDigits[2] != '0';
            digits = isCloser ? $"{twoDigits[0]}{twoDigits[2]}" : digits + "0";
        }

        var sign = value < 0 ? "-" : "";
        return $"{sign}{digits[0]}.{digits[1..]}E{exponent}";
    }

    /// <summary>Decodes base64, with or without padding.</summary>
    /// <exception cref="FormatException">The string is not valid base64.</exception>
    public static byte[] DecodeBase64(string text) =>
        Convert.FromBase64String(text.PadRight((text.Length + 3) / 4 * 4, '='));

    public static DateTime FromEpochDays(int days) => DateTime.UnixEpoch.AddDays(days);

    public static DateTime FromEpochMs(long ms) => DateTime.UnixEpoch.AddMilliseconds(ms);

    /// <exception cref="OverflowException">The day is more than five million years away.</exception>
    public static int MsToDays(long ms) => checked((int)FloorToDays(ms));

    public static long FloorToDays(long ms)
    {
        var (days, remainderMs) = Math.DivRem(ms, MsPerDay);
        return remainderMs < 0 ? days - 1 : days;
    }

    public static int TimeOfDay(long ms) => (int)(((ms % MsPerDay) + MsPerDay) % MsPerDay);

    public static long DaysToMs(int days) => days * MsPerDay;

    /// <summary>
    /// Whether two values of one type are the same. Arrays, maps and structs are compared by what is in them.
    /// </summary>
    public static bool AreEqual(object? left, object? right) => (left, right) switch
    {
        (null, null) => true,
        (null, _) or (_, null) => false,
        // Most values are of these types, and the tests for collections below are slow.
        (string or long or int, _) => left.Equals(right),
        (byte[] first, byte[] second) => first.AsSpan().SequenceEqual(second),
        (decimal first, decimal second) => first == second,
        (IDictionary<object, object?> first, IDictionary<object, object?> second) =>
            first.Count == second.Count
                && first.All(entry => second.TryGetValue(entry.Key, out var value) && AreEqual(entry.Value, value)),
        (IList first, IList second) =>
            first.Count == second.Count
                && first.Cast<object?>().Zip(second.Cast<object?>()).All(pair => AreEqual(pair.First, pair.Second)),
        _ => left.Equals(right),
    };

    public static int HashOf(object? value) => value switch
    {
        null => 0,
        byte[] bytes => bytes.Aggregate(17, (hash, octet) => (hash * 31) + octet),
        IDictionary<object, object?> map => map.Count,
        IList list => list.Cast<object?>().Aggregate(17, (hash, item) => (hash * 31) + HashOf(item)),
        _ => value.GetHashCode(),
    };

    /// <summary>Compares two values of the same ordered type.</summary>
    public static int Compare(object left, object right) => (left, right) switch
    {
        (string first, string second) => string.CompareOrdinal(first, second),
        (byte[] first, byte[] second) => first.AsSpan().SequenceCompareTo(second),
        (WideDecimal, _) or (_, WideDecimal) => Decimals.Compare(left, right),
        (long first, long second) => first.CompareTo(second),
        (int first, int second) => first.CompareTo(second),
        (decimal first, decimal second) => first.CompareTo(second),
        (ExtendedValue first, _) => first.CompareTo(right),
        (_, ExtendedValue second) => -second.CompareTo(left),
        (IList first, IList second) => CompareItems(first, second),
        _ => Comparer.Default.Compare(left, right),
    };

    /// <summary>Only PostgreSQL's dialect orders arrays and rows. Nulls in them are the largest values.</summary>
    private static int CompareItems(IList left, IList right)
    {
        for (var i = 0; i < Math.Min(left.Count, right.Count); i++)
        {
            var order = (left[i], right[i]) switch
            {
                (null, null) => 0,
                (null, _) => 1,
                (_, null) => -1,
                var (first, second) => Compare(first, second),
            };
            if (order != 0)
            {
                return order;
            }
        }

        return left.Count.CompareTo(right.Count);
    }

    /// <returns>The significant digits of an unsigned number, and the power of ten of the first one.</returns>
    private static (string Digits, int Exponent) ToScientificNotation(string number)
    {
        var parts = number.Split('E');
        var mantissa = parts[0];
        var power = parts.Length == 2 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0;
        var point = mantissa.IndexOf('.', StringComparison.Ordinal);
        var integerDigits = point >= 0 ? point : mantissa.Length;
        var digits = mantissa.Replace(".", "", StringComparison.Ordinal);
        var leadingZeros = digits.Length - digits.TrimStart('0').Length;
        return (digits.Trim('0'), power + integerDigits - 1 - leadingZeros);
    }

    private static IEnumerable<string> FormatItems(IList items, ArrayType type) =>
        items.Cast<object?>().Select(item => FormatNullable(item, type.Item));

    private static IEnumerable<string> FormatEntries(IDictionary<object, object?> map, MapType type) =>
        map.Select(entry => $"{TextOf(entry.Key, type.Key)}={FormatNullable(entry.Value, type.Value)}");

    private static IEnumerable<string> FormatFields(object?[] values, StructType type)
    {
        for (var i = 0; i < type.Fields.Count; i++)
        {
            if (values[i] is { } value)
            {
                yield return $"{type.Fields[i].Name}={TextOf(value, type.Fields[i].Type)}";
            }
        }
    }

    private static string FormatNullable(object? value, SqlType type) => value is null ? "null" : TextOf(value, type);
}
