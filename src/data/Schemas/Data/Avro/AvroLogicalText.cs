using System.Globalization;
using System.Numerics;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Writes values of Avro's logical types as people read them: dates, times and decimal numbers.</summary>
internal static class AvroLogicalJson
{
    /// <summary>Longer decimals are disproportionately slow to format, and have no practical use.</summary>
    private const int MaxDecimalBytes = 60;
    private const int MaxScale = 150;

    private const long NanosecondsPerSecond = 1_000_000_000;
    private const long SecondsPerDay = 86_400;

    /// <summary>A date outside the years 1 to 9999, and a time outside a day, stay numbers.</summary>
    public static void WriteNumber(Utf8JsonWriter json, AvroType type, long number)
    {
        var logical = type.LogicalType;
        var unit = logical switch
        {
            "date" => SecondsPerDay * NanosecondsPerSecond,
            "timestamp-millis" or "local-timestamp-millis" or "time-millis" => 1_000_000,
            "timestamp-micros" or "local-timestamp-micros" or "time-micros" => 1_000,
            "timestamp-nanos" or "local-timestamp-nanos" => 1,
            _ => 0,
        };
        var sinceYearOne = ((Int128)number * unit) + ((Int128)ValueForm.EpochDay * SecondsPerDay * NanosecondsPerSecond);
        var (seconds, fraction) = Int128.DivRem(sinceYearOne, NanosecondsPerSecond);
        var isTimeOfDay = logical is "time-millis" or "time-micros";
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

    /// <summary>Bytes that are no decimal are written in Base64.</summary>
    public static void WriteBytes(Utf8JsonWriter json, AvroType type, ReadOnlySpan<byte> bytes)
    {
        if (type.LogicalType == AvroNames.DecimalType && bytes.Length is > 0 and <= MaxDecimalBytes
            && (type.NumberOf(AvroNames.Scale) ?? 0) is >= 0 and <= MaxScale and var scale)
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
}
