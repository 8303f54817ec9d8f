using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Types;

/// <summary>The text of an interval in each <c>IntervalStyle</c>, and literals that name their fields.</summary>
internal static partial class IntervalTexts
{
    public const string Postgres = "postgres";

    private const string Verbose = "postgres_verbose";
    private const string Standard = "sql_standard";
    private const string Iso = "iso_8601";

    public static IReadOnlyList<string> Styles { get; } = [Postgres, Verbose, Standard, Iso];

    public static string Format(Interval value, string style) => style switch
    {
        Iso => AsIso(value),
        Verbose => AsVerbose(value),
        Standard => AsStandard(value),
        _ => value.ToString(),
    };

    /// <summary>In the SQL standard's style, a minus at the start counts for all fields, unless another field has a sign.</summary>
    public static Interval Parse(string text, string style) =>
        style == Standard && text.TrimStart() is ['-', .. var rest] && !LaterSign().IsMatch(rest) ? -Interval.Parse(rest) : Interval.Parse(text);

    /// <summary>Reads a literal such as <c>'1 2:03' DAY TO MINUTE</c>. What is smaller than the last field is cut off.</summary>
    /// <returns>A text that means this interval in every style.</returns>
    public static string OfFields(string text, string first, string last)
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

        var value = Interval.Parse(LastNumber().IsMatch(text) ? $"{text} {last}" : text);
        return AsIso(last switch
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
    private static decimal[] FieldsOf(Interval value) =>
    [
        value.Months / 12, value.Months % 12, value.Days, value.Micros / PgTimes.Hour, value.Micros / PgTimes.Minute % 60,
        (decimal)(value.Micros % PgTimes.Minute) / PgTimes.Second,
    ];

    private static string Digits(decimal number) => number.ToString("0.######", CultureInfo.InvariantCulture);

    private static string AsIso(Interval value)
    {
        var parts = FieldsOf(value).Zip("YMDHMS", (count, unit) => count == 0 ? "" : Digits(count) + unit).ToArray();
        var date = string.Concat(parts[..3]);
        var time = string.Concat(parts[3..]);
        return time.Length > 0 ? $"P{date}T{time}" : date.Length > 0 ? $"P{date}" : "PT0S";
    }

    /// <summary>If the first field is negative, all signs are turned and "ago" follows.</summary>
    private static string AsVerbose(Interval value)
    {
        var fields = FieldsOf(value).Zip(["year", "mon", "day", "hour", "min", "sec"]).Where(field => field.First != 0).ToList();
        if (fields.Count == 0)
        {
            return "@ 0";
        }

        var sign = Math.Sign(fields[0].First);
        var parts = fields.Select(field => (Count: field.First * sign, Unit: field.Second))
            .Select(field => $"{Digits(field.Count)} {field.Unit}{(field is (1, _) or (-1, "sec") ? "" : "s")}");
        return $"@ {string.Join(' ', parts)}{(sign < 0 ? " ago" : "")}";
    }

    /// <summary>The standard has intervals of years and months, and of days and a time, with one sign. Others get a sign on each part.</summary>
    private static string AsStandard(Interval value)
    {
        var sizes = Array.ConvertAll(FieldsOf(value), field => Digits(Math.Abs(field)));
        var months = $"{sizes[0]}-{sizes[1]}";
        var time = PgTimeTexts.OfTime(Math.Abs(Math.Max(value.Micros, -long.MaxValue)));
        time = time[0] == '0' ? time[1..] : time;
        if ((value.Months != 0 && (value.Days != 0 || value.Micros != 0)) || Math.Sign(value.Days) * Math.Sign(value.Micros) < 0)
        {
            return $"{SignOf(value.Months)}{months} {SignOf(value.Days)}{sizes[2]} {SignOf(value.Micros)}{time}";
        }

        var size = value.Months != 0 ? months : value.Days != 0 ? $"{sizes[2]} {time}" : value.Micros != 0 ? time : "0";
        return value.Span < 0 ? "-" + size : size;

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
