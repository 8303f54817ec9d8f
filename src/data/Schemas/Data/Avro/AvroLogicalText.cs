using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Platform;

namespace Milena.Schemas;

/// <summary>
/// Formats and parses the values of Avro's logical types in human-readable form: dates, times and decimal numbers.
/// </summary>
internal static partial class AvroLogicalText
{
    /// <summary>Longer decimals are disproportionately slow to format, and have no practical use.</summary>
    private const int MaxDecimalBytes = 60;
    private const int MaxScale = 150;

    private const long NanosecondsPerSecond = 1_000_000_000;
    private const long SecondsPerDay = 86_400;

    /// <summary>
    /// Writes a date or time as a string. A date outside the years 1 to 9999 and a time outside one day are written as
    /// numbers.
    /// </summary>
    public static void WriteNumber(Utf8JsonWriter json, AvroType type, long number)
    {
        var unit = GetNanosecondsPerUnit(type);
        var nanosecondsSinceYearOne = ((Int128)number * unit)
            + ((Int128)ValueForm.EpochDay * SecondsPerDay * NanosecondsPerSecond);
        var (seconds, fraction) = Int128.DivRem(nanosecondsSinceYearOne, NanosecondsPerSecond);
        var isInDateRange = nanosecondsSinceYearOne >= 0
            && seconds <= DateTime.MaxValue.Ticks / TimeSpan.TicksPerSecond;
        var isTimeOutsideDay = IsTimeOfDay(type) && seconds / SecondsPerDay != ValueForm.EpochDay;
        if (unit == 0 || !isInDateRange || isTimeOutsideDay)
        {
            json.WriteNumberValue(number);
            return;
        }

        var time = new DateTime((long)seconds * TimeSpan.TicksPerSecond);
        var text = time.ToString(GetDateTimeFormat(type), CultureInfo.InvariantCulture);
        var fractionText = "";
        if (fraction != 0)
        {
            fractionText = string.Create(CultureInfo.InvariantCulture, $".{(long)fraction:D9}").TrimEnd('0');
        }

        var zone = type.LogicalType!.StartsWith("timestamp", StringComparison.Ordinal) ? "Z" : "";
        json.WriteStringValue($"{text}{fractionText}{zone}");
    }

    private static string GetDateTimeFormat(AvroType type)
    {
        if (type.LogicalType == "date")
        {
            return "yyyy-MM-dd";
        }

        return IsTimeOfDay(type) ? "HH:mm:ss" : "yyyy-MM-ddTHH:mm:ss";
    }

    /// <summary>Writes a decimal as a number, and other bytes in Base64.</summary>
    public static void WriteBytes(Utf8JsonWriter json, AvroType type, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is > 0 and <= MaxDecimalBytes && GetDecimalScale(type) is { } scale)
        {
            var unscaled = new BigInteger(bytes, isUnsigned: false, isBigEndian: true);
            var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
            var sign = unscaled.Sign < 0 ? "-" : "";
            var point = scale > 0 ? "." : "";
            json.WriteRawValue($"{sign}{digits[..^scale]}{point}{digits[^scale..]}");
        }
        else
        {
            json.WriteBase64StringValue(bytes);
        }
    }

    /// <summary>Parses a date or time into Avro's number for it. Digits below the type's unit are dropped.</summary>
    /// <exception cref="FormatException">The text is not a value of the type.</exception>
    public static long ParseNumber(AvroType type, string text)
    {
        var unit = GetNanosecondsPerUnit(type);
        if (unit == 0)
        {
            throw new FormatException($"'{text}' is no number.");
        }

        // Parse the fraction separately, because .NET keeps only seven digits of a second, and Avro up to nine.
        var fraction = Fraction().Match(text);
        var withoutFraction = text.Remove(fraction.Index, fraction.Length);
        var ticks = ParseTicks(type, withoutFraction, text);
        var fractionNanoseconds = long.Parse(fraction.Groups[1].Value.PadRight(9, '0'), CultureInfo.InvariantCulture);
        var nanoseconds = ((Int128)ticks * TimeSpan.NanosecondsPerTick) + fractionNanoseconds;
        var (units, remainder) = Int128.DivRem(nanoseconds, unit);
        if (remainder < 0)
        {
            // Division rounds toward zero, but a time before 1970 must round down too.
            units--;
        }

        if (units != (long)units)
        {
            throw new FormatException($"'{text}' lies outside of what {type.LogicalType} can hold.");
        }

        return (long)units;
    }

    /// <returns>The ticks since midnight for a time of day, otherwise since 1970.</returns>
    private static long ParseTicks(AvroType type, string text, string originalText)
    {
        if (IsTimeOfDay(type))
        {
            if (!TimesOfDay.TryParse(text, out var time))
            {
                throw new FormatException($"'{originalText}' is no time, such as 18:30.");
            }

            return time.Ticks;
        }

        if (!DateTimeOffset.TryParse(
            text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var moment))
        {
            throw new FormatException($"'{originalText}' is no date, such as 2026-01-31 18:30.");
        }

        return moment.UtcTicks - DateTime.UnixEpoch.Ticks;
    }

    /// <summary>
    /// The bytes of a decimal: the unscaled value in the fewest bytes, or padded to the size of a fixed.
    /// </summary>
    /// <exception cref="FormatException">The text is not a value of the type.</exception>
    public static byte[] ParseDecimal(AvroType type, string text)
    {
        var scale = GetDecimalScale(type)
            ?? throw new FormatException("The schema gives the number no scale that can be written.");
        var point = text.IndexOf('.', StringComparison.Ordinal);
        var integerPart = text;
        var fraction = "";
        if (point >= 0)
        {
            integerPart = text[..point];
            fraction = text[(point + 1)..].TrimEnd('0');
        }

        var digits = integerPart + fraction.PadRight(scale, '0');
        if (fraction.Length > scale
            || !text.AsSpan().ContainsAnyInRange('0', '9')
            || !BigInteger.TryParse(
                digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var unscaled))
        {
            throw new FormatException($"'{text}' is no number with up to {scale} digits behind the point.");
        }

        return type.EncodeUnscaledDecimal(unscaled);
    }

    /// <summary>The unit of a date or time in nanoseconds; 0 for other types.</summary>
    public static long GetNanosecondsPerUnit(AvroType type) => type.LogicalType switch
    {
        "date" => SecondsPerDay * NanosecondsPerSecond,
        "timestamp-millis" or "local-timestamp-millis" or "time-millis" => 1_000_000,
        "timestamp-micros" or "local-timestamp-micros" or "time-micros" => 1_000,
        "timestamp-nanos" or "local-timestamp-nanos" => 1,
        _ => 0,
    };

    /// <summary>
    /// Refuses a decimal that a user has put in quotes by mistake. In Avro's JSON, the characters of a string are the
    /// bytes of the unscaled value, so "123.45" means the bytes 31 32 33 2E 34 35 and not the number 123.45. Such a
    /// string is refused only if the value of its bytes has more digits than the type's precision allows, because
    /// otherwise the user may really mean the bytes.
    /// </summary>
    /// <exception cref="FormatException">
    /// The string looks like a number, and the value of its bytes exceeds the precision.
    /// </exception>
    public static void RejectQuotedNumber(AvroType type, ReadOnlySpan<byte> bytes)
    {
        var looksLikeNumber = bytes.Length is > 0 and <= MaxDecimalBytes
            && bytes.IndexOfAnyExcept("-.0123456789"u8) < 0;
        if (!looksLikeNumber || GetDecimalScale(type) is null)
        {
            return;
        }

        var digitCount = new BigInteger(bytes, isBigEndian: true).ToString(CultureInfo.InvariantCulture).Length;
        if (type.NumberOf(AvroNames.Precision) is { } precision && digitCount > precision)
        {
            throw new FormatException(
                $"\"{Encoding.ASCII.GetString(bytes)}\" in quotes means the bytes of a decimal. Write the number without quotes.");
        }
    }

    public static bool IsTimeOfDay(AvroType type) => type.LogicalType is "time-millis" or "time-micros";

    /// <summary>The scale of a decimal; null for other types.</summary>
    public static int? GetDecimalScale(AvroType type)
    {
        if (type.LogicalType != AvroNames.DecimalType)
        {
            return null;
        }

        var scale = type.NumberOf(AvroNames.Scale) ?? 0;
        return scale is >= 0 and <= MaxScale ? scale : null;
    }

    /// <summary>Matches the fractional seconds of a time. Group 1 holds the first nine digits.</summary>
    [GeneratedRegex(@"(?<=:[0-9]{2}:[0-9]{2})\.([0-9]{1,9})[0-9]*")]
    private static partial Regex Fraction();
}
