using System.Collections.Immutable;
using System.Globalization;

namespace Milena.Patterns;

/// <summary>
/// Parses a date strictly, like Java's DateTimeFormatter, which checks the width and range of each field.
/// </summary>
internal sealed class StrictDateReader(string text)
{
    private const int MaxDigits = 18;
    private const long MsPerDay = 86_400_000;
    private const long NanosPerMs = 1_000_000;

    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    /// <summary>The parsed values by pattern letter.</summary>
    private Dictionary<char, long> _fields = [];
    private TimeZoneInfo? _zone;
    private int _position;

    public bool IsAtEnd => _position == text.Length;

    /// <returns>Whether the text continues with these parts.</returns>
    public bool Read(ImmutableArray<PatternPart> parts)
    {
        for (var i = 0; i < parts.Length; i++)
        {
            if (parts[i].Letter == PatternPart.SectionMarker)
            {
                // Save the state, so that it can be restored if the optional section does not match.
                var savedFields = new Dictionary<char, long>(_fields);
                var savedZone = _zone;
                var savedPosition = _position;
                if (!Read(parts[i].Parts))
                {
                    _fields = savedFields;
                    _zone = savedZone;
                    _position = savedPosition;
                }
            }
            else if (!TryReadPart(parts[i], CountFixedDigitsFrom(parts, i + 1)))
            {
                return false;
            }
        }

        return true;
    }

    /// <param name="isLenient">
    /// Whether months and days that are too large roll over into the next year or month.
    /// </param>
    /// <exception cref="FormatException">There is no such date or time.</exception>
    public long Resolve(TimeZoneInfo zone, bool isLenient)
    {
        var local = ComputeDate(isLenient).AddMilliseconds(ComputeMsOfDay());
        var utc = TimeZones.ToUtc(local, _zone ?? zone);
        return (long)(utc - DateTime.UnixEpoch).TotalMilliseconds;
    }

    /// <returns>Days since 1970. The text must contain a complete date.</returns>
    /// <exception cref="FormatException">There is no such date.</exception>
    public int ResolveDate()
    {
        var hasDay = HasField('D') || (HasField('M') && HasField('d'));
        if (!HasField('y') || !hasDay)
        {
            throw new FormatException($"'{text}' has no whole date.");
        }

        // The time is not used, but its fields must be in range.
        _ = ComputeMsOfDay();
        return (ComputeDate(isLenient: false) - DateTime.UnixEpoch).Days;
    }

    /// <returns>Milliseconds since midnight. The text must contain at least the hour.</returns>
    /// <exception cref="FormatException">There is no such time.</exception>
    public int ResolveTime()
    {
        if (!HasCompleteTime())
        {
            throw new FormatException($"'{text}' has no whole time of day.");
        }

        return (int)ComputeMsOfDay();
    }

    private static int CountFixedDigitsFrom(ImmutableArray<PatternPart> parts, int index)
    {
        var digits = 0;
        for (var i = index; i < parts.Length && parts[i].FixedDigits > 0; i++)
        {
            digits += parts[i].FixedDigits;
        }

        return digits;
    }

    private bool HasCompleteTime()
    {
        // 'A' and 'N' are the milliseconds and nanoseconds since midnight, so either alone is a complete time.
        if (HasField('A') || HasField('N'))
        {
            return true;
        }

        var hasAmPmHour = HasField('a') && (HasField('h') || HasField('K'));
        var hasHour = HasField('H') || HasField('k') || hasAmPmHour;
        var skipsMinute = !HasField('m') && (HasField('s') || HasField('n'));
        return hasHour && !skipsMinute;
    }

    private bool HasField(char letter) => _fields.ContainsKey(letter);

    private DateTime ComputeDate(bool isLenient)
    {
        var year = (int)GetField('y', 1, 9999, defaultValue: 1970);
        var firstMonthOfQuarter = (GetField('Q', 1, 4, defaultValue: 1) * 3) - 2;
        var maxMonth = isLenient ? 99 : 12;
        var month = (int)GetField('M', 1, maxMonth, defaultValue: firstMonthOfQuarter);
        DateTime date;
        if (HasField('D'))
        {
            var daysInYear = DateTime.IsLeapYear(year) ? 366 : 365;
            date = new DateTime(year, 1, 1).AddDays(GetField('D', 1, daysInYear, defaultValue: 1) - 1);
        }
        else if (isLenient)
        {
            date = new DateTime(year, 1, 1).AddMonths(month - 1).AddDays(GetField('d', 1, 99, defaultValue: 1) - 1);
        }
        else
        {
            // A day beyond the end of a short month is clamped to the month's last day.
            var dayOfMonth = (int)Math.Min(GetField('d', 1, 31, defaultValue: 1), DateTime.DaysInMonth(year, month));
            date = new DateTime(year, month, dayOfMonth);
        }

        if (_fields.TryGetValue('E', out var day) && (int)date.DayOfWeek != day && HasField('d'))
        {
            throw new FormatException($"'{text}' names another day of the week than the date has.");
        }

        return date;
    }

    private long ComputeMsOfDay()
    {
        // Several pattern letters can specify the same unit. Each lookup below overrides the previous result.
        var amPmHour = GetField('K', 0, 11, defaultValue: 0);
        amPmHour = GetField('h', 0, 12, defaultValue: amPmHour) % 12;
        var hour = amPmHour + (GetField('a', 0, 1, defaultValue: 0) * 12);
        hour = GetField('k', 0, 24, defaultValue: hour) % 24;
        hour = GetField('H', 0, 23, defaultValue: hour);

        var minuteOfDay = (hour * 60) + GetField('m', 0, 59, defaultValue: 0);
        var secondOfDay = (minuteOfDay * 60) + GetField('s', 0, 59, defaultValue: 0);
        var msOfDay = (secondOfDay * 1000) + (GetField('n', 0, 999_999_999, defaultValue: 0) / NanosPerMs);
        msOfDay = GetField('A', 0, MsPerDay - 1, defaultValue: msOfDay);
        var nanoOfDay = GetField('N', 0, (MsPerDay * NanosPerMs) - 1, defaultValue: msOfDay * NanosPerMs);
        return nanoOfDay / NanosPerMs;
    }

    private long GetField(char letter, long min, long max, long defaultValue)
    {
        if (!_fields.TryGetValue(letter, out var value))
        {
            return defaultValue;
        }

        if (value < min || value > max)
        {
            throw new FormatException($"'{text}' has {value} where {min} to {max} can stand.");
        }

        return value;
    }

    /// <param name="reserved">The number of digits to leave for the following fields.</param>
    private bool TryReadPart(PatternPart part, int reserved)
    {
        var letter = part.Letter;
        var count = part.Count;
        switch (letter)
        {
            case PatternPart.LiteralMarker:
                return TrySkip(part.Text);
            case 'M' or 'L' when count == 3:
                return TryReadName('M', Names.GetAbbreviatedMonthName, 1, 12);
            case 'M' or 'L' when count > 3:
                return TryReadName('M', Names.GetMonthName, 1, 12);
            case 'E' or 'e' or 'c' when count < 4:
                return TryReadName('E', index => Names.GetAbbreviatedDayName((DayOfWeek)index), 0, 6);
            case 'E' or 'e' or 'c':
                return TryReadName('E', index => Names.GetDayName((DayOfWeek)index), 0, 6);
            case 'a':
                return TryReadName('a', index => index == 0 ? "AM" : "PM", 0, 1);
            case 'G':
                return TrySkip(count == 4 ? "Anno Domini" : "AD");
            case 'Y' or 'w' or 'W':
                throw new FormatException("Texts are not read by weeks; yyyy is the year, and YYYY that of the week.");
            case 'V' or 'z' or 'O' or 'X' or 'x' or 'Z':
                return TryReadZone();
            case 'S':
                // Scale the fraction of a second to nanoseconds, which have nine digits.
                return TryReadNumber('n', count, count, reserved: 0, digits => digits * (long)Math.Pow(10, 9 - count));
            case 'y' or 'u' when count == 2:
                return TryReadNumber('y', minDigits: 2, maxDigits: 2, reserved: 0, year => 2000 + year);
            case 'y' or 'u':
                var maxYearDigits = count > 3 ? count : MaxDigits;
                return TryReadNumber('y', count, maxYearDigits, reserved, year => year);
            case 'Q' or 'q' when count > 2:
                return TrySkip("Q") && TryReadNumber('Q', minDigits: 1, maxDigits: 1, reserved: 0, quarter => quarter);
            default:
                var field = letter switch
                {
                    'L' => 'M',
                    'q' => 'Q',
                    _ => letter,
                };
                var maxDigits = part.FixedDigits > 0 ? count : MaxDigits;
                return TryReadNumber(field, count, maxDigits, reserved, value => value);
        }
    }

    private bool TrySkip(string expected)
    {
        if (string.Compare(text, _position, expected, 0, expected.Length, StringComparison.OrdinalIgnoreCase) != 0)
        {
            return false;
        }

        _position += expected.Length;
        return true;
    }

    private bool TryReadName(char field, Func<int, string> getName, int first, int last)
    {
        for (var index = first; index <= last; index++)
        {
            if (TrySkip(getName(index)))
            {
                return TrySetField(field, index);
            }
        }

        return false;
    }

    private bool TryReadNumber(char field, int minDigits, int maxDigits, int reserved, Func<long, long> convert)
    {
        var count = 0;
        var limit = Math.Min(MaxDigits, maxDigits + reserved);
        while (count < limit && _position + count < text.Length && char.IsAsciiDigit(text[_position + count]))
        {
            count++;
        }

        count = Math.Min(maxDigits, count - reserved);
        if (count < minDigits)
        {
            return false;
        }

        var value = long.Parse(text.AsSpan(_position, count), CultureInfo.InvariantCulture);
        _position += count;
        return TrySetField(field, convert(value));
    }

    private bool TryReadZone()
    {
        var end = _position;
        while (end < text.Length
            && (char.IsAsciiLetterOrDigit(text[end]) || text[end] is '+' or '-' or ':' or '/' or '_'))
        {
            end++;
        }

        if (end == _position)
        {
            return false;
        }

        _zone = TimeZones.FindByNameOrAbbreviation(text[_position..end]);
        _position = end;
        return true;
    }

    /// <summary>Sets a field. If a field occurs twice, both values must be equal.</summary>
    private bool TrySetField(char field, long value) => _fields.TryAdd(field, value) || _fields[field] == value;
}
