using System.Globalization;

namespace Milena.Connectors.Changes;

/// <summary>
/// Reads dates and times as SQL writes them: <c>2020-01-31 23:59:59.5+00</c>, <c>0044-03-15 BC</c>. Databases know more
/// years than .NET.
/// </summary>
internal static class TimeText
{
    public const long MicrosPerDay = 86_400_000_000;

    /// <summary>Parses a date or timestamp. Any offset is ignored, because the database session uses UTC.</summary>
    public static WideTime Read(string text)
    {
        if (!WideTime.TryParse(text, out var time, out _))
        {
            throw new DataException($"'{text}' is no time.");
        }

        return time;
    }

    /// <summary>Microseconds since 1970. Debezium gives infinite times the same numbers in every unit.</summary>
    public static long Microseconds(string text) => Read(text) switch
    {
        { IsInfinite: true } time => time.Milliseconds,
        var time => ToInt64(time.Count(TimeSpan.TicksPerMicrosecond), "microseconds", text),
    };

    /// <summary>Nanoseconds since 1970, which an int64 holds from 1677 to 2262.</summary>
    public static long Nanoseconds(string text) =>
        ToInt64(Read(text).Ticks * TimeSpan.NanosecondsPerTick, "nanoseconds", text);

    public static long NanosecondsOfDay(string text) =>
        TimeSpan.Parse(text, CultureInfo.InvariantCulture).Ticks * TimeSpan.NanosecondsPerTick;

    /// <summary>Parses a time, and clamps the infinities to the years 1 and 9999, which most sinks can store.</summary>
    public static WideTime ReadFinite(string text)
    {
        var time = Read(text);
        return time.IsInfinite ? time.Clamped : time;
    }

    /// <summary>
    /// Microseconds since midnight. PostgreSQL has 24:00:00, and MySQL any duration from -838:59:59 to 838:59:59.
    /// </summary>
    public static long Time(string text)
    {
        var parts = text.TrimStart('-').Split(':');
        var seconds = parts.Length > 2
            ? decimal.Parse(parts[2], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture)
            : 0;
        var hours = ParseDigits(parts[0]);
        var minutes = ParseDigits(parts.ElementAtOrDefault(1) ?? "");
        var micros = (((hours * 3600) + (minutes * 60)) * 1_000_000L) + (long)(seconds * 1_000_000);
        return text[0] == '-' ? -micros : micros;
    }

    /// <summary>As <see cref="Time"/>, for types that hold no more than a day.</summary>
    public static long TimeOfDay(string text)
    {
        var micros = Time(text);
        if (micros is < 0 or > MicrosPerDay)
        {
            throw new DataException(
                $"{text} is no time of day: {ChangeConfig.TimePrecisionMode}=adaptive_time_microseconds can write it.");
        }

        return micros;
    }

    /// <summary>Formats a timestamp as ISO 8601 in UTC: <c>2020-01-31T23:59:59.5Z</c>.</summary>
    public static string ZonedTimestamp(string text) => Read(text).ToString("'T'HH:mm:ss.FFFFFFF'Z'");

    private static long ToInt64(Int128 count, string unit, string text)
    {
        if (count != (long)count)
        {
            throw new DataException(
                $"{text} has more {unit} than an int64 holds: {ChangeConfig.TimePrecisionMode}=connect or isostring can write it.");
        }

        return (long)count;
    }

    private static int ParseDigits(string text) => int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);
}
