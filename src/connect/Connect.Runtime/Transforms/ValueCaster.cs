using System.Globalization;
using System.Numerics;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>
/// Turns a value into one of another type, as Java does: whole numbers lose their highest bits, fractions are cut off.
/// </summary>
internal static class ValueCaster
{
    /// <exception cref="DataException">The value cannot be cast to the type.</exception>
    public static object? To(SchemaType type, object? value)
    {
        if (value is null)
        {
            return null;
        }

        try
        {
            return value is string text ? ParseText(type, text) : ConvertValue(type, value);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new DataException($"{value} is no number, or does not fit the type that it is cast to.", e);
        }
    }

    private static object ParseText(SchemaType type, string text) => type switch
    {
        SchemaType.Int8 => sbyte.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        SchemaType.Int16 => short.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        SchemaType.Int32 => int.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        SchemaType.Int64 => long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        SchemaType.Float32 => float.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture),
        SchemaType.Float64 => double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture),
        SchemaType.Boolean => text.Equals("true", StringComparison.OrdinalIgnoreCase),
        SchemaType.String => text,
        _ => throw new DataException($"A value cannot be cast to {type}."),
    };

    private static object ConvertValue(SchemaType type, object value) => type switch
    {
        SchemaType.Int8 => unchecked((sbyte)ToInt32(value)),
        SchemaType.Int16 => unchecked((short)ToInt32(value)),
        SchemaType.Int32 => ToInt32(value),
        SchemaType.Int64 => ToInt64(value),
        SchemaType.Float32 => (float)ToDouble(value),
        SchemaType.Float64 => ToDouble(value),
        SchemaType.Boolean => ToInt64(value) != 0,
        SchemaType.String when value is Struct or IReadOnlyList<object?> or IReadOnlyDictionary<object, object?> =>
            throw new DataException($"A {value.GetType().Name} cannot be cast to a text."),
        SchemaType.String => JavaText.Of(value),
        _ => throw new DataException($"A value cannot be cast to {type}."),
    };

    /// <summary>Floating-point numbers saturate at the limits of int; integers lose their high bits.</summary>
    private static int ToInt32(object value) => value switch
    {
        float or double => int.CreateSaturating(ToInt64(value)),
        _ => unchecked((int)ToInt64(value)),
    };

    private static long ToInt64(object value) => value switch
    {
        bool flag => flag ? 1 : 0,
        float or double => long.CreateSaturating(Convert.ToDouble(value, CultureInfo.InvariantCulture)),
        BigDecimal number => unchecked((long)(ulong)(GetIntegerPart(number) & ulong.MaxValue)),
        DateTime time => LogicalValues.ToUnixMilliseconds(time),
        DateOnly date => date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber,
        TimeOnly time => time.Ticks / TimeSpan.TicksPerMillisecond,
        sbyte or short or int or long => Convert.ToInt64(value, CultureInfo.InvariantCulture),
        _ => throw new DataException($"A {value.GetType().Name} cannot be cast to a number."),
    };

    private static BigInteger GetIntegerPart(BigDecimal number) =>
        number.Scale > 0 ? number.Unscaled / BigInteger.Pow(10, number.Scale) : number.WithScale(0).Unscaled;

    private static double ToDouble(object value) => value switch
    {
        float or double => Convert.ToDouble(value, CultureInfo.InvariantCulture),
        BigDecimal number => double.Parse(number.ToString(), CultureInfo.InvariantCulture),
        _ => ToInt64(value),
    };
}
