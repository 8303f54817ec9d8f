using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Platform;

namespace Milena.Schemas.Rules;

/// <summary>CEL's timestamps and durations, with a resolution of 100 ns.</summary>
internal static partial class CelTimes
{
    /// <summary>
    /// The ticks of 100 ns per unit. They are decimals, because with doubles 0.57 s would come out one tick short.
    /// </summary>
    private static readonly Dictionary<string, decimal> TicksPerUnit =
        new()
        {
            ["h"] = 36_000_000_000,
            ["m"] = 600_000_000,
            ["s"] = 10_000_000,
            ["ms"] = 10_000,
            ["us"] = 10,
            ["µs"] = 10,
            ["ns"] = 0.01m,
        };

    public static Dictionary<string, Func<object?[], object?>> Functions { get; } = new()
    {
        ["timestamp"] = static a => a switch
        {
            [DateTimeOffset] => a[0],
            [long seconds] => DateTimeOffset.FromUnixTimeSeconds(seconds),
            [string text] when TryParseTime(text, out var time) => time,
            _ => null,
        },
        ["duration"] = static a => a switch
        {
            [TimeSpan] => a[0],
            ["0"] => TimeSpan.Zero,
            [string text] when TryParseDuration(text, out var duration) => RequireInRange(duration),
            _ => null,
        },
        ["getFullYear"] = CreateFieldGetter(static time => time.Year),
        ["getMonth"] = CreateFieldGetter(static time => time.Month - 1),
        ["getDate"] = CreateFieldGetter(static time => time.Day),
        ["getDayOfMonth"] = CreateFieldGetter(static time => time.Day - 1),
        ["getDayOfWeek"] = CreateFieldGetter(static time => (int)time.DayOfWeek),
        ["getDayOfYear"] = CreateFieldGetter(static time => time.DayOfYear - 1),
        ["getHours"] = CreateFieldGetter(static time => time.Hour, static duration => duration.TotalHours),
        ["getMinutes"] = CreateFieldGetter(static time => time.Minute, static duration => duration.TotalMinutes),
        ["getSeconds"] = CreateFieldGetter(static time => time.Second, static duration => duration.TotalSeconds),
        ["getMilliseconds"] = CreateFieldGetter(
            static time => time.Millisecond, static duration => duration.Milliseconds),
    };

    /// <summary>Checks that a duration fits CEL's range, a 64-bit number of nanoseconds.</summary>
    /// <exception cref="OverflowException">The duration is out of range.</exception>
    public static TimeSpan RequireInRange(TimeSpan duration)
    {
        if (duration.Duration().Ticks > long.MaxValue / TimeSpan.NanosecondsPerTick)
        {
            throw new OverflowException("A duration has at most 292 years.");
        }

        return duration;
    }

    public static string TextOf(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);

    public static string TextOf(TimeSpan duration) =>
        $"{((decimal)duration.Ticks / TimeSpan.TicksPerSecond).ToString("0.#######", CultureInfo.InvariantCulture)}s";

    public static bool TryParseTime(string text, out DateTimeOffset time) =>
        DateTimeOffset.TryParse(
            Fraction().Replace(text, "$1"), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out time)
        && text.Contains('T', StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses a duration in Go's format: <c>1h15m30.5s</c>.</summary>
    public static bool TryParseDuration(string text, out TimeSpan duration)
    {
        var match = Duration().Match(text);
        if (!match.Success)
        {
            duration = default;
            return false;
        }
        var ticks = match.Groups["number"].Captures
           .Zip(match.Groups["unit"].Captures, (number, unit) =>
               decimal.Parse(number.Value, CultureInfo.InvariantCulture) * TicksPerUnit[unit.Value])
           .Sum();
        duration = TimeSpan.FromTicks((long)(text[0] == '-' ? -ticks : ticks));
        return true;
    }

    /// <summary>
    /// Builds a getter for a field of a timestamp or duration. A timestamp is read in UTC, or in the zone of the second
    /// argument, such as <c>Europe/Rome</c> or <c>+02:00</c>.
    /// </summary>
    private static Func<object?[], object?> CreateFieldGetter(
        Func<DateTimeOffset, int> getFromTimestamp, Func<TimeSpan, double>? getFromDuration = null) =>
            arguments => arguments switch
        {
            [DateTimeOffset time] => (long)getFromTimestamp(time.ToUniversalTime()),
            [DateTimeOffset time, string zone] => (long)getFromTimestamp(ConvertToZone(time, zone)),
            [TimeSpan duration] when getFromDuration is not null => (long)getFromDuration(duration),
            _ => null,
        };

    private static DateTimeOffset ConvertToZone(DateTimeOffset time, string zone)
    {
        if (TimeSpan.TryParseExact(zone.TrimStart('+', '-'), @"hh\:mm", CultureInfo.InvariantCulture, out var offset))
        {
            return time.ToOffset(zone[0] == '-' ? -offset : offset);
        }

        if (!TimeZoneInfo.TryFindSystemTimeZoneById(ZoneIds.ToSystemId(zone), out var timeZone))
        {
            throw new CelException($"There is no time zone '{zone}'.");
        }

        return TimeZoneInfo.ConvertTime(time, timeZone);
    }

    /// <summary>Matches a fraction of a second with more than the seven digits that .NET keeps.</summary>
    [GeneratedRegex(@"(\.[0-9]{7})[0-9]+")]
    private static partial Regex Fraction();

    [GeneratedRegex(
        @"\A[+-]?(?:(?<number>[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?<unit>h|ms|m|s|us|µs|ns))+\z",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Duration();
}
