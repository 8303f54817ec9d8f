using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// Formats and parses intervals in each <c>IntervalStyle</c>, and parses literals with a qualifier such as <c>DAY TO
/// MINUTE</c>.
/// </summary>
internal static partial class IntervalTexts
{
    public const string Postgres = "postgres";

    private const string Verbose = "postgres_verbose";
    private const string Standard = "sql_standard";
    private const string Iso = "iso_8601";

    public static IReadOnlyList<string> Styles { get; } = [Postgres, Verbose, Standard, Iso];

    public static string Format(Interval value, string style) => style switch
    {
        Iso => FormatIso(value),
        Verbose => FormatVerbose(value),
        Standard => FormatSqlStandard(value),
        _ => value.ToString(),
    };

    /// <summary>
    /// Parses an interval. In the <c>sql_standard</c> style, a leading minus applies to all fields unless a later field
    /// has its own sign.
    /// </summary>
    public static Interval Parse(string text, string style)
    {
        if (style == Standard && text.TrimStart() is ['-', .. var rest] && !LaterSign().IsMatch(rest))
        {
            return -Interval.Parse(rest);
        }

        return Interval.Parse(text);
    }

    /// <summary>
    /// Parses a literal such as <c>'1 2:03' DAY TO MINUTE</c> and truncates it to the qualifier's last field.
    /// </summary>
    /// <returns>The interval in ISO 8601 format, which parses identically in every interval style.</returns>
    public static string NormalizeQualifiedLiteral(string text, string first, string last)
    {
        text = text.Trim();
        if (last == "HOUR" && DaysAndHours().Match(text) is { Success: true, Groups: var numbers })
        {
            text = $"{numbers[1]} day {numbers[2]}";
        }
        else if (first == "MINUTE" && last == "SECOND")
        {
            text = MinutesAndSeconds().Replace(text, "0:$0");
        }

        // A trailing number without a unit takes the qualifier's last field as its unit.
        if (LastNumber().IsMatch(text))
        {
            text = $"{text} {last}";
        }

        var value = Interval.Parse(text);
        return FormatIso(last switch
        {
            "YEAR" => new Interval(value.Months / 12 * 12, 0, 0),
            "MONTH" => new Interval(value.Months, 0, 0),
            "DAY" => value with { Micros = 0 },
            "HOUR" => value with { Micros = value.Micros / PgTimes.Hour * PgTimes.Hour },
            "MINUTE" => value with { Micros = value.Micros / PgTimes.Minute * PgTimes.Minute },
            _ => value,
        });
    }

    /// <summary>Years, months, days, hours, minutes and seconds, each with its sign.</summary>
    private static decimal[] SplitIntoFields(Interval value) =>
    [
        value.Months / 12,
        value.Months % 12,
        value.Days,
        value.Micros / PgTimes.Hour,
        value.Micros / PgTimes.Minute % 60,
        (decimal)(value.Micros % PgTimes.Minute) / PgTimes.Second,
    ];

    private static string FormatNumber(decimal number) => number.ToString("0.######", CultureInfo.InvariantCulture);

    private static string FormatIso(Interval value)
    {
        var parts = SplitIntoFields(value)
            .Zip("YMDHMS", (count, unit) => count == 0 ? "" : FormatNumber(count) + unit)
            .ToArray();
        var date = string.Concat(parts[..3]);
        var time = string.Concat(parts[3..]);
        if (time.Length > 0)
        {
            return $"P{date}T{time}";
        }

        return date.Length > 0 ? $"P{date}" : "PT0S";
    }

    /// <summary>If the first field is negative, all fields are negated and "ago" follows.</summary>
    private static string FormatVerbose(Interval value)
    {
        var fields = SplitIntoFields(value)
            .Zip(["year", "mon", "day", "hour", "min", "sec"])
            .Where(field => field.First != 0)
            .ToList();
        if (fields.Count == 0)
        {
            return "@ 0";
        }

        var sign = Math.Sign(fields[0].First);
        var parts = fields.Select(field => FormatVerboseField(count: field.First * sign, unit: field.Second));
        var suffix = sign < 0 ? " ago" : "";
        return $"@ {string.Join(' ', parts)}{suffix}";
    }

    private static string FormatVerboseField(decimal count, string unit)
    {
        var isSingular = (count, unit) is (1, _) or (-1, "sec");
        var plural = isSingular ? "" : "s";
        return $"{FormatNumber(count)} {unit}{plural}";
    }

    /// <summary>
    /// Formats in the <c>sql_standard</c> style. The standard allows either a year-month or a day-time interval, with a
    /// single sign. An interval that mixes these kinds or signs is written with a sign on each part.
    /// </summary>
    private static string FormatSqlStandard(Interval value)
    {
        var sizes = Array.ConvertAll(SplitIntoFields(value), field => FormatNumber(Math.Abs(field)));
        var months = $"{sizes[0]}-{sizes[1]}";
        var time = PgTimeTexts.FormatTime(Math.Abs(Math.Max(value.Micros, -long.MaxValue)));
        if (time[0] == '0')
        {
            time = time[1..];
        }

        var days = sizes[2];
        var hasDayTime = value.Days != 0 || value.Micros != 0;
        var hasMixedKinds = value.Months != 0 && hasDayTime;
        var hasMixedSigns = Math.Sign(value.Days) * Math.Sign(value.Micros) < 0;
        if (hasMixedKinds || hasMixedSigns)
        {
            return $"{SignOf(value.Months)}{months} {SignOf(value.Days)}{days} {SignOf(value.Micros)}{time}";
        }

        var magnitude = value switch
        {
            { Months: not 0 } => months,
            { Days: not 0 } => $"{days} {time}",
            { Micros: not 0 } => time,
            _ => "0",
        };
        return value.Span < 0 ? "-" + magnitude : magnitude;

        static char SignOf(long number) => number < 0 ? '-' : '+';
    }

    [GeneratedRegex(@"[^0-9][+-]")]
    private static partial Regex LaterSign();

    [GeneratedRegex(@"^([+-]?[0-9]+)\s+([+-]?[0-9]+)$")]
    private static partial Regex DaysAndHours();

    [GeneratedRegex(@"(?<![0-9:])[0-9]{1,2}:[0-9]{1,2}$")]
    private static partial Regex MinutesAndSeconds();

    [GeneratedRegex(@"(?:^|\s)[+-]?[0-9.]+$")]
    private static partial Regex LastNumber();
}
