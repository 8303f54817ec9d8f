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

    /// <summary>A date or a timestamp. The session gives those with a time zone in UTC.</summary>
    public static WideTime Read(string text) =>
        WideTime.TryParse(text, out var time, out _) ? time : throw new DataException($"'{text}' is no time.");

    /// <summary>Microseconds since 1970. Debezium gives infinite times the same numbers in every unit.</summary>
    public static long Microseconds(string text) => Read(text) switch
    {
        { IsInfinite: true } time => time.Milliseconds,
        var time when time.Count(TimeSpan.TicksPerMicrosecond) is var count && count <= long.MaxValue => (long)count,
        _ => throw new DataException($"{text} has more microseconds than an int64 holds: {CaptureConfig.Times}=connect or isostring can write it."),
    };

    /// <summary>Infinite times become the first and the last time that nearly every sink holds.</summary>
    public static WideTime Finite(string text) => Read(text) is var time && time.IsInfinite ? time.Clamped : time;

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

    /// <summary>Formats a timestamp as ISO 8601 in UTC: <c>2020-01-31T23:59:59.5Z</c>.</summary>
    public static string ZonedTimestamp(string text) => Read(text).ToString("'T'HH:mm:ss.FFFFFF'Z'");

    /// <summary>The parts of an interval such as <c>P1Y2M3DT4H5M6.7S</c>. Each may be negative.</summary>
    public static (int Years, int Months, int Days, long Hours, int Minutes, decimal Seconds) Interval(string text)
    {
        var match = IntervalParts().Match(text);
        return match.Success
            ? ((int)Part(1), (int)Part(2), (int)Part(3), (long)Part(4), (int)Part(5), Part(6))
            : throw new DataException($"'{text}' is no interval.");

        decimal Part(int group) =>
            match.Groups[group] is { Success: true } part
                ? decimal.Parse(part.ValueSpan, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture)
                : 0;
    }

    private static int Number(ReadOnlySpan<char> text) => int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?$")]
    private static partial Regex IntervalParts();
}
