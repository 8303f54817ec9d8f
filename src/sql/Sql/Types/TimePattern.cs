using System.Globalization;
using System.Text;

namespace Milena.Sql.Types;

/// <summary>Which fields a pattern may have.</summary>
[Flags]
internal enum TimeFields
{
    Date = 1,
    Time = 2,
    All = Date | Time | 4,
}

/// <summary>A part of a pattern.</summary>
/// <param name="Letter">The letter of a field; 0 for literal text, and [ for an optional section.</param>
internal sealed record PatternPart(char Letter, int Count, string Text, IReadOnlyList<PatternPart> Parts)
{
    /// <summary>
    /// The number of digits of a fixed-width field, or 0. A number that directly precedes such fields must leave these digits for them.
    /// </summary>
    public int FixedDigits => Letter switch
    {
        'S' => Count,
        'M' or 'L' or 'd' or 'H' or 'h' or 'K' or 'k' or 'm' or 's' or 'y' or 'u' when Count == 2 => 2,
        'D' when Count == 3 => 3,
        _ => 0,
    };
}

/// <summary>A date and time pattern in the syntax of Java's DateTimeFormatter, such as <c>yyyy-MM-dd'T'HH:mm:ss[.SSS]X</c>.</summary>
internal sealed class TimePattern
{
    // The length is limited because patterns may come from records, and each nested [ uses stack space.
    private const int MaxLength = 1000;
    private const string DateLetters = "GuyDMLdQqYwWEec";
    private const string TimeLetters = "ahKkHmsSAnN";
    private const string ZoneLetters = "VzOXxZ";

    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    private readonly string _text;
    private readonly IReadOnlyList<PatternPart> _parts;

    private TimePattern(string text)
    {
        _text = text;
        var at = 0;
        _parts = PartsOf(ref at, isOptional: false);
    }

    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public static TimePattern Parse(string pattern) => pattern.Length <= MaxLength
        ? new(pattern)
        : throw new FormatException($"A pattern for times has at most {MaxLength} characters, and this one {pattern.Length}.");

    /// <param name="ms">Milliseconds since 1970 in UTC.</param>
    /// <exception cref="FormatException">The pattern has a field that the value does not have, or the time is out of range.</exception>
    public string Format(long ms, TimeZoneInfo zone, TimeFields fields = TimeFields.All)
    {
        Check(_parts, fields);
        DateTime utc;
        try
        {
            utc = Values.TimeOf(ms);
        }
        catch (ArgumentOutOfRangeException e)
        {
            throw new FormatException($"{ms} is no time between the years 1 and 9999.", e);
        }

        var offset = zone.GetUtcOffset(utc);
        var text = new StringBuilder();
        Write(_parts, utc + offset, offset, zone, text);
        return text.ToString();
    }

    /// <summary>Parses a timestamp. Fields that the text omits are taken from 1970-01-01T00:00.</summary>
    /// <param name="zone">The zone to use if the text names none.</param>
    /// <param name="isLenient">
    /// Whether trailing text is allowed and dates roll over, so that February 30 is March 2. Java's older patterns parse in this way.
    /// </param>
    /// <returns>Milliseconds since 1970 in UTC.</returns>
    /// <exception cref="FormatException">The text does not match the pattern.</exception>
    public long Read(string text, TimeZoneInfo zone, bool isLenient = false) => Parts(text, isLenient).Resolve(zone, isLenient);

    /// <returns>Days since 1970, whatever the zone of the text.</returns>
    /// <exception cref="FormatException">The text does not match the pattern, or has no complete date.</exception>
    public int ReadDate(string text) => Parts(text, isLenient: false).ResolveDate();

    /// <returns>Milliseconds since midnight.</returns>
    /// <exception cref="FormatException">The text does not match the pattern, or has no complete time.</exception>
    public int ReadTime(string text)
    {
        Check(_parts, TimeFields.Time);
        return Parts(text, isLenient: false).ResolveTime();
    }

    private TimeReader Parts(string text, bool isLenient)
    {
        var reader = new TimeReader(text);
        return reader.Read(_parts) && (isLenient || reader.IsAtEnd) ? reader : throw new FormatException($"'{text}' does not look like {_text}.");
    }

    private void Check(IEnumerable<PatternPart> parts, TimeFields allowed)
    {
        foreach (var part in parts)
        {
            Check(part.Parts, allowed);
            var needed = part.Letter is '\0' or '[' ? allowed
                : DateLetters.Contains(part.Letter, StringComparison.Ordinal) ? TimeFields.Date
                : TimeLetters.Contains(part.Letter, StringComparison.Ordinal) ? TimeFields.Time
                : TimeFields.All;
            if ((needed & allowed) != needed)
            {
                throw new FormatException($"The pattern {_text} has the field {part.Letter}, and a {allowed} has none.");
            }
        }
    }

    private List<PatternPart> PartsOf(ref int at, bool isOptional)
    {
        var parts = new List<PatternPart>();
        while (at < _text.Length)
        {
            var letter = _text[at++];
            if (letter == '\'')
            {
                parts.Add(new PatternPart('\0', 0, Quoted(ref at), []));
            }
            else if (letter == '[')
            {
                parts.Add(new PatternPart('[', 0, "", PartsOf(ref at, isOptional: true)));
            }
            else if (letter == ']')
            {
                return isOptional ? parts : throw new FormatException($"The pattern {_text} has a ] without a [.");
            }
            else if (char.IsAsciiLetter(letter))
            {
                var count = 1;
                while (at < _text.Length && _text[at] == letter)
                {
                    (at, count) = (at + 1, count + 1);
                }

                parts.Add(new PatternPart(letter, Known(letter, count), "", []));
            }
            else
            {
                parts.Add(
                    letter is not ('{' or '}' or '#')
                        ? new PatternPart('\0', 0, letter.ToString(), [])
                        : throw new FormatException($"The pattern {_text} has the reserved character {letter}."));
            }
        }

        return parts;
    }

    private int Known(char letter, int count)
    {
        var most = letter switch
        {
            'd' or 'H' or 'h' or 'K' or 'k' or 'm' or 's' or 'w' => 2,
            'D' => 3,
            'a' or 'W' => 1,
            'S' => 9,
            'z' => 3,
            'M' or 'L' or 'E' or 'e' or 'c' or 'G' or 'Q' or 'q' or 'X' or 'x' or 'Z' => 5,
            'O' => 4,
            'V' => 2,
            'y' or 'u' or 'Y' or 'A' or 'n' or 'N' => 19,
            _ => 0,
        };
        return count <= most && (letter != 'V' || count == 2) ? count
            : throw new FormatException(
                most == 0
                    ? $"The pattern {_text} has the unknown letter {letter}. Letters of a text stand between apostrophes."
                    : $"The pattern {_text} has the field {letter} with {count} letters.");
    }

    private string Quoted(ref int at)
    {
        var text = new StringBuilder();
        for (; at < _text.Length; at++)
        {
            if (_text[at] != '\'')
            {
                text.Append(_text[at]);
            }
            else if (at + 1 < _text.Length && _text[at + 1] == '\'')
            {
                text.Append(_text[++at]);
            }
            else
            {
                at++;
                return text.Length == 0 ? "'" : text.ToString();
            }
        }

        throw new FormatException($"The pattern {_text} has a text without an apostrophe at its end.");
    }

    private static void Write(IEnumerable<PatternPart> parts, DateTime time, TimeSpan offset, TimeZoneInfo zone, StringBuilder text)
    {
        foreach (var part in parts)
        {
            if (part.Letter == '[')
            {
                Write(part.Parts, time, offset, zone, text);
            }
            else
            {
                text.Append(
                    part.Letter == '\0' ? part.Text
                        : ZoneLetters.Contains(part.Letter, StringComparison.Ordinal) ? ZoneText(part, time, offset, zone)
                        : TextOf(part, time));
            }
        }
    }

    private static string TextOf(PatternPart part, DateTime time)
    {
        var (letter, count) = (part.Letter, part.Count);
        // A week belongs to the year in which it ends, on a Saturday.
        var weekEnd = time.Date.AddDays(Math.Min(6 - (int)time.DayOfWeek, (DateTime.MaxValue.Date - time.Date).Days));
        return letter switch
        {
            'G' => count == 4 ? "Anno Domini" : count == 5 ? "A" : "AD",
            'y' or 'u' or 'Y' when (letter == 'Y' ? weekEnd.Year : time.Year) is var year => Number(count == 2 ? year % 100 : year, count),
            'M' or 'L' => count switch
            {
                3 => Names.GetAbbreviatedMonthName(time.Month),
                4 => Names.GetMonthName(time.Month),
                5 => Names.GetMonthName(time.Month)[..1],
                _ => Number(time.Month, count)
            },
            'E' => DayName(time.DayOfWeek, count),
            'e' or 'c' => count <= 2 ? Number((int)time.DayOfWeek + 1, count) : DayName(time.DayOfWeek, count),
            'Q' or 'q' when ((time.Month + 2) / 3) is var quarter => count switch
            {
                3 => $"Q{quarter}",
                4 => $"{quarter}{(quarter == 1 ? "st" : quarter == 2 ? "nd" : quarter == 3 ? "rd" : "th")} quarter",
                _ => Number(quarter, Math.Min(count, 2))
            },
            'a' => time.Hour < 12 ? "AM" : "PM",
            'S' => ((time.Ticks % TimeSpan.TicksPerSecond * 100) + 1_000_000_000).ToString(CultureInfo.InvariantCulture)[1..(count + 1)],
            _ => Number(
                letter switch
                {
                    'd' => time.Day,
                    'D' => time.DayOfYear,
                    'w' => ((weekEnd.DayOfYear - 1) / 7) + 1,
                    'W' => ((time.Day - 1 + (int)time.AddDays(1 - time.Day).DayOfWeek) / 7) + 1,
                    'H' => time.Hour,
                    'k' => time.Hour == 0 ? 24 : time.Hour,
                    'K' => time.Hour % 12,
                    'h' => time.Hour % 12 == 0 ? 12 : time.Hour % 12,
                    'm' => time.Minute,
                    's' => time.Second,
                    'A' => time.TimeOfDay.Ticks / TimeSpan.TicksPerMillisecond,
                    'n' => time.Ticks % TimeSpan.TicksPerSecond * 100,
                    _ => time.TimeOfDay.Ticks * 100,
                },
                count),
        };
    }

    private static string Number(long value, int digits) => value.ToString(CultureInfo.InvariantCulture).PadLeft(digits, '0');

    private static string DayName(DayOfWeek day, int count) =>
        count == 5 ? Names.GetDayName(day)[..1] : count == 4 ? Names.GetDayName(day) : Names.GetAbbreviatedDayName(day);

    private static string ZoneText(PatternPart part, DateTime local, TimeSpan offset, TimeZoneInfo zone)
    {
        var (letter, count) = (part.Letter, part.Count);
        var sign = offset < TimeSpan.Zero ? '-' : '+';
        var hasMinutes = offset.Minutes != 0;
        return letter switch
        {
            'V' => zone.Id,
            'z' => zone.IsDaylightSavingTime(local - offset) ? zone.DaylightName : zone.StandardName,
            'O' or 'Z' when letter == 'O' || count == 4 => offset == TimeSpan.Zero
                ? "GMT"
                : $"GMT{sign}{(count == 4 ? $"{offset:hh\\:mm}" : $"{Math.Abs(offset.Hours)}{(hasMinutes ? $"{offset:\\:mm}" : "")}")}",
            'X' or 'Z' when offset == TimeSpan.Zero && (letter == 'X' || count == 5) => "Z",
            'Z' when count < 4 => $"{sign}{offset:hhmm}",
            _ when count is 3 or 5 => $"{sign}{offset:hh\\:mm}",
            _ => $"{sign}{offset:hh}{(count > 1 || hasMinutes ? $"{offset:mm}" : "")}",
        };
    }
}
