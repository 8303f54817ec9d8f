using System.Globalization;
using System.Text;

namespace Milena.Connectors.S3;

/// <summary>
/// Formats times with Joda-Time's pattern letters, which Confluent's connector uses for paths. <c>Y</c> is the calendar year
/// there, not the week year.
/// </summary>
internal sealed class DatePattern
{
    private const string Letters = "GCYyxwMdDeEaHkKhmsSZ";

    /// <summary>Letters that stand for names when there are enough of them.</summary>
    private const string Names = "MEaG";

    private readonly List<Part> _parts;

    /// <exception cref="FormatException">The pattern is invalid. The message says why.</exception>
    public DatePattern(string pattern) => _parts = [.. Split(pattern)];

    /// <summary>Whether the language matters.</summary>
    public bool HasNames => _parts.Any(part => Names.Contains(part.Letter, StringComparison.Ordinal) && (part.Letter != 'M' || part.Count > 2));

    /// <summary>Whether two times within one second may look different.</summary>
    public bool HasFractions => _parts.Any(part => part.Letter == 'S');

    public string Format(DateTimeOffset time)
    {
        var text = new StringBuilder();
        foreach (var part in _parts)
        {
            text.Append(part.Letter == default ? part.Text : Write(time, part.Letter, part.Count));
        }

        return text.ToString();
    }

    private static IEnumerable<Part> Split(string pattern)
    {
        for (var i = 0; i < pattern.Length;)
        {
            var letter = pattern[i];
            if (letter == '\'')
            {
                yield return new Part(default, 0, ReadQuoted(pattern, ref i));
            }
            else if (!char.IsAsciiLetter(letter))
            {
                yield return new Part(default, 0, letter.ToString());
                i++;
            }
            else
            {
                var next = pattern.AsSpan(i).IndexOfAnyExcept(letter);
                var count = next < 0 ? pattern.Length - i : next;
                i += count;
                yield return Letters.Contains(letter, StringComparison.Ordinal)
                    ? new Part(letter, count, "")
                    : throw new FormatException($"The letter '{letter}' means nothing here. Put texts in quotes: 'year'=YYYY");
            }
        }
    }

    /// <summary>Two quotes stand for one, both inside and outside a quoted string.</summary>
    private static string ReadQuoted(string pattern, ref int at)
    {
        var text = new StringBuilder();
        for (var i = at + 1; i < pattern.Length; i++)
        {
            if (pattern[i] != '\'')
            {
                text.Append(pattern[i]);
            }
            else if (i > at + 1 && i + 1 < pattern.Length && pattern[i + 1] == '\'')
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

        throw new FormatException("A quote is not closed.");
    }

    private static string Write(DateTimeOffset time, char letter, int count)
    {
        var names = CultureInfo.InvariantCulture.DateTimeFormat;
        return letter switch
        {
            'G' => "AD",
            'C' => Number(time.Year / 100),
            'Y' or 'y' => Year(time.Year),
            'x' => Year(ISOWeek.GetYear(time.DateTime)),
            'w' => Number(ISOWeek.GetWeekOfYear(time.DateTime)),
            'M' when count > 3 => names.GetMonthName(time.Month),
            'M' when count == 3 => names.GetAbbreviatedMonthName(time.Month),
            'M' => Number(time.Month),
            'd' => Number(time.Day),
            'D' => Number(time.DayOfYear),
            'e' => Number(time.DayOfWeek == DayOfWeek.Sunday ? 7 : (int)time.DayOfWeek),
            'E' => count > 3 ? names.GetDayName(time.DayOfWeek) : names.GetAbbreviatedDayName(time.DayOfWeek),
            'a' => time.Hour < 12 ? "AM" : "PM",
            'H' => Number(time.Hour),
            'k' => Number(time.Hour == 0 ? 24 : time.Hour),
            'K' => Number(time.Hour % 12),
            'h' => Number(time.Hour % 12 == 0 ? 12 : time.Hour % 12),
            'm' => Number(time.Minute),
            's' => Number(time.Second),
            'S' => (time.Ticks % TimeSpan.TicksPerSecond).ToString("0000000", CultureInfo.InvariantCulture).PadRight(count, '0')[..count],
            _ => $"{(time.Offset < TimeSpan.Zero ? '-' : '+')}{time.Offset.ToString(count == 1 ? "hhmm" : @"hh\:mm", CultureInfo.InvariantCulture)}",
        };

        string Number(int number) => number.ToString(CultureInfo.InvariantCulture).PadLeft(count, '0');

        string Year(int year) => count == 2 ? (year % 100).ToString("00", CultureInfo.InvariantCulture) : Number(year);
    }

    /// <param name="Letter">The pattern letter; the default character for literal text.</param>
    private readonly record struct Part(char Letter, int Count, string Text);
}
