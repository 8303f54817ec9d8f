using System.Collections.Immutable;
using System.Text;

namespace Milena.Patterns;

/// <summary>The Java library that gives the letters of a pattern their meaning.</summary>
public enum DateDialect
{
    /// <summary><c>java.time.format.DateTimeFormatter</c>.</summary>
    DateTimeFormatter,

    /// <summary><c>java.text.SimpleDateFormat</c>.</summary>
    SimpleDateFormat,

    /// <summary>Joda-Time, for writing only. <c>Y</c> is the calendar year there, not the week year.</summary>
    Joda,
}

/// <summary>The fields that a value has.</summary>
[Flags]
public enum TimeFields
{
    /// <summary>Year, month and day.</summary>
    Date = 1,

    /// <summary>The time of day.</summary>
    Time = 2,

    /// <summary>A time zone or an offset from UTC.</summary>
    Zone = 4,

    /// <summary>Date, time and zone.</summary>
    All = Date | Time | Zone,
}

/// <summary>
/// A date and time pattern such as <c>yyyy-MM-dd'T'HH:mm:ss.SSSX</c>, with English names. Threads may share it.
/// </summary>
public sealed class DatePattern
{
    private const long StartOfYear1Ms = -62_135_596_800_000;
    private const long StartOfYear10000Ms = 253_402_300_800_000;

    private const string TimeLetters = "ahKkHmsSAnN";
    private const string ZoneLetters = "VzOXxZ";
    private const string JodaLetters = "GCYyxwMdDeEaHkKhmsSZ";
    private const string SimpleDateFormatLetters = "GyYMLwWDdFEuaHkKhmsSzZ";

    private readonly string _text;
    private readonly DateDialect _dialect;
    private readonly TimeFields _fields;

    /// <summary>Parses a pattern such as <c>yyyy-MM-dd</c>.</summary>
    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public DatePattern(string pattern, DateDialect dialect)
    {
        _text = pattern;
        _dialect = dialect;
        Parts = PatternPart.Split(pattern, dialect);
        _fields = ValidateParts(Parts);
    }

    /// <summary>The pattern's fields and literal texts, in their order.</summary>
    public ImmutableArray<PatternPart> Parts { get; }

    /// <summary>Formats a time using its own offset. Zone name fields are always written as UTC.</summary>
    public string Format(DateTimeOffset time) => FormatLocalTime(time.DateTime, time.Offset, zone: null);

    /// <summary>Formats a timestamp as a local time in the given zone.</summary>
    /// <param name="ms">Milliseconds since 1970 in UTC.</param>
    /// <exception cref="FormatException">
    /// The pattern has a field that the value does not have, or the time is out of range.
    /// </exception>
    public string Format(long ms, TimeZoneInfo zone, TimeFields fields = TimeFields.All)
    {
        RequireOnlyFields(fields);
        if (ms is < StartOfYear1Ms or >= StartOfYear10000Ms)
        {
            throw new FormatException($"{ms} is no time between the years 1 and 9999.");
        }

        var utc = DateTime.UnixEpoch.AddTicks(ms * TimeSpan.TicksPerMillisecond);
        var offset = zone.GetUtcOffset(utc);
        if (ms + (long)offset.TotalMilliseconds is < StartOfYear1Ms or >= StartOfYear10000Ms)
        {
            throw new FormatException($"{ms} is no time between the years 1 and 9999 in the zone {zone.Id}.");
        }

        return FormatLocalTime(utc + offset, offset, zone);
    }

    /// <summary>
    /// Parses a time as SimpleDateFormat does: trailing text is ignored, and the 32nd of a month is in the next month.
    /// </summary>
    /// <param name="utc">The parsed time in UTC. A text without a zone is assumed to be in UTC.</param>
    public bool TryReadSimple(string text, out DateTime utc) => new LenientDateReader(text).TryRead(Parts, out utc);

    /// <summary>
    /// Parses a timestamp as DateTimeFormatter does. Fields that the text omits are taken from 1970-01-01T00:00.
    /// </summary>
    /// <param name="zone">The zone to use if the text names none.</param>
    /// <param name="isLenient">
    /// Whether trailing text is allowed and dates roll over, so that February 30 is March 2.
    /// </param>
    /// <returns>Milliseconds since 1970 in UTC.</returns>
    /// <exception cref="FormatException">The text does not match the pattern.</exception>
    public long Read(string text, TimeZoneInfo zone, bool isLenient = false) =>
        ParseFields(text, isLenient).Resolve(zone, isLenient);

    /// <summary>Reads the date of a text.</summary>
    /// <returns>Days since 1970, whatever the zone of the text.</returns>
    /// <exception cref="FormatException">The text does not match the pattern, or has no complete date.</exception>
    public int ReadDate(string text) => ParseFields(text, isLenient: false).ResolveDate();

    /// <summary>Reads the time of day of a text.</summary>
    /// <returns>Milliseconds since midnight.</returns>
    /// <exception cref="FormatException">The text does not match the pattern, or has no complete time.</exception>
    public int ReadTime(string text)
    {
        RequireOnlyFields(TimeFields.Time);
        return ParseFields(text, isLenient: false).ResolveTime();
    }

    private string FormatLocalTime(DateTime local, TimeSpan offset, TimeZoneInfo? zone) =>
        new DateWriter(_dialect, local, offset, zone).Write(Parts, new StringBuilder(_text.Length)).ToString();

    private StrictDateReader ParseFields(string text, bool isLenient)
    {
        var reader = new StrictDateReader(text);
        var isMatch = reader.Read(Parts);
        var hasExcessText = !isLenient && !reader.IsAtEnd;
        if (!isMatch || hasExcessText)
        {
            throw new FormatException($"'{text}' does not look like {_text}.");
        }

        return reader;
    }

    private void RequireOnlyFields(TimeFields allowed)
    {
        if ((_fields & ~allowed) != 0)
        {
            throw new FormatException($"The pattern {_text} has fields that a {allowed} lacks.");
        }
    }

    /// <returns>The fields that the parts need.</returns>
    private TimeFields ValidateParts(ImmutableArray<PatternPart> parts)
    {
        TimeFields fields = default;
        foreach (var part in parts)
        {
            fields |= part.IsField ? ValidateField(part) : ValidateParts(part.Parts);
        }

        return fields;
    }

    private TimeFields ValidateField(PatternPart part)
    {
        var maxLetters = GetMaxLetters(part.Letter);
        if (maxLetters == 0)
        {
            throw new FormatException(
                $"The pattern {_text} has the unknown letter {part.Letter}. Put texts in quotes: 'year'=yyyy");
        }

        if (part.Count > maxLetters || part is { Letter: 'V', Count: 1 })
        {
            throw new FormatException($"The pattern {_text} has the field {part.Letter} with {part.Count} letters.");
        }

        if (TimeLetters.Contains(part.Letter, StringComparison.Ordinal))
        {
            return TimeFields.Time;
        }

        return ZoneLetters.Contains(part.Letter, StringComparison.Ordinal) ? TimeFields.Zone : TimeFields.Date;
    }

    /// <returns>
    /// The maximum repeat count of a pattern letter, or 0 if the dialect does not support the letter.
    /// </returns>
    private int GetMaxLetters(char letter) => (_dialect, letter) switch
    {
        (DateDialect.Joda, _) when JodaLetters.Contains(letter, StringComparison.Ordinal) => int.MaxValue,
        (DateDialect.SimpleDateFormat, 'X') => 3,
        (DateDialect.SimpleDateFormat, _) when SimpleDateFormatLetters.Contains(letter, StringComparison.Ordinal) =>
            int.MaxValue,
        (DateDialect.Joda or DateDialect.SimpleDateFormat, _) => 0,
        (_, 'a' or 'W') => 1,
        (_, 'd' or 'H' or 'h' or 'K' or 'k' or 'm' or 's' or 'w' or 'V') => 2,
        (_, 'D' or 'z') => 3,
        (_, 'O') => 4,
        (_, 'M' or 'L' or 'E' or 'e' or 'c' or 'G' or 'Q' or 'q' or 'X' or 'x' or 'Z') => 5,
        (_, 'S') => 9,
        (_, 'y' or 'u' or 'Y' or 'A' or 'n' or 'N') => 19,
        _ => 0,
    };
}
