using System.Globalization;
using System.Text;

namespace Milena.Connectors.Files;

/// <summary>One way to write dates or times.</summary>
/// <param name="Format">Of .NET.</param>
/// <param name="HasTime">Otherwise it is a date alone.</param>
/// <param name="Order">What tells 3/4/2025 from 4/3/2025; null where nothing needs to.</param>
internal sealed record DateSpelling(string Format, bool HasTime, DateOrder? Order = null)
{
    /// <summary>A format of Java's <c>SimpleDateFormat</c>.</summary>
    /// <exception cref="FormatException">It has a part that is not known.</exception>
    public static DateSpelling OfJava(string java)
    {
        var format = new StringBuilder();
        var hasTime = false;
        for (var i = 0; i < java.Length;)
        {
            var letter = java[i];
            if (letter == '\'')
            {
                var end = java.IndexOf('\'', i + 1);
                format.Append(end == i + 1 ? "\\'" : end > 0 ? java[i..(end + 1)] : throw new FormatException($"A quote is not closed in '{java}'"));
                i = end + 1;
                continue;
            }

            var count = java.AsSpan(i).IndexOfAnyExcept(letter) is var next and >= 0 ? next : java.Length - i;
            i += count;
            // As in Java: a number has any count of digits, unless others follow it directly.
            var isCounted = count > 1 && i < java.Length && char.IsAsciiLetter(java[i]);
            hasTime |= letter is 'H' or 'h' or 'k' or 'K' or 'm' or 's' or 'S';
            format.Append(letter switch
            {
                'y' or 'u' => count == 2 ? "yy" : "yyyy",
                'M' or 'L' => count > 2 ? new string('M', Math.Min(count, 4)) : isCounted ? "MM" : "M",
                'd' => isCounted ? "dd" : "d",
                'H' => isCounted ? "HH" : "H",
                'h' => isCounted ? "hh" : "h",
                'm' => isCounted ? "mm" : "m",
                's' => isCounted ? "ss" : "s",
                'S' => "FFFFFFF",
                'E' => count < 4 ? "ddd" : "dddd",
                'a' => "tt",
                'X' or 'Z' => "K",
                'z' => "'UTC'",
                _ when char.IsAsciiLetter(letter) => throw new FormatException($"'{letter}' is not known in the format '{java}'"),
                _ => string.Concat(Enumerable.Repeat($"\\{letter}", count)),
            });
        }

        return new DateSpelling(format.ToString(), hasTime);
    }

    /// <param name="time">In the zone that the text names, brought to UTC; of no kind where it names none.</param>
    public bool TryParse(ReadOnlySpan<char> text, out DateTime time) => DateTime.TryParseExact(text, Format, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out time);
}

internal enum DateOrder
{
    DayFirst,
    MonthFirst,
}
