using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Http;

/// <summary>Reads and writes times as services use them, with patterns in Java's syntax.</summary>
internal static class Moments
{
    /// <summary>Smaller numbers are seconds since 1970, larger ones milliseconds. As seconds, this limit is in the year 5138.</summary>
    private const decimal FirstMilliseconds = 100_000_000_000;

    /// <summary>In ISO 8601, with as many groups of three decimals as Java writes.</summary>
    public static string Write(DateTimeOffset time)
    {
        var fraction = time.Ticks % TimeSpan.TicksPerSecond;
        return time.UtcDateTime.ToString(
            fraction == 0 ? "yyyy-MM-dd'T'HH:mm:ss'Z'" : fraction % 10_000 == 0 ? "yyyy-MM-dd'T'HH:mm:ss.fff'Z'" : "yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'",
            CultureInfo.InvariantCulture);
    }

    /// <summary>Reads a number of seconds or milliseconds, or a string such as <c>2026-01-31T12:00:00.5+0100</c>.</summary>
    /// <param name="zone">The zone of times that name none.</param>
    public static bool TryRead(string text, TimeZoneInfo zone, out DateTimeOffset time)
    {
        if (decimal.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
        {
            var milliseconds = Math.Abs(number) < FirstMilliseconds ? number * 1000 : number;
            var isKnown = milliseconds is > -62_135_596_800_000 and < 253_402_300_800_000;
            time = isKnown ? DateTimeOffset.UnixEpoch.AddTicks((long)(milliseconds * TimeSpan.TicksPerMillisecond)) : default;
            return isKnown;
        }

        time = default;
        if (!DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var moment))
        {
            return false;
        }

        time = InZone(moment, zone);
        return true;
    }

    /// <param name="formats">From <see cref="ToFormats"/>.</param>
    public static bool TryRead(string text, string[] formats, TimeZoneInfo zone, out DateTimeOffset time)
    {
        var isRead = DateTime.TryParseExact(text, formats, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var moment);
        time = isRead ? InZone(moment, zone) : default;
        return isRead;
    }

    /// <summary>Translates a Java pattern to .NET formats. Parts in brackets are optional.</summary>
    /// <param name="isForUtc">True for writing times in UTC, false for reading times of any zone.</param>
    /// <exception cref="ConfigException">The pattern has unsupported letters.</exception>
    public static string[] ToFormats(string pattern, bool isForUtc = false)
    {
        var begin = pattern.IndexOf('[', StringComparison.Ordinal);
        var end = pattern.IndexOf(']', Math.Max(begin, 0));
        if (begin >= 0 && end > begin)
        {
            var (before, inner, after) = (pattern[..begin], pattern[(begin + 1)..end], pattern[(end + 1)..]);
            return pattern.Count(one => one == '[') > 4
                ? throw new ConfigException($"The pattern '{pattern}' has more than four parts that may be left out.")
                : [.. ToFormats(before + inner + after, isForUtc), .. ToFormats(before + after, isForUtc)];
        }

        var format = new StringBuilder();
        for (var i = 0; i < pattern.Length;)
        {
            var letter = pattern[i];
            if (letter == '\'')
            {
                var close = pattern.IndexOf('\'', i + 1);
                close = close < 0 ? throw new ConfigException($"A quote in the pattern '{pattern}' is not closed.") : close;
                format.Append(close == i + 1 ? "\\'" : pattern[i..(close + 1)]);
                i = close + 1;
                continue;
            }

            var count = pattern.AsSpan(i).IndexOfAnyExcept(letter) is > 0 and var length ? length : pattern.Length - i;
            format.Append((letter, isForUtc) switch
            {
                ('y' or 'u', _) => new string('y', count),
                ('M' or 'd' or 'H' or 'h' or 'm' or 's', _) => new string(letter, count),
                ('S' or 'n', _) when count <= 7 => new string('f', count),
                ('a', _) => "tt",
                ('E', _) => count > 3 ? "dddd" : "ddd",
                ('X', true) => "'Z'",
                ('x' or 'Z', true) => "'+0000'",
                ('z', true) => "'UTC'",
                ('X' or 'x' or 'Z', false) => "K",
                (':' or '/', _) => $"\\{letter}",
                _ when char.IsAsciiLetter(letter) =>
                    throw new ConfigException(
                        $"The letter {letter} in the pattern '{pattern}' is not known here. Known are y, M, d, H, h, m, s, S, a, E, X and Z."),
                _ => new string(letter, count),
            });
            i += letter is ':' or '/' ? 1 : count;
        }

        return [format.ToString()];
    }

    private static DateTimeOffset InZone(DateTime moment, TimeZoneInfo zone) =>
        moment.Kind == DateTimeKind.Utc
            ? new DateTimeOffset(moment)
            : new DateTimeOffset(moment, zone.GetUtcOffset(DateTime.SpecifyKind(moment, DateTimeKind.Unspecified))).ToUniversalTime();
}
