using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>Formats and parses the values of Avro's logical types in a form for people: dates, times and decimal numbers.</summary>
internal static partial class AvroLogicalText
{
    /// <summary>Longer decimals are disproportionately slow to format, and have no practical use.</summary>
    private const int MaxDecimalBytes = 60;
    private const int MaxScale = 150;

    private const long NanosecondsPerSecond = 1_000_000_000;
    private const long SecondsPerDay = 86_400;

    /// <summary>Writes a date or time as a string. A date outside the years 1 to 9999 and a time outside one day are written as numbers.</summary>
    public static void WriteNumber(Utf8JsonWriter json, AvroType type, long number)
    {
        var logical = type.LogicalType;
        var unit = UnitOf(type);
        var sinceYearOne = ((Int128)number * unit) + ((Int128)ValueForm.EpochDay * SecondsPerDay * NanosecondsPerSecond);
        var (seconds, fraction) = Int128.DivRem(sinceYearOne, NanosecondsPerSecond);
        var isTimeOfDay = IsTimeOfDay(type);
        if (unit == 0 || sinceYearOne < 0 || seconds > DateTime.MaxValue.Ticks / TimeSpan.TicksPerSecond
            || (isTimeOfDay && seconds / SecondsPerDay != ValueForm.EpochDay))
        {
            json.WriteNumberValue(number);
            return;
        }

        var time = new DateTime((long)seconds * TimeSpan.TicksPerSecond);
        var text = time.ToString(logical == "date" ? "yyyy-MM-dd" : isTimeOfDay ? "HH:mm:ss" : "yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture);
        var digits = fraction == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $".{(long)fraction:D9}").TrimEnd('0');
        json.WriteStringValue($"{text}{digits}{(logical!.StartsWith("timestamp", StringComparison.Ordinal) ? "Z" : "")}");
    }

    /// <summary>Writes a decimal as a number, and other bytes in Base64.</summary>
    public static void WriteBytes(Utf8JsonWriter json, AvroType type, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is > 0 and <= MaxDecimalBytes && ScaleOf(type) is { } scale)
        {
            var unscaled = new BigInteger(bytes, isUnsigned: false, isBigEndian: true);
            var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
            json.WriteRawValue($"{(unscaled.Sign < 0 ? "-" : "")}{digits[..^scale]}{(scale > 0 ? "." : "")}{digits[^scale..]}");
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
        var unit = UnitOf(type);
        if (unit == 0)
        {
            throw new FormatException($"'{text}' is no number.");
        }

        // Parse the fraction separately, because .NET keeps only seven digits of a second, and Avro up to nine.
        var fraction = Fraction().Match(text);
        var whole = text.Remove(fraction.Index, fraction.Length);
        var ticks = IsTimeOfDay(type)
            ? TimeOnly.TryParse(whole, CultureInfo.InvariantCulture, out var time)
                ? time.Ticks
                : throw new FormatException($"'{text}' is no time, such as 18:30.")
            : DateTimeOffset.TryParse(whole, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var moment)
                ? moment.UtcTicks - DateTime.UnixEpoch.Ticks
                : throw new FormatException($"'{text}' is no date, such as 2026-01-31 18:30.");
        var nanoseconds = ((Int128)ticks * TimeSpan.NanosecondsPerTick)
            + long.Parse(fraction.Groups[1].Value.PadRight(9, '0'), CultureInfo.InvariantCulture);
        var (units, rest) = Int128.DivRem(nanoseconds, unit);
        units -= rest < 0 ? 1 : 0;
        if (units != (long)units)
        {
            throw new FormatException($"'{text}' lies outside of what {type.LogicalType} can hold.");
        }

        return (long)units;
    }

    /// <summary>The bytes of a decimal: the unscaled value in the fewest bytes, or padded to the size of a fixed.</summary>
    /// <exception cref="FormatException">The text is not a value of the type.</exception>
    public static byte[] ParseDecimal(AvroType type, string text)
    {
        var scale = ScaleOf(type) ?? throw new FormatException("The schema gives the number no scale that can be written.");
        var point = text.IndexOf('.', StringComparison.Ordinal);
        var fraction = point < 0 ? "" : text[(point + 1)..].TrimEnd('0');
        var digits = (point < 0 ? text : text[..point]) + fraction.PadRight(scale, '0');
        if (fraction.Length > scale || !text.AsSpan().ContainsAnyInRange('0', '9') || !BigInteger.TryParse(
            digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var unscaled))
        {
            throw new FormatException($"'{text}' is no number with up to {scale} digits behind the point.");
        }

        return type.BytesOf(unscaled);
    }

    /// <summary>The unit of a date or time in nanoseconds; 0 for other types.</summary>
    public static long UnitOf(AvroType type) => type.LogicalType switch
    {
        "date" => SecondsPerDay * NanosecondsPerSecond,
        "timestamp-millis" or "local-timestamp-millis" or "time-millis" => 1_000_000,
        "timestamp-micros" or "local-timestamp-micros" or "time-micros" => 1_000,
        "timestamp-nanos" or "local-timestamp-nanos" => 1,
        _ => 0,
    };

    /// <summary>
    /// Refuses a decimal that a user has put in quotes by mistake. In Avro's JSON, the characters of a string are the bytes of the unscaled value, so
    /// "123.45" means the bytes 31 32 33 2E 34 35 and not the number 123.45. Such a string is refused only if the value of its bytes has more digits
    /// than the type's precision allows, because otherwise the user may really mean the bytes.
    /// </summary>
    /// <exception cref="FormatException">The string looks like a number, and the value of its bytes exceeds the precision.</exception>
    public static void RejectQuotedNumber(AvroType type, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is > 0 and <= MaxDecimalBytes && bytes.IndexOfAnyExcept("-.0123456789"u8) < 0 && ScaleOf(type) is not null
            && new BigInteger(bytes, isBigEndian: true).ToString(CultureInfo.InvariantCulture).Length > type.NumberOf(AvroNames.Precision))
        {
            throw new FormatException(
                $"\"{Encoding.ASCII.GetString(bytes)}\" in quotes means the bytes of a decimal. Write the number without quotes.");
        }
    }

    public static bool IsTimeOfDay(AvroType type) => type.LogicalType is "time-millis" or "time-micros";

    /// <summary>The scale of a decimal; null for other types.</summary>
    public static int? ScaleOf(AvroType type) =>
        type.LogicalType == AvroNames.DecimalType && (type.NumberOf(AvroNames.Scale) ?? 0) is >= 0 and <= MaxScale and var scale ? scale : null;

    [GeneratedRegex(@"(?<=:[0-9]{2}:[0-9]{2})\.([0-9]{1,9})[0-9]*")]
    private static partial Regex Fraction();
}
