using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>The patterns of <c>to_char</c>, <c>to_date</c> and <c>to_timestamp</c>, such as <c>YYYY-MM-DD HH24:MI</c>, with English names.</summary>
internal static partial class PgTimePattern
{
    private static readonly Cache<Part[]> Known = new(pattern => [.. Parts().Matches(pattern).Select(match => match.Groups["key"].Success
        ? new Part(match.Groups["key"].Value.ToUpperInvariant(), match.Groups["key"].Value, !match.Groups["fm"].Success, match.Groups["th"].Value)
        : new Part("", match.Value is ['\\', '"'] ? "\"" : match.Value.Trim('"'), true, ""))]);

    /// <param name="zone">Null for a timestamp without time zone.</param>
    /// <returns>Null for an infinite time or an empty pattern.</returns>
    public static string? Format(long micros, TimeZoneInfo? zone, string pattern)
    {
        if (PgTimes.IsInfinite(micros))
        {
            return null;
        }

        var offset = zone is null ? 0 : PgZones.OffsetAt(micros, zone);
        var days = PgTimes.DateOf(micros + offset);
        var time = PgTimes.TimeOf(micros + offset);
        var (year, month, day) = PgTimes.PartsOf(days);
        return Format(pattern, part => part.Key switch
        {
            "MONTH" or "MON" => part.Name(DateTimeFormatInfo.InvariantInfo.MonthNames[month - 1]),
            "DAY" or "DY" => part.Name(DateTimeFormatInfo.InvariantInfo.DayNames[PgTimes.WeekdayOf(days)]),
            "D" => part.Number(PgTimes.WeekdayOf(days) + 1, 1),
            "ID" => part.Number(((PgTimes.WeekdayOf(days) + 6) % 7) + 1, 1),
            "DDD" => part.Number(days - PgTimes.DateOf(year, 1, 1) + 1, 3),
            "W" => part.Number((day + 6) / 7, 1),
            "WW" => part.Number(((days - PgTimes.DateOf(year, 1, 1)) / 7) + 1, 2),
            "IW" => part.Number(PgTimes.WeekOf(days).Week, 2),
            "IYYY" or "IYY" or "IY" or "I" => part.Year(YearOfEra(PgTimes.WeekOf(days).Year)),
            "Q" => part.Number((month + 2) / 3, 1),
            "CC" => part.Number(year > 0 ? (year + 99) / 100 : (year / 100) - 1, 2),
            "J" => part.Number(days + 2_440_588L, 1),
            "BC" or "AD" => part.Cased(year > 0 ? "AD" : "BC"),
            "OF" => PgTimeTexts.OfOffset(offset),
            "TZH" => PgTimeTexts.OfOffset(offset)[..3],
            "TZM" => PgTimeTexts.OfOffset(offset, hasMinutes: true)[4..],
            "TZ" => zone is null ? "" : zone.Equals(TimeZoneInfo.Utc) ? part.Cased("UTC") : PgTimeTexts.OfOffset(offset),
            _ => Common(part, YearOfEra(year), month, day, time),
        });
    }

    public static string? Format(Interval span, string pattern) =>
        Format(pattern, part => Common(part, span.Months / 12, span.Months % 12, span.Days, span.Micros));

    /// <returns>The time that the text shows, and its offset from UTC if it has one.</returns>
    public static (long Local, long? Offset) Parse(string text, string pattern)
    {
        var parts = Known.Get(pattern);
        var fields = new Dictionary<string, int>();
        var at = 0;
        for (var i = 0; i < parts.Length && at < text.Length; i++)
        {
            if (parts[i].Key.Length > 0)
            {
                at += Math.Max(0, text.AsSpan(at).IndexOfAnyExcept(' '));
                at += Read(parts[i].Key, text, at, isTight: i + 1 < parts.Length && parts[i + 1].Key.Length > 0 && parts[i].IsFilled, fields);
                at += parts[i].Suffix.Length;
            }
            else if (parts[i].Text is not [var sign] || char.IsLetterOrDigit(sign) || !char.IsLetterOrDigit(text[at]))
            {
                // A separator in the pattern matches any separator in the text, except for the sign of a time zone offset.
                at += text[at] is '+' or '-' && parts.ElementAtOrDefault(i + 1)?.Key == "TZH" ? 0 : parts[i].Text.Length;
            }
        }

        int Field(string key, int otherwise = 0) => fields.GetValueOrDefault(key, otherwise);
        var hour = fields.ContainsKey("HH12") || fields.ContainsKey("PM") ? (Field("HH12", Field("HH24")) % 12) + Field("PM") : Field("HH24");
        if (Field("HH12", 1) is < 1 or > 12)
        {
            throw SqlError.Of(SqlError.InvalidDatetimeFormat, $"HH12 reads the hours 1 to 12, and not \"{Field("HH12")}\"; HH24 reads all hours");
        }

        if (hour > 23 || Field("MI") > 59 || Field("SS") > 59 || Field("DDD") > 366 || Field("US") >= PgTimes.Second)
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, $"\"{text}\" names a date or time that does not exist");
        }

        var days = PgTimes.DateOf(Field("YYYY"), Field("MM", 1), Field("DD", 1)) + (fields.ContainsKey("DD") ? 0 : Field("DDD", 1) - 1);
        return (
            (days * PgTimes.Day) + (hour * PgTimes.Hour) + (Field("MI") * PgTimes.Minute) + (Field("SS") * PgTimes.Second) + Field("US"),
            fields.ContainsKey("sign") ? Field("sign") * ((Field("TZH") * PgTimes.Hour) + (Field("TZM") * PgTimes.Minute)) : null);
    }

    /// <summary>The year 0 is 1 BC, the year -1 is 2 BC, and so on.</summary>
    private static int YearOfEra(int year) => year > 0 ? year : 1 - year;

    /// <summary>Reads one field.</summary>
    /// <param name="isTight">
    /// Whether another field follows without a separator, so that this one has no more digits than its name has letters.
    /// </param>
    /// <returns>How many characters were read.</returns>
    private static int Read(string key, string text, int at, bool isTight, Dictionary<string, int> fields)
    {
        var invalid = SqlError.Of(SqlError.InvalidDatetimeFormat, $"invalid value \"{text[at..]}\" for \"{key}\"");
        if (key is "MONTH" or "MON" or "DAY" or "DY" or "AM" or "PM")
        {
            var (field, names) = key switch
            {
                "MONTH" or "MON" => ("MM", DateTimeFormatInfo.InvariantInfo.MonthNames[..12]),
                "DAY" or "DY" => ("DAY", DateTimeFormatInfo.InvariantInfo.DayNames),
                _ => ("PM", new[] { "AM", "PM" }),
            };
            names = key is "MON" or "DY" ? Array.ConvertAll(names, name => name[..3]) : names;
            var index = Array.FindIndex(names, name => text.AsSpan(at).StartsWith(name, StringComparison.OrdinalIgnoreCase));
            if (index < 0)
            {
                throw invalid;
            }

            // Months count from 1, and PM adds 12 hours. The day of the week is not used.
            fields[field] = field == "MM" ? index + 1 : index * 12;
            return names[index].Length;
        }

        var signs = key == "TZH" && text[at] is '+' or '-' ? 1 : 0;
        var width = key switch
        {
            "YYYY" => 4,
            "DDD" or "MS" => 3,
            "US" => 6,
            "YY" or "MM" or "DD" or "HH24" or "HH12" or "HH" or "MI" or "SS" or "TZH" or "TZM" => 2,
            _ => throw SqlError.Of(SqlError.FeatureNotSupported, $"the pattern \"{key}\" can be written by to_char, but not read"),
        };
        var digits = string.Concat(text.Skip(at + signs).Take(isTight ? width : 9).TakeWhile(char.IsAsciiDigit));
        var number = digits.Length > 0
            ? int.Parse(key is "MS" or "US" ? digits.PadRight(6, '0') : digits, CultureInfo.InvariantCulture)
            : throw invalid;
        var storedKey = key switch { "YY" => "YYYY", "HH" => "HH12", "MS" => "US", _ => key };
        var century = (key, number) switch { ("YY", < 70) => 2000, ("YY", < 100) => 1900, _ => 0 };
        fields[storedKey] = century + number;
        if (key == "TZH")
        {
            fields["sign"] = text[at] == '-' ? -1 : 1;
        }

        return signs + digits.Length;
    }

    private static string? Format(string pattern, Func<Part, string> show) =>
        pattern.Length == 0
            ? null
            : PgTextFunctions.Join("", Array.ConvertAll(Known.Get(pattern), part => part.Key.Length == 0 ? part.Text : show(part)));

    /// <summary>The fields that both timestamps and intervals have.</summary>
    private static string Common(Part part, int year, int month, int day, long time) => part.Key switch
    {
        "YYYY" or "YYY" or "YY" or "Y" => part.Year(year),
        "MM" => part.Number(month, 2),
        "DD" => part.Number(day, 2),
        "HH24" => part.Number(time / PgTimes.Hour, 2),
        "HH12" or "HH" => part.Number(time / PgTimes.Hour % 12 is not 0 and var hour ? hour : 12, 2),
        "MI" => part.Number(time / PgTimes.Minute % 60, 2),
        "SS" => part.Number(time / PgTimes.Second % 60, 2),
        "SSSS" or "SSSSS" => part.Number(time / PgTimes.Second, 1),
        "MS" or "US" or ['F', 'F', _] =>
            Math.Abs(time % PgTimes.Second)
                .ToString("D6", CultureInfo.InvariantCulture)[..(part.Key switch { "MS" => 3, "US" => 6, _ => part.Key[2] - '0' })],
        "AM" or "PM" => part.Cased(time % PgTimes.Day < 12 * PgTimes.Hour ? "AM" : "PM"),
        "A.M." or "P.M." => part.Cased(time % PgTimes.Day < 12 * PgTimes.Hour ? "A.M." : "P.M."),
        _ => throw SqlError.Of(SqlError.InvalidDatetimeFormat, $"the field \"{part.Text}\" is not supported for this value"),
    };

    [GeneratedRegex(
        @"(?<fm>(?:FM|fm|TM)+)?(?<key>Month|Mon|Day|Dy"
            + @"|MONTH|MON|MM|MI|MS|DAY|DY|D{1,3}|HH24|HH12|HH|S{4,5}|SS|US|FF[1-6]|Y{1,4}|IW|ID|IY{0,3}|WW?|[QJ]"
            + @"|CC|BC|AD|[AP]M|[AP]\.M\.|OF|TZ[HM]?|RM"
            + @"|month|mon|mm|mi|ms|day|dy|d{1,3}|hh24|hh12|hh|s{4,5}|ss|us|ff[1-6]|y{1,4}|iw|id|iy{0,3}|ww?|[qj]"
            + @"|cc|bc|ad|[ap]m|[ap]\.m\.|of|tz[hm]?|rm"
            + @")(?<th>TH|th)?|\\""|""[^""]*""?|.",
        RegexOptions.Singleline)]
    private static partial Regex Parts();

    /// <param name="Key">In upper case; empty for literal text.</param>
    /// <param name="IsFilled">Whether numbers are padded with zeros, and names with spaces.</param>
    /// <param name="Suffix">TH or th for an ordinal number.</param>
    private sealed record Part(string Key, string Text, bool IsFilled, string Suffix)
    {
        public string Cased(string word) => char.IsLower(Text[0]) ? word.ToLowerInvariant() : char.IsLower(Text[1]) ? word : word.ToUpperInvariant();

        public string Name(string name) => Cased(Key is "MON" or "DY" ? name[..3] : IsFilled ? name.PadRight(9) : name);

        public string Year(int year) => Number(Key.Length == 4 ? year : year % (int)Decimals.Power(Key.Length), Key.Length);

        public string Number(long number, int width)
        {
            var text = new StringBuilder(number.ToString($"D{(IsFilled ? width : 1)}", CultureInfo.InvariantCulture));
            var ending = number % 100 / 10 == 1 ? "th" : (number % 10) switch { 1 => "st", 2 => "nd", 3 => "rd", _ => "th" };
            return text.Append(Suffix switch { "th" => ending, "TH" => ending.ToUpperInvariant(), _ => "" }).ToString();
        }
    }
}
