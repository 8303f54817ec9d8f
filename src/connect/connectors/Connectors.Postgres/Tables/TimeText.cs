using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Reads dates and times as the server writes them with DateStyle=ISO: <c>2020-01-31 23:59:59.5+00</c>, <c>0044-03-15 BC</c>. PostgreSQL
/// knows more years than .NET.
/// </summary>
internal static partial class TimeText
{
    public const long MicrosPerDay = 86_400_000_000;

    /// <summary>The values that PostgreSQL's Java driver, and so Debezium, uses for infinite times.</summary>
    private const long Infinity = 9_223_372_036_825_200_000;
    private const long MinusInfinity = -9_223_372_036_832_400_000;

    /// <summary>Days since 1970.</summary>
    public static int Days(string text) => text switch
    {
        "infinity" => int.MaxValue,
        "-infinity" => int.MinValue,
        _ => DaysOf(text.EndsWith(" BC", StringComparison.Ordinal) ? text[..^3] : text, text.EndsWith(" BC", StringComparison.Ordinal)),
    };

    /// <summary>Microseconds since 1970.</summary>
    public static long Timestamp(string text) => Divide(text, 1);

    /// <summary>Milliseconds since 1970.</summary>
    public static long TimestampMs(string text) => Divide(text, 1000);

    /// <summary>Microseconds since midnight. 24:00:00 is valid.</summary>
    public static long Time(string text)
    {
        var seconds = text.Length > 6 ? decimal.Parse(text.AsSpan(6), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture) : 0;
        return ((Number(text.AsSpan(0, 2)) * 3600) + (Number(text.AsSpan(3, 2)) * 60)) * 1_000_000L + (long)(seconds * 1_000_000);
    }

    /// <summary>Converts a time with a zone to UTC: <c>03:04:05.5+02</c> becomes <c>01:04:05.5Z</c>.</summary>
    public static string ZonedTime(string text)
    {
        var zone = text.LastIndexOfAny(['+', '-']);
        var parts = text[(zone + 1)..].Split(':').Select(part => Number(part)).ToList();
        var offset = ((parts[0] * 3600) + (parts.ElementAtOrDefault(1) * 60) + parts.ElementAtOrDefault(2)) * 1_000_000L
            * (text[zone] == '-' ? -1 : 1);
        var micros = (((Time(text[..zone]) - offset) % MicrosPerDay) + MicrosPerDay) % MicrosPerDay;
        return $"{new TimeOnly(micros * 10).ToString("HH:mm:ss.FFFFFF", CultureInfo.InvariantCulture)}Z";
    }

    /// <summary>Formats a timestamp, which the session gives in UTC: <c>2020-01-31T23:59:59.5Z</c>.</summary>
    public static string ZonedTimestamp(string text) =>
        text.EndsWith("infinity", StringComparison.Ordinal) ? text
        : text.EndsWith("+00 BC", StringComparison.Ordinal) ? $"-{text[..^6].Replace(' ', 'T')}Z"
        : $"{text[..^3].Replace(' ', 'T')}Z";

    /// <summary>The parts of an interval such as <c>P1Y2M3DT4H5M6.7S</c>. Each may be negative.</summary>
    public static (int Years, int Months, int Days, int Hours, int Minutes, decimal Seconds) Interval(string text)
    {
        var match = IntervalParts().Match(text);
        return match.Success
            ? ((int)Part(1), (int)Part(2), (int)Part(3), (int)Part(4), (int)Part(5), Part(6))
            : throw new DataException($"'{text}' is no interval.");

        decimal Part(int group) =>
            match.Groups[group] is { Success: true } part
                ? decimal.Parse(part.ValueSpan, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture)
                : 0;
    }

    private static long Divide(string text, long by)
    {
        if (text.EndsWith("infinity", StringComparison.Ordinal))
        {
            return text[0] == '-' ? MinusInfinity : Infinity;
        }

        var isBeforeChrist = text.EndsWith(" BC", StringComparison.Ordinal);
        var space = text.IndexOf(' ');
        var micros = (DaysOf(text[..space], isBeforeChrist) * MicrosPerDay) + Time(isBeforeChrist ? text[(space + 1)..^3] : text[(space + 1)..]);
        return (long)Math.Floor((decimal)micros / by);
    }

    /// <summary>Days since 1970. It counts in years that start in March, so that a leap day is the last day of its year.</summary>
    private static int DaysOf(string date, bool isBeforeChrist)
    {
        var parts = date.Split('-');
        var (year, month, day) = (Number(parts[0]), Number(parts[1]), Number(parts[2]));
        year = (isBeforeChrist ? 1 - year : year) - (month <= 2 ? 1 : 0);
        var era = (int)Math.Floor(year / 400.0);
        var ofEra = year - (era * 400);
        var ofYear = (((153 * (month + (month > 2 ? -3 : 9))) + 2) / 5) + day - 1;
        return (era * 146_097) + (ofEra * 365) + (ofEra / 4) - (ofEra / 100) + ofYear - 719_468;
    }

    private static int Number(ReadOnlySpan<char> text) => int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?$")]
    private static partial Regex IntervalParts();
}
