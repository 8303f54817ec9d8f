using System.Collections.Immutable;
using System.Globalization;

namespace Milena.Patterns;

/// <summary>Reads a text by the parts of a pattern as SimpleDateFormat does: fields have any width, and carry over.</summary>
internal sealed class LenientDateReader(string text)
{
    /// <summary>A two-digit year is at most this many years in the future, and otherwise in the past, within one century.</summary>
    private const int YearsAhead = 20;

    private static readonly string[] Zones = ["UTC", "GMT", "UT", "Z"];

    private readonly Dictionary<char, long> _fields = new(capacity: 8);
    private int _at;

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

        return TryFinish(out utc);
    }

    private bool TrySkip(string literal)
    {
        if (string.CompareOrdinal(text, _at, literal, 0, literal.Length) != 0)
        {
            return false;
        }

        _at += literal.Length;
        return true;
    }

    /// <param name="isFixedWidth">Whether the field has no more digits than <paramref name="count"/>.</param>
    private bool TryReadField(char letter, int count, bool isFixedWidth)
    {
        while (_at < text.Length && text[_at] is ' ' or '\t')
        {
            _at++;
        }

        var names = CultureInfo.InvariantCulture.DateTimeFormat;
        switch (letter)
        {
            case 'M' or 'L' when count > 2:
                if (!TryReadName([.. names.MonthNames.Take(12), .. names.AbbreviatedMonthNames.Take(12)], out var month))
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

        var start = _at;
        var maxLength = isFixedWidth ? count : int.MaxValue;
        if (!TryReadNumber(maxLength, out var number))
        {
            return false;
        }

        var hasTwoDigits = _at - start == 2 && number >= 0;
        if (letter == 'y' && count <= 2 && hasTwoDigits)
        {
            number = FullYear((int)number);
        }

        var field = letter == 'L' ? 'M' : letter;
        _fields[field] = number;
        return true;
    }

    /// <summary>Combines the fields. A field that is too large carries over into the next higher one.</summary>
    private bool TryFinish(out DateTime time)
    {
        time = default;
        // Week fields can be written but not parsed: they give no date without a day of the week.
        if (_fields.Keys.Any(letter => letter is 'Y' or 'w' or 'W' or 'F'))
        {
            return false;
        }

        try
        {
            var monthsSinceYear1 = checked((int)((12 * (Field('y', 1970) - 1)) + Field('M', 1) - 1));
            time = new DateTime(1, 1, 1, 0, 0, 0, DateTimeKind.Utc)
                .AddMonths(monthsSinceYear1)
                .AddDays(Field('D', Field('d', 1)) - 1)
                .AddHours(ResolveHour())
                .AddMinutes(Field('m', 0) - Field('Z', 0))
                .AddSeconds(Field('s', 0))
                .AddMilliseconds(Field('S', 0));
            return true;
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or OverflowException)
        {
            return false;
        }
    }

    private static int FullYear(int twoDigits)
    {
        var latest = DateTime.UtcNow.Year + YearsAhead;
        var year = latest - (latest % 100) + twoDigits;
        return year > latest ? year - 100 : year;
    }

    private long Field(char letter, long defaultValue) => _fields.GetValueOrDefault(letter, defaultValue);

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
            var clockHour = Field('h', 0);
            hour = clockHour == 12 ? 0 : clockHour;
        }

        return hour + (12 * Field('a', 0));
    }

    private bool IsNext(char character) => _at < text.Length && text[_at] == character;

    private bool TryReadNumber(int max, out long number)
    {
        var start = _at;
        var end = IsNext('-') ? _at + 1 : _at;
        while (end < text.Length && end - start < max && char.IsAsciiDigit(text[end]))
        {
            end++;
        }

        _at = end;
        return long.TryParse(text.AsSpan(start, end - start), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);
    }

    private bool TryReadName(string[] names, out int index)
    {
        index = Array.FindIndex(names, name => string.Compare(text, _at, name, 0, name.Length, StringComparison.OrdinalIgnoreCase) == 0);
        if (index < 0)
        {
            return false;
        }

        _at += names[index].Length;
        return true;
    }

    /// <summary>UTC by one of its names, or a difference to it: +01:00, +0100, +01.</summary>
    private bool TryReadZone()
    {
        var hasUtcName = TryReadName(Zones, out _);
        if (!IsNext('+') && !IsNext('-'))
        {
            if (hasUtcName)
            {
                _fields['Z'] = 0;
            }

            return hasUtcName;
        }

        var sign = IsNext('-') ? -1 : 1;
        _at++;
        if (!TryReadNumber(2, out var hours))
        {
            return false;
        }

        if (IsNext(':'))
        {
            _at++;
        }

        if (!TryReadNumber(2, out var minutes))
        {
            minutes = 0;
        }

        _fields['Z'] = sign * ((60 * hours) + minutes);
        return true;
    }
}
