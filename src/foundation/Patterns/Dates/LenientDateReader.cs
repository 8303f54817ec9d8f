using System.Collections.Immutable;
using System.Globalization;

namespace Milena.Patterns;

/// <summary>
/// Parses a date leniently, like Java's SimpleDateFormat. A number may have any width, and an out-of-range value rolls
/// over into the next larger field.
/// </summary>
internal sealed class LenientDateReader(string text)
{
    /// <summary>
    /// A two-digit year is placed in the 100-year window that ends this many years from now.
    /// </summary>
    private const int YearsAhead = 20;

    private static readonly string[] UtcNames = ["UTC", "GMT", "UT", "Z"];

    /// <summary>
    /// The parsed values by pattern letter. 'Z' is the UTC offset in minutes; 'a' is 0 for AM, 1 for PM.
    /// </summary>
    private readonly Dictionary<char, long> _fields = new(capacity: 8);
    private int _position;

    public bool TryRead(ImmutableArray<PatternPart> parts, out DateTime utc)
    {
        utc = default;
        for (var i = 0; i < parts.Length; i++)
        {
            // If another field follows directly, a field has only as many digits as letters.
            var part = parts[i];
            var isFixedWidth = i + 1 < parts.Length && parts[i + 1].IsField;
            var isMatch = part.IsField ? TryReadField(part.Letter, part.Count, isFixedWidth) : TrySkip(part.Text);
            if (!isMatch)
            {
                return false;
            }
        }

        return TryResolveTime(out utc);
    }

    private bool TrySkip(string literal)
    {
        if (string.CompareOrdinal(text, _position, literal, 0, literal.Length) != 0)
        {
            return false;
        }

        _position += literal.Length;
        return true;
    }

    /// <param name="isFixedWidth">Whether the field has no more digits than <paramref name="count"/>.</param>
    private bool TryReadField(char letter, int count, bool isFixedWidth)
    {
        while (_position < text.Length && text[_position] is ' ' or '\t')
        {
            _position++;
        }

        var names = CultureInfo.InvariantCulture.DateTimeFormat;
        switch (letter)
        {
            case 'M' or 'L' when count > 2:
                if (!TryReadName(
                    [.. names.MonthNames.Take(12), .. names.AbbreviatedMonthNames.Take(12)], out var month))
                {
                    return false;
                }

                _fields['M'] = (month % 12) + 1;
                return true;
            case 'E':
                return TryReadName([.. names.DayNames, .. names.AbbreviatedDayNames], out _);
            case 'a':
                if (!TryReadName(["AM", "PM"], out var halfOfDay))
                {
                    return false;
                }

                _fields['a'] = halfOfDay;
                return true;
            case 'G':
                return TryReadName(["AD", "Anno Domini"], out _);
            case 'z' or 'Z' or 'X':
                return TryReadZone();
        }

        var start = _position;
        var maxLength = isFixedWidth ? count : int.MaxValue;
        if (!TryReadNumber(maxLength, out var number))
        {
            return false;
        }

        var hasTwoDigits = _position - start == 2 && number >= 0;
        if (letter == 'y' && count <= 2 && hasTwoDigits)
        {
            number = ExpandTwoDigitYear((int)number);
        }

        var field = letter == 'L' ? 'M' : letter;
        _fields[field] = number;
        return true;
    }

    /// <summary>Combines the fields. A field that is too large carries over into the next higher one.</summary>
    private bool TryResolveTime(out DateTime time)
    {
        time = default;
        // Week fields can be written but not parsed: they give no date without a day of the week.
        if (_fields.Keys.Any(letter => letter is 'Y' or 'w' or 'W' or 'F'))
        {
            return false;
        }

        try
        {
            var monthsSinceYear1 = checked((int)((12 * (GetField('y', 1970) - 1)) + GetField('M', 1) - 1));
            time = new DateTime(1, 1, 1, 0, 0, 0, DateTimeKind.Utc)
                .AddMonths(monthsSinceYear1)
                .AddDays(GetField('D', GetField('d', 1)) - 1)
                .AddHours(ResolveHour())
                .AddMinutes(GetField('m', 0) - GetField('Z', 0))
                .AddSeconds(GetField('s', 0))
                .AddMilliseconds(GetField('S', 0));
            return true;
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or OverflowException)
        {
            return false;
        }
    }

    private static int ExpandTwoDigitYear(int twoDigits)
    {
        var latest = DateTime.UtcNow.Year + YearsAhead;
        var year = latest - (latest % 100) + twoDigits;
        return year > latest ? year - 100 : year;
    }

    private long GetField(char letter, long defaultValue) => _fields.GetValueOrDefault(letter, defaultValue);

    private long ResolveHour()
    {
        if (_fields.TryGetValue('H', out var hour))
        {
            return hour;
        }

        if (_fields.TryGetValue('k', out hour))
        {
            return hour == 24 ? 0 : hour;
        }

        if (!_fields.TryGetValue('K', out hour))
        {
            var clockHour = GetField('h', 0);
            hour = clockHour == 12 ? 0 : clockHour;
        }

        return hour + (12 * GetField('a', 0));
    }

    private bool IsNext(char character) => _position < text.Length && text[_position] == character;

    private bool TryReadNumber(int maxLength, out long number)
    {
        var start = _position;
        var end = IsNext('-') ? _position + 1 : _position;
        while (end < text.Length && end - start < maxLength && char.IsAsciiDigit(text[end]))
        {
            end++;
        }

        _position = end;
        return long.TryParse(
            text.AsSpan(start, end - start), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);
    }

    private bool TryReadName(string[] names, out int index)
    {
        index = Array.FindIndex(
            names,
            name => string.Compare(text, _position, name, 0, name.Length, StringComparison.OrdinalIgnoreCase) == 0);
        if (index < 0)
        {
            return false;
        }

        _position += names[index].Length;
        return true;
    }

    /// <summary>Reads a name of UTC, an offset (+01:00, +0100 or +01), or a name followed by an offset.</summary>
    private bool TryReadZone()
    {
        var hasUtcName = TryReadName(UtcNames, out _);
        if (!IsNext('+') && !IsNext('-'))
        {
            if (hasUtcName)
            {
                _fields['Z'] = 0;
            }

            return hasUtcName;
        }

        var sign = IsNext('-') ? -1 : 1;
        _position++;
        if (!TryReadNumber(2, out var hours))
        {
            return false;
        }

        if (IsNext(':'))
        {
            _position++;
        }

        if (!TryReadNumber(2, out var minutes))
        {
            minutes = 0;
        }

        _fields['Z'] = sign * ((60 * hours) + minutes);
        return true;
    }
}
