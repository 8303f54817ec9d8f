using System.Collections.Immutable;
using System.Globalization;
using Milena.Patterns;

namespace Milena.Connectors.Http;

/// <summary>Reads and writes times as services use them, with patterns in Java's syntax.</summary>
internal static class Moments
{
    /// <summary>
    /// Smaller numbers are seconds since 1970, larger ones milliseconds. As seconds, this limit is in the year 5138.
    /// </summary>
    private const decimal MillisecondsThreshold = 100_000_000_000;

    private const decimal Year1EpochMs = -62_135_596_800_000;
    private const decimal Year10000EpochMs = 253_402_300_800_000;
    private const int MaxOptionalParts = 4;

    /// <summary>
    /// Formats a time in ISO 8601. As in Java, whole seconds have no fraction and whole milliseconds have three digits.
    /// </summary>
    public static string Write(DateTimeOffset time)
    {
        var fraction = time.Ticks % TimeSpan.TicksPerSecond;
        var format = fraction switch
        {
            0 => "yyyy-MM-dd'T'HH:mm:ss'Z'",
            _ when fraction % TimeSpan.TicksPerMillisecond == 0 => "yyyy-MM-dd'T'HH:mm:ss.fff'Z'",
            _ => "yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'",
        };
        return time.UtcDateTime.ToString(format, CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Reads a number of seconds or milliseconds, or a string such as <c>2026-01-31T12:00:00.5+0100</c>.
    /// </summary>
    /// <param name="zone">The time zone to assume if the text does not specify one.</param>
    public static bool TryRead(string text, TimeZoneInfo zone, out DateTimeOffset time)
    {
        time = default;
        if (decimal.TryParse(
            text,
            NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture,
            out var number))
        {
            var milliseconds = Math.Abs(number) < MillisecondsThreshold ? number * 1000 : number;
            if (milliseconds is <= Year1EpochMs or >= Year10000EpochMs)
            {
                return false;
            }

            time = DateTimeOffset.UnixEpoch.AddTicks((long)(milliseconds * TimeSpan.TicksPerMillisecond));
            return true;
        }

        if (!DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var moment))
        {
            return false;
        }

        time = ConvertToUtc(moment, zone);
        return true;
    }

    /// <param name="formats">From <see cref="ToFormats"/>.</param>
    public static bool TryRead(string text, string[] formats, TimeZoneInfo zone, out DateTimeOffset time)
    {
        var isRead = DateTime.TryParseExact(
            text, formats, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var moment);
        time = isRead ? ConvertToUtc(moment, zone) : default;
        return isRead;
    }

    /// <summary>Translates a Java pattern to .NET formats. Parts in brackets are optional.</summary>
    /// <param name="isForUtc">True for writing times in UTC, false for reading times of any zone.</param>
    /// <exception cref="ConfigException">The pattern has unsupported letters.</exception>
    public static string[] ToFormats(string pattern, bool isForUtc = false)
    {
        try
        {
            if (pattern.Count(character => character == '[') > MaxOptionalParts)
            {
                throw new ConfigException($"The pattern '{pattern}' has more than four parts that may be left out.");
            }

            return ExpandFormats(PatternPart.Split(pattern, DateDialect.DateTimeFormatter));
        }
        catch (FormatException e)
        {
            throw new ConfigException(e.Message);
        }

        string[] ExpandFormats(ImmutableArray<PatternPart> parts)
        {
            string[] formats = [""];
            foreach (var part in parts)
            {
                var isOptional = part.Letter == '[';
                string[] choices = isOptional ? [.. ExpandFormats(part.Parts), ""] : [TranslatePart(part)];
                formats = [.. formats.SelectMany(format => choices.Select(choice => format + choice))];
            }

            return formats;
        }

        string TranslatePart(PatternPart part) => (part.Letter, isForUtc) switch
        {
            ('y' or 'u', _) => new string('y', part.Count),
            ('M' or 'd' or 'H' or 'h' or 'm' or 's', _) => new string(part.Letter, part.Count),
            ('S' or 'n', _) when part.Count <= 7 => new string('f', part.Count),
            ('a', _) => "tt",
            ('E', _) => part.Count > 3 ? "dddd" : "ddd",
            ('X', true) => "'Z'",
            ('x' or 'Z', true) => "'+0000'",
            ('z', true) => "'UTC'",
            ('X' or 'x' or 'Z', false) => "K",
            _ when part.IsField => throw new ConfigException(
                $"The letter {part.Letter} in the pattern '{pattern}' is not known here. Known are y, M, d, H, h, m, s, S, a, E, X and Z."),
            _ => string.Concat(part.Text.Select(character => $"\\{character}")),
        };
    }

    private static DateTimeOffset ConvertToUtc(DateTime moment, TimeZoneInfo zone)
    {
        if (moment.Kind == DateTimeKind.Utc)
        {
            return new DateTimeOffset(moment);
        }

        var offset = zone.GetUtcOffset(DateTime.SpecifyKind(moment, DateTimeKind.Unspecified));
        return new DateTimeOffset(moment, offset).ToUniversalTime();
    }
}
