using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>
/// Formats and parses times with the patterns of <c>to_char</c>, <c>to_date</c> and <c>to_timestamp</c>, such as
/// <c>YYYY-MM-DD HH24:MI</c>. Month and day names are English.
/// </summary>
internal static partial class PgTimePattern
{
    private const long JulianDayOfUnixEpoch = 2_440_588;

    /// <summary>As many digits as always fit into an <see cref="int"/>.</summary>
    private const int MaxFieldDigits = 9;

    /// <summary>The length of "September" and "Wednesday".</summary>
    private const int LongestNameLength = 9;

    /// <summary>"00" to "99", which most fields are.</summary>
    private static readonly string[] TwoDigits =
        [.. Enumerable.Range(0, 100).Select(number => number.ToString("D2", CultureInfo.InvariantCulture))];

    private static readonly Cache<Part[]> ParsedPatterns =
        new(pattern => [.. Parts().Matches(pattern).Select(CreatePart)]);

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
        var (year, month, day) = PgTimes.SplitDate(days);
        return Format(pattern, part => part.Key switch
        {
            "MONTH" or "MON" => part.FormatName(DateTimeFormatInfo.InvariantInfo.MonthNames[month - 1]),
            "DAY" or "DY" => part.FormatName(DateTimeFormatInfo.InvariantInfo.DayNames[PgTimes.WeekdayOf(days)]),
            "D" => part.FormatNumber(PgTimes.WeekdayOf(days) + 1, 1),
            "ID" => part.FormatNumber(((PgTimes.WeekdayOf(days) + 6) % 7) + 1, 1),
            "DDD" => part.FormatNumber(days - PgTimes.DateOf(year, 1, 1) + 1, 3),
            "W" => part.FormatNumber((day + 6) / 7, 1),
            "WW" => part.FormatNumber(((days - PgTimes.DateOf(year, 1, 1)) / 7) + 1, 2),
            "IW" => part.FormatNumber(PgTimes.GetIsoWeek(days).Week, 2),
            "IYYY" or "IYY" or "IY" or "I" => part.FormatYear(GetYearOfEra(PgTimes.GetIsoWeek(days).Year)),
            "Q" => part.FormatNumber((month + 2) / 3, 1),
            "CC" => part.FormatNumber(GetCentury(year), 2),
            "J" => part.FormatNumber(days + JulianDayOfUnixEpoch, 1),
            "BC" or "AD" => part.ApplyCase(year > 0 ? "AD" : "BC"),
            "OF" => PgTimeTexts.FormatOffset(offset),
            "TZH" => PgTimeTexts.FormatOffset(offset)[..3],
            "TZM" => PgTimeTexts.FormatOffset(offset, hasMinutes: true)[4..],
            "TZ" when zone is null => "",
            "TZ" when zone.Equals(TimeZoneInfo.Utc) => part.ApplyCase("UTC"),
            "TZ" => PgTimeTexts.FormatOffset(offset),
            _ => FormatCommonField(part, GetYearOfEra(year), month, day, time),
        });
    }

    public static string? Format(Interval span, string pattern) =>
        Format(pattern, part => FormatCommonField(part, span.Months / 12, span.Months % 12, span.Days, span.Micros));

    /// <returns>The parsed local time and, if the text has one, its UTC offset. Both are in microseconds.</returns>
    public static (long Local, long? Offset) Parse(string text, string pattern)
    {
        var fields = ReadFields(text, ParsedPatterns.Get(pattern));
        int GetField(string key, int otherwise = 0) => fields.GetValueOrDefault(key, otherwise);
        if (GetField("HH12", 1) is < 1 or > 12)
        {
            throw SqlError.Of(
                SqlError.InvalidDatetimeFormat,
                $"HH12 reads the hours 1 to 12, and not \"{GetField("HH12")}\"; HH24 reads all hours");
        }

        var hour = GetField("HH24");
        if (fields.ContainsKey("HH12") || fields.ContainsKey("PM"))
        {
            hour = (GetField("HH12", hour) % 12) + GetField("PM");
        }

        var minute = GetField("MI");
        var second = GetField("SS");
        var micros = GetField("US");
        var isTimeValid = hour <= 23 && minute <= 59 && second <= 59 && micros < PgTimes.Second;
        if (!isTimeValid || GetField("DDD") > 366)
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, $"\"{text}\" names a date or time that does not exist");
        }

        var days = PgTimes.DateOf(GetField("YYYY"), GetField("MM", 1), GetField("DD", 1));
        if (!fields.ContainsKey("DD"))
        {
            days += GetField("DDD", 1) - 1;
        }

        var local = (days * PgTimes.Day) + (hour * PgTimes.Hour) + (minute * PgTimes.Minute)
            + (second * PgTimes.Second) + micros;
        if (!fields.TryGetValue("sign", out var offsetSign))
        {
            return (local, null);
        }

        return (local, offsetSign * ((GetField("TZH") * PgTimes.Hour) + (GetField("TZM") * PgTimes.Minute)));
    }

    private static Part CreatePart(Match match)
    {
        var key = match.Groups["key"];
        if (key.Success)
        {
            return new Part(
                key.Value.ToUpperInvariant(),
                key.Value,
                IsFilled: !match.Groups["fm"].Success,
                Suffix: match.Groups["th"].Value);
        }

        var literal = match.Value is ['\\', '"'] ? "\"" : match.Value.Trim('"');
        return new Part(Key: "", literal, IsFilled: true, Suffix: "");
    }

    /// <summary>
    /// Reads the numeric value of each pattern keyword from the text. The extra key "sign" holds the sign of the UTC
    /// offset.
    /// </summary>
    private static Dictionary<string, int> ReadFields(string text, Part[] parts)
    {
        var fields = new Dictionary<string, int>();
        var position = 0;
        for (var i = 0; i < parts.Length && position < text.Length; i++)
        {
            var part = parts[i];
            var nextKey = i + 1 < parts.Length ? parts[i + 1].Key : "";
            if (part.Key.Length > 0)
            {
                position += Math.Max(0, text.AsSpan(position).IndexOfAnyExcept(' '));
                position += ReadField(
                    part.Key, text, position, isFixedWidth: nextKey.Length > 0 && part.IsFilled, fields);
                position += part.Suffix.Length;
                continue;
            }

            // A separator in the pattern matches any separator in the text, except for the sign of a time zone offset.
            var isSeparator = part.Text is [var character] && !char.IsLetterOrDigit(character);
            var isSeparatorOmitted = isSeparator && char.IsLetterOrDigit(text[position]);
            var isAtOffsetSign = text[position] is '+' or '-' && nextKey == "TZH";
            if (!isSeparatorOmitted && !isAtOffsetSign)
            {
                position += part.Text.Length;
            }
        }

        return fields;
    }

    private static int GetCentury(int year) => year > 0 ? (year + 99) / 100 : (year / 100) - 1;

    /// <summary>The year 0 is 1 BC, the year -1 is 2 BC, and so on.</summary>
    private static int GetYearOfEra(int year) => year > 0 ? year : 1 - year;

    /// <summary>Reads one field.</summary>
    /// <param name="isFixedWidth">
    /// Whether another field follows without a separator, as in <c>YYYYMMDD</c>. This field is then limited to its
    /// standard number of digits.
    /// </param>
    /// <returns>How many characters were read.</returns>
    private static int ReadField(
        string key, string text, int position, bool isFixedWidth, Dictionary<string, int> fields)
    {
        if (key is "MONTH" or "MON" or "DAY" or "DY" or "AM" or "PM")
        {
            return ReadNameField(key, text, position, fields);
        }

        var signLength = key == "TZH" && text[position] is '+' or '-' ? 1 : 0;
        var width = key switch
        {
            "YYYY" => 4,
            "DDD" or "MS" => 3,
            "US" => 6,
            "YY" or "MM" or "DD" or "HH24" or "HH12" or "HH" or "MI" or "SS" or "TZH" or "TZM" => 2,
            _ => throw SqlError.Of(
                SqlError.FeatureNotSupported, $"the pattern \"{key}\" can be written by to_char, but not read"),
        };
        var maxDigits = isFixedWidth ? width : MaxFieldDigits;
        var digits = string.Concat(text.Skip(position + signLength).Take(maxDigits).TakeWhile(char.IsAsciiDigit));
        if (digits.Length == 0)
        {
            throw CreateInvalidValueError(key, text, position);
        }

        // MS and US are decimal fractions of a second, and are both stored as microseconds.
        var paddedDigits = key is "MS" or "US" ? digits.PadRight(6, '0') : digits;
        var number = int.Parse(paddedDigits, CultureInfo.InvariantCulture);
        var storedKey = key switch { "YY" => "YYYY", "HH" => "HH12", "MS" => "US", _ => key };

        // Two-digit years are mapped to 1970 through 2069.
        var century = (key, number) switch { ("YY", < 70) => 2000, ("YY", < 100) => 1900, _ => 0 };
        fields[storedKey] = century + number;
        if (key == "TZH")
        {
            fields["sign"] = text[position] == '-' ? -1 : 1;
        }

        return signLength + digits.Length;
    }

    /// <returns>How many characters were read.</returns>
    private static int ReadNameField(string key, string text, int position, Dictionary<string, int> fields)
    {
        var (field, names) = key switch
        {
            "MONTH" or "MON" => ("MM", DateTimeFormatInfo.InvariantInfo.MonthNames[..12]),
            "DAY" or "DY" => ("DAY", DateTimeFormatInfo.InvariantInfo.DayNames),
            _ => ("PM", new[] { "AM", "PM" }),
        };
        if (key is "MON" or "DY")
        {
            names = Array.ConvertAll(names, name => name[..3]);
        }

        var index = Array.FindIndex(
            names, name => text.AsSpan(position).StartsWith(name, StringComparison.OrdinalIgnoreCase));
        if (index < 0)
        {
            throw CreateInvalidValueError(key, text, position);
        }

        // Months count from 1, and PM adds 12 hours. The day of the week is not used.
        fields[field] = field == "MM" ? index + 1 : index * 12;
        return names[index].Length;
    }

    private static SqlException CreateInvalidValueError(string key, string text, int position) =>
        SqlError.Of(SqlError.InvalidDatetimeFormat, $"invalid value \"{text[position..]}\" for \"{key}\"");

    private static string? Format(string pattern, Func<Part, string> formatField)
    {
        if (pattern.Length == 0)
        {
            return null;
        }

        var parts = ParsedPatterns.Get(pattern);
        var texts = new string[parts.Length];
        for (var i = 0; i < parts.Length; i++)
        {
            texts[i] = parts[i].Key.Length == 0 ? parts[i].Text : formatField(parts[i]);
        }

        return PgTextFunctions.Join("", texts);
    }

    /// <summary>Formats a field that both timestamps and intervals have.</summary>
    private static string FormatCommonField(Part part, int year, int month, int day, long time) => part.Key switch
    {
        "YYYY" or "YYY" or "YY" or "Y" => part.FormatYear(year),
        "MM" => part.FormatNumber(month, 2),
        "DD" => part.FormatNumber(day, 2),
        "HH24" => part.FormatNumber(time / PgTimes.Hour, 2),
        "HH12" or "HH" => part.FormatNumber(GetHourOfHalfDay(time), 2),
        "MI" => part.FormatNumber(time / PgTimes.Minute % 60, 2),
        "SS" => part.FormatNumber(time / PgTimes.Second % 60, 2),
        "SSSS" or "SSSSS" => part.FormatNumber(time / PgTimes.Second, 1),
        "MS" => FormatFraction(time, digits: 3),
        "US" => FormatFraction(time, digits: 6),
        ['F', 'F', var digit] => FormatFraction(time, digits: digit - '0'),
        "AM" or "PM" => part.ApplyCase(IsBeforeNoon(time) ? "AM" : "PM"),
        "A.M." or "P.M." => part.ApplyCase(IsBeforeNoon(time) ? "A.M." : "P.M."),
        _ => throw SqlError.Of(
            SqlError.InvalidDatetimeFormat, $"the field \"{part.Text}\" is not supported for this value"),
    };

    private static long GetHourOfHalfDay(long time)
    {
        var hour = time / PgTimes.Hour % 12;
        return hour == 0 ? 12 : hour;
    }

    private static bool IsBeforeNoon(long time) => time % PgTimes.Day < 12 * PgTimes.Hour;

    private static string FormatFraction(long time, int digits) =>
        Math.Abs(time % PgTimes.Second).ToString("D6", CultureInfo.InvariantCulture)[..digits];

    /// <summary>
    /// Matches one token of a pattern: a keyword with an optional prefix (FM) and ordinal suffix (TH), an escaped
    /// quote, quoted text, or any other character.
    /// </summary>
    [GeneratedRegex(
        @"(?<fm>(?:FM|fm|TM)+)?(?<key>Month|Mon|Day|Dy"
            + @"|MONTH|MON|MM|MI|MS|DAY|DY|D{1,3}|HH24|HH12|HH|S{4,5}|SS|US|FF[1-6]|Y{1,4}|IW|ID|IY{0,3}|WW?|[QJ]"
            + @"|CC|BC|AD|[AP]M|[AP]\.M\.|OF|TZ[HM]?|RM"
            + @"|month|mon|mm|mi|ms|day|dy|d{1,3}|hh24|hh12|hh|s{4,5}|ss|us|ff[1-6]|y{1,4}|iw|id|iy{0,3}|ww?|[qj]"
            + @"|cc|bc|ad|[ap]m|[ap]\.m\.|of|tz[hm]?|rm"
            + @")(?<th>TH|th)?|\\""|""[^""]*""?|.",
        RegexOptions.Singleline)]
    private static partial Regex Parts();

    /// <summary>One token of a pattern.</summary>
    /// <param name="Key">The keyword in upper case; empty for literal text.</param>
    /// <param name="Text">The keyword as written in the pattern, or the literal text.</param>
    /// <param name="IsFilled">Whether numbers are padded with zeros, and names with spaces.</param>
    /// <param name="Suffix">TH or th for an ordinal number.</param>
    private sealed record Part(string Key, string Text, bool IsFilled, string Suffix)
    {
        /// <summary>Follows the case of the pattern: <c>month</c>, <c>Month</c> or <c>MONTH</c>.</summary>
        public string ApplyCase(string word)
        {
            if (char.IsLower(Text[0]))
            {
                return word.ToLowerInvariant();
            }

            return char.IsLower(Text[1]) ? word : word.ToUpperInvariant();
        }

        public string FormatName(string name)
        {
            if (Key is "MON" or "DY")
            {
                return ApplyCase(name[..3]);
            }

            return ApplyCase(IsFilled ? name.PadRight(LongestNameLength) : name);
        }

        public string FormatYear(int year)
        {
            var width = Key.Length;
            var number = width == 4 ? year : year % (int)Decimals.PowerOfTen(width);
            return FormatNumber(number, width);
        }

        public string FormatNumber(long number, int width)
        {
            var text = FormatDigits(number, minDigits: IsFilled ? width : 1);
            return Suffix switch
            {
                "th" => text + GetOrdinalSuffix(number),
                "TH" => text + GetOrdinalSuffix(number).ToUpperInvariant(),
                _ => text,
            };
        }

        private static string FormatDigits(long number, int minDigits) => number switch
        {
            >= 0 and < 100 when minDigits == 2 => TwoDigits[number],
            >= 0 => number.ToString(CultureInfo.InvariantCulture).PadLeft(minDigits, '0'),
            _ => number.ToString($"D{minDigits}", CultureInfo.InvariantCulture),
        };

        private static string GetOrdinalSuffix(long number)
        {
            if (number % 100 is >= 10 and <= 19)
            {
                return "th";
            }

            return (number % 10) switch
            {
                1 => "st",
                2 => "nd",
                3 => "rd",
                _ => "th",
            };
        }
    }
}
