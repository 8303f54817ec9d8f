using System.Collections.Immutable;
using System.Globalization;

namespace Milena.Patterns;

/// <summary>Reads a text by the parts of a pattern as DateTimeFormatter does: each field has its width and its range.</summary>
internal sealed class StrictDateReader(string text)
{
    private const int MaxDigits = 18;

    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    private Dictionary<char, long> _fields = [];
    private TimeZoneInfo? _zone;
    private int _at;

    public bool IsAtEnd => _at == text.Length;

    /// <returns>Whether the text continues with these parts.</returns>
    public bool Read(ImmutableArray<PatternPart> parts)
    {
        for (var i = 0; i < parts.Length; i++)
        {
            if (parts[i].Letter == '[')
            {
                var fields = new Dictionary<char, long>(_fields);
                var zone = _zone;
                var at = _at;
                if (!Read(parts[i].Parts))
                {
                    _fields = fields;
                    _zone = zone;
                    _at = at;
                }
            }
            else if (!Read(parts[i], FixedDigitsFrom(parts, i + 1)))
            {
                return false;
            }
        }

        return true;
    }

    /// <param name="isLenient">Whether months and days that are too large roll over into the next year or month.</param>
    /// <exception cref="FormatException">There is no such date or time.</exception>
    public long Resolve(TimeZoneInfo zone, bool isLenient) =>
        (long)(TimeZones.ToUtc(Date(isLenient).AddMilliseconds(TimeOfDay()), _zone ?? zone) - DateTime.UnixEpoch).TotalMilliseconds;

    /// <returns>Days since 1970, where the text has a whole date.</returns>
    /// <exception cref="FormatException">There is no such date.</exception>
    public int ResolveDate() => Has('y') && (Has('D') || (Has('M') && Has('d'))) && TimeOfDay() >= 0
        ? (Date(isLenient: false) - DateTime.UnixEpoch).Days : throw new FormatException($"'{text}' has no whole date.");

    /// <returns>Milliseconds since midnight, where the text has an hour.</returns>
    /// <exception cref="FormatException">There is no such time.</exception>
    public int ResolveTime() =>
        Has('A') || Has('N') || ((Has('H') || Has('k') || (Has('a') && (Has('h') || Has('K')))) && (Has('m') || !(Has('s') || Has('n'))))
            ? (int)TimeOfDay() : throw new FormatException($"'{text}' has no whole time of day.");

    private static int FixedDigitsFrom(ImmutableArray<PatternPart> parts, int index) =>
        index < parts.Length && parts[index].FixedDigits is > 0 and var digits ? digits + FixedDigitsFrom(parts, index + 1) : 0;

    private bool Has(char letter) => _fields.ContainsKey(letter);

    private DateTime Date(bool isLenient)
    {
        var year = (int)Field('y', 1, 9999, 1970);
        var month = (int)Field('M', 1, isLenient ? 99 : 12, (Field('Q', 1, 4, 1) * 3) - 2);
        // The 31st of a shorter month is its last day.
        var date = Has('D') ? new DateTime(year, 1, 1).AddDays(Field('D', 1, DateTime.IsLeapYear(year) ? 366 : 365, 1) - 1)
            : isLenient ? new DateTime(year, 1, 1).AddMonths(month - 1).AddDays(Field('d', 1, 99, 1) - 1)
            : new DateTime(year, month, (int)Math.Min(Field('d', 1, 31, 1), DateTime.DaysInMonth(year, month)));
        if (_fields.TryGetValue('E', out var day) && (int)date.DayOfWeek != day && Has('d'))
        {
            throw new FormatException($"'{text}' names another day of the week than the date has.");
        }

        return date;
    }

    private long TimeOfDay()
    {
        var half = Field('h', 0, 12, Field('K', 0, 11, 0)) % 12;
        var hour = Field('H', 0, 23, Field('k', 0, 24, half + (Field('a', 0, 1, 0) * 12)) % 24);
        var ms = (((((hour * 60) + Field('m', 0, 59, 0)) * 60) + Field('s', 0, 59, 0)) * 1000) + (Field('n', 0, 999_999_999, 0) / 1_000_000);
        return Field('N', 0, 86_399_999_999_999, Field('A', 0, 86_399_999, ms) * 1_000_000) / 1_000_000;
    }

    private long Field(char letter, long least, long max, long otherwise) => !_fields.TryGetValue(letter, out var value) ? otherwise
        : value >= least && value <= max ? value
        : throw new FormatException($"'{text}' has {value} where {least} to {max} can stand.");

    /// <param name="reserved">The number of digits to leave for the following fields.</param>
    private bool Read(PatternPart part, int reserved)
    {
        var letter = part.Letter;
        var count = part.Count;
        switch (letter)
        {
            case '\0':
                return Take(part.Text);
            case 'M' or 'L' when count > 2:
                return Name('M', index => count == 3 ? Names.GetAbbreviatedMonthName(index) : Names.GetMonthName(index), 1, 12);
            case 'E' or 'e' or 'c':
                return Name('E', index => count < 4 ? Names.GetAbbreviatedDayName((DayOfWeek)index) : Names.GetDayName((DayOfWeek)index), 0, 6);
            case 'a':
                return Name('a', index => index == 0 ? "AM" : "PM", 0, 1);
            case 'G':
                return Take(count == 4 ? "Anno Domini" : "AD");
            case 'Y' or 'w' or 'W':
                throw new FormatException("Texts are not read by weeks; yyyy is the year, and YYYY that of the week.");
            case 'V' or 'z' or 'O' or 'X' or 'x' or 'Z':
                return Zone();
            case 'S':
                return Number('n', count, count, 0, digits => digits * (long)Math.Pow(10, 9 - count));
            case 'y' or 'u':
                return count == 2
                    ? Number('y', 2, 2, 0, year => 2000 + year)
                    : Number('y', count, count > 3 ? count : MaxDigits, reserved, year => year);
            case 'Q' or 'q' when count > 2:
                return Take("Q") && Number('Q', 1, 1, 0, quarter => quarter);
            default:
                return Number(
                    letter == 'L' ? 'M' : letter == 'q' ? 'Q' : letter, count, part.FixedDigits > 0 ? count : MaxDigits, reserved, value => value);
        }
    }

    private bool Take(string wanted)
    {
        if (string.Compare(text, _at, wanted, 0, wanted.Length, StringComparison.OrdinalIgnoreCase) != 0)
        {
            return false;
        }

        _at += wanted.Length;
        return true;
    }

    private bool Name(char field, Func<int, string> name, int first, int last)
    {
        for (var index = first; index <= last; index++)
        {
            if (Take(name(index)))
            {
                return Set(field, index);
            }
        }

        return false;
    }

    private bool Number(char field, int least, int max, int reserved, Func<long, long> convert)
    {
        var count = 0;
        while (count < MaxDigits && count < max + reserved && _at + count < text.Length && char.IsAsciiDigit(text[_at + count]))
        {
            count++;
        }

        count = Math.Min(max, count - reserved);
        if (count < least)
        {
            return false;
        }

        var value = long.Parse(text.AsSpan(_at, count), CultureInfo.InvariantCulture);
        _at += count;
        return Set(field, convert(value));
    }

    private bool Zone()
    {
        var end = _at;
        while (end < text.Length && (char.IsAsciiLetterOrDigit(text[end]) || text[end] is '+' or '-' or ':' or '/' or '_'))
        {
            end++;
        }

        if (end == _at)
        {
            return false;
        }

        _zone = TimeZones.OfText(text[_at..end]);
        _at = end;
        return true;
    }

    /// <summary>Sets a field. If a field occurs twice, both values must be equal.</summary>
    private bool Set(char field, long value) => _fields.TryAdd(field, value) || _fields[field] == value;
}
