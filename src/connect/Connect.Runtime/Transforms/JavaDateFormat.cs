using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>
/// Times in a format of Java's <c>SimpleDateFormat</c>, such as <c>yyyy-MM-dd'T'HH:mm:ss.SSSXXX</c>, in UTC, with English names and
/// weeks that begin on Sunday.
/// </summary>
internal sealed class JavaDateFormat
{
    private const string Letters = "GyYMLwWDdFEuaHkKhmsSzZX";

    private readonly string _format;
    private readonly List<Part> _parts;

    /// <exception cref="ConfigException">It is no such format.</exception>
    public JavaDateFormat(string format) => (_format, _parts) = (format, [.. Split(format)]);

    public string Format(DateTime utc)
    {
        var text = new StringBuilder();
        foreach (var part in _parts)
        {
            text.Append(part.Letter == default ? part.Text : Write(utc, part.Letter, part.Count));
        }

        return text.ToString();
    }

    /// <summary>Parses a time. As in Java, trailing text is ignored, and the 32nd of a month is the first of the next.</summary>
    /// <exception cref="DataException">The string does not match the format.</exception>
    public DateTime Parse(string text)
    {
        var reader = new JavaDateReader(text);
        for (var i = 0; i < _parts.Count; i++)
        {
            var (letter, count, literal) = _parts[i];
            // If another field follows directly, read only as many digits as this field has letters.
            var isCounted = i + 1 < _parts.Count && _parts[i + 1].Letter != default;
            if (!(letter == default ? reader.TrySkip(literal) : reader.TryRead(letter, count, isCounted)))
            {
                throw Wrong();
            }
        }

        return reader.TryFinish(out var time) ? time : throw Wrong();

        DataException Wrong() => new($"Could not parse timestamp: value ({text}) does not match pattern ({_format})");
    }

    private static IEnumerable<Part> Split(string format)
    {
        for (var i = 0; i < format.Length;)
        {
            var letter = format[i];
            if (letter == '\'')
            {
                yield return new Part(default, 0, ReadQuoted(format, ref i));
            }
            else if (!char.IsAsciiLetter(letter))
            {
                yield return new Part(default, 0, letter.ToString());
                i++;
            }
            else
            {
                var count = format.AsSpan(i).IndexOfAnyExcept(letter) is var next and >= 0 ? next : format.Length - i;
                i += count;
                yield return Letters.Contains(letter, StringComparison.Ordinal) && (letter != 'X' || count <= 3)
                    ? new Part(letter, count, "")
                    : throw new ConfigException($"Illegal pattern character '{letter}' in the format {format}");
            }
        }
    }

    /// <summary>Two quotes stand for one, both inside and outside a quoted string.</summary>
    private static string ReadQuoted(string format, ref int at)
    {
        var text = new StringBuilder();
        for (var i = at + 1; i < format.Length; i++)
        {
            if (format[i] != '\'')
            {
                text.Append(format[i]);
            }
            else if (i + 1 < format.Length && format[i + 1] == '\'' && i > at + 1)
            {
                text.Append('\'');
                i++;
            }
            else
            {
                var isEmpty = i == at + 1;
                at = i + 1;
                return isEmpty ? "'" : text.ToString();
            }
        }

        throw new ConfigException($"Unterminated quote in the format {format}");
    }

    private static string Write(DateTime time, char letter, int count)
    {
        var names = CultureInfo.InvariantCulture.DateTimeFormat;
        var weekday = (int)time.DayOfWeek;
        return letter switch
        {
            'G' => count < 4 ? "AD" : "Anno Domini",
            'y' => Year(time.Year),
            'Y' => Year(WeekOf(time).Year),
            'M' or 'L' when count > 2 => count == 3 ? names.GetAbbreviatedMonthName(time.Month) : names.GetMonthName(time.Month),
            'M' or 'L' => Number(time.Month),
            'w' => Number(WeekOf(time).Week),
            'W' => Number(((time.Day - 1 + (int)time.AddDays(1 - time.Day).DayOfWeek) / 7) + 1),
            'D' => Number(time.DayOfYear),
            'd' => Number(time.Day),
            'F' => Number(((time.Day - 1) / 7) + 1),
            'E' => count > 3 ? names.GetDayName(time.DayOfWeek) : names.GetAbbreviatedDayName(time.DayOfWeek),
            'u' => Number(weekday == 0 ? 7 : weekday),
            'a' => time.Hour < 12 ? "AM" : "PM",
            'H' => Number(time.Hour),
            'k' => Number(time.Hour == 0 ? 24 : time.Hour),
            'K' => Number(time.Hour % 12),
            'h' => Number(time.Hour % 12 == 0 ? 12 : time.Hour % 12),
            'm' => Number(time.Minute),
            's' => Number(time.Second),
            'S' => Number(time.Millisecond),
            'z' => count < 4 ? "UTC" : "Coordinated Universal Time",
            'Z' => "+0000",
            _ => "Z",
        };

        string Number(int number) => number.ToString(CultureInfo.InvariantCulture).PadLeft(count, '0');

        string Year(int year) => count == 2 ? (year % 100).ToString("00", CultureInfo.InvariantCulture) : Number(year);
    }

    /// <summary>The first week is that of the first of January.</summary>
    private static (int Year, int Week) WeekOf(DateTime time)
    {
        var lastDay = time.AddDays(6 - (int)time.DayOfWeek);
        return lastDay.Year > time.Year
            ? (lastDay.Year, 1)
            : (time.Year, ((time.DayOfYear - 1 + (int)new DateTime(time.Year, 1, 1).DayOfWeek) / 7) + 1);
    }

    /// <param name="Letter">The pattern letter; the default character for literal text.</param>
    private readonly record struct Part(char Letter, int Count, string Text);
}
