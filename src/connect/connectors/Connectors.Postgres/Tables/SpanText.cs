using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Postgres;

/// <summary>Reads times with a zone, and intervals, as the server writes them.</summary>
internal static partial class SpanText
{
    /// <summary>Converts a time with a zone to UTC: <c>03:04:05.5+02</c> becomes <c>01:04:05.5Z</c>.</summary>
    public static string ConvertZonedTimeToUtc(string text)
    {
        var zone = text.LastIndexOfAny(['+', '-']);
        var parts = text[(zone + 1)..].Split(':').Select(part => ParseNumber(part)).ToList();
        var offsetSeconds = (parts[0] * 3600) + (parts.ElementAtOrDefault(1) * 60) + parts.ElementAtOrDefault(2);
        var sign = text[zone] == '-' ? -1 : 1;
        var offsetMicros = sign * offsetSeconds * TimeSpan.MicrosecondsPerSecond;
        var utcMicros = (TimeText.Time(text[..zone]) - offsetMicros) % TimeText.MicrosPerDay;
        if (utcMicros < 0)
        {
            utcMicros += TimeText.MicrosPerDay;
        }

        var utc = new TimeOnly(utcMicros * TimeSpan.TicksPerMicrosecond);
        return $"{utc.ToString("HH:mm:ss.FFFFFF", CultureInfo.InvariantCulture)}Z";
    }

    /// <summary>The parts of an interval such as <c>P1Y2M3DT4H5M6.7S</c>. Each may be negative.</summary>
    public static (int Years, int Months, int Days, long Hours, int Minutes, decimal Seconds) ParseInterval(string text)
    {
        var match = IntervalParts().Match(text);
        if (!match.Success)
        {
            throw new DataException($"'{text}' is no interval.");
        }

        return ((int)ParsePart(1), (int)ParsePart(2), (int)ParsePart(3), (long)ParsePart(4), (int)ParsePart(5),
            ParsePart(6));

        decimal ParsePart(int group)
        {
            const NumberStyles Style = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
            var part = match.Groups[group];
            return part.Success ? decimal.Parse(part.ValueSpan, Style, CultureInfo.InvariantCulture) : 0;
        }
    }

    private static int ParseNumber(ReadOnlySpan<char> text) =>
        int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?$")]
    private static partial Regex IntervalParts();
}
