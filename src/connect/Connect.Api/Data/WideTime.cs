using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connect.Api;

/// <summary>
/// A date and time in any year. Kafka's types and databases allow a wider range of years than <see cref="DateTime"/>.
/// </summary>
/// <remarks>The calendar is that of ISO 8601: Gregorian at all times, and the year 0 is 1 BC.</remarks>
/// <param name="Ticks">Since 1970, in units of 100 nanoseconds.</param>
public readonly partial record struct WideTime(Int128 Ticks)
{
    /// <summary>
    /// The calendar repeats after 400 years, so <see cref="DateTime"/> can do the arithmetic for every year.
    /// </summary>
    private const int YearsPerCycle = 400;
    private const int DaysPerCycle = 146_097;
    private const long TicksPerCycle = DaysPerCycle * TimeSpan.TicksPerDay;

    // DateTime.MinValue and DateTime.MaxValue, in ticks since 1970.
    private const long FirstTicks = -719_162 * TimeSpan.TicksPerDay;
    private const long LastTicks = (2_932_897 * TimeSpan.TicksPerDay) - 1;

    /// <summary>PostgreSQL's <c>infinity</c>, with the value that its Java driver and Debezium give it.</summary>
    public static WideTime Infinity { get; } = OfMilliseconds(9_223_372_036_825_200_000);

    /// <summary>PostgreSQL's <c>-infinity</c>, with the value that its Java driver and Debezium give it.</summary>
    public static WideTime MinusInfinity { get; } = OfMilliseconds(-9_223_372_036_832_400_000);

    /// <summary>Whether this is <see cref="Infinity"/> or <see cref="MinusInfinity"/>.</summary>
    public bool IsInfinite => this == Infinity || this == MinusInfinity;

    /// <summary>Whether the year is between 1 and 9999.</summary>
    public bool FitsDateTime => Ticks >= FirstTicks && Ticks <= LastTicks;

    /// <summary>The closest time that a <see cref="DateTime"/> holds, marked as UTC.</summary>
    public DateTime Clamped => new((long)Int128.Clamp(Ticks, FirstTicks, LastTicks) - FirstTicks, DateTimeKind.Utc);

    /// <summary>
    /// This time, shifted by whole 400-year cycles into the range of <see cref="DateTime"/>. Only the year changes.
    /// </summary>
    public DateTime Folded => new WideTime(Ticks - ((Int128)Cycles * TicksPerCycle)).Clamped;

    /// <summary>The year, which may lie outside 1 to 9999.</summary>
    public long Year => Folded.Year + (Cycles * YearsPerCycle);

    /// <summary>Days since 1970, rounded down. The infinities map to the minimum and maximum int32.</summary>
    public int Days => IsInfinite ? int.CreateSaturating(Ticks) : checked((int)Count(TimeSpan.TicksPerDay));

    /// <summary>Milliseconds since 1970, rounded down.</summary>
    public long Milliseconds => checked((long)Count(TimeSpan.TicksPerMillisecond));

    /// <summary>The number of 400-year cycles to subtract to reach the range of <see cref="DateTime"/>.</summary>
    private long Cycles
    {
        get
        {
            if (Ticks > LastTicks)
            {
                return (long)(((Ticks - LastTicks - 1) / TicksPerCycle) + 1);
            }

            if (Ticks < FirstTicks)
            {
                return (long)(((Ticks - FirstTicks + 1) / TicksPerCycle) - 1);
            }

            return 0;
        }
    }

    /// <summary>Converts without loss. The time's kind is ignored.</summary>
    public static implicit operator WideTime(DateTime time) => new(time.Ticks + FirstTicks);

    /// <summary>A time that much later. An infinite time stays as it is.</summary>
    public static WideTime operator +(WideTime time, TimeSpan span) =>
        time.IsInfinite ? time : new(time.Ticks + span.Ticks);

    /// <summary>A time that much earlier. An infinite time stays as it is.</summary>
    public static WideTime operator -(WideTime time, TimeSpan span) => time + -span;

    /// <summary>The start of a day, given by its number.</summary>
    /// <param name="days">Since 1970. The limits of an int32 stand for the infinite times.</param>
    public static WideTime OfDays(int days) => days switch
    {
        int.MaxValue => Infinity,
        int.MinValue => MinusInfinity,
        _ => new((Int128)days * TimeSpan.TicksPerDay),
    };

    /// <summary>The time that a number of milliseconds stands for.</summary>
    /// <param name="milliseconds">Since 1970.</param>
    public static WideTime OfMilliseconds(long milliseconds) =>
        new((Int128)milliseconds * TimeSpan.TicksPerMillisecond);

    /// <summary>The start of a day of the Gregorian calendar.</summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such day.</exception>
    public static WideTime OfDate(int year, int month, int day)
    {
        // The remainder may be zero or negative; one cycle later it is a year that DateTime accepts.
        var (cycles, yearInCycle) = Math.DivRem(year, YearsPerCycle);
        WideTime foldedDate = new DateTime(yearInCycle + YearsPerCycle, month, day);
        return new(foldedDate.Ticks + ((Int128)(cycles - 1) * TicksPerCycle));
    }

    /// <summary>
    /// The time that a value of <see cref="LogicalTypes.Date"/> or <see cref="LogicalTypes.Timestamp"/> stands for.
    /// </summary>
    /// <returns>Null for other values.</returns>
    public static WideTime? Of(Schema? schema, object? value) => value switch
    {
        DateTime time => (WideTime)time,
        DateOnly date => (WideTime)date.ToDateTime(TimeOnly.MinValue),
        int days when schema?.Name == LogicalTypes.Date => OfDays(days),
        long milliseconds when schema?.Name == LogicalTypes.Timestamp => OfMilliseconds(milliseconds),
        _ => default(WideTime?),
    };

    /// <summary>
    /// Reads ISO 8601 and PostgreSQL's form of it: <c>+20000-01-31T23:59:59.5Z</c>, <c>0044-03-15 BC</c>,
    /// <c>infinity</c>.
    /// </summary>
    /// <param name="time">The time as written in the text; the offset is not applied.</param>
    /// <param name="offset">The distance from UTC; null where the text has none.</param>
    public static bool TryParse(string text, out WideTime time, out TimeSpan? offset)
    {
        time = text switch { "infinity" => Infinity, "-infinity" => MinusInfinity, _ => default };
        offset = null;
        var match = Written().Match(text);
        if (!match.Success)
        {
            return time.IsInfinite;
        }

        var year = match.Groups["bc"].Success ? 1 - ParseGroup("year") : ParseGroup("year");
        var month = ParseGroup("month");
        var day = ParseGroup("day");
        if (month is < 1 or > 12
            || day < 1
            || day > DateTime.DaysInMonth((year % YearsPerCycle) + YearsPerCycle, month))
        {
            return false;
        }

        // Seven fractional digits of a second give the number of ticks.
        var fraction = int.Parse(
            match.Groups["fraction"].Value.PadRight(7, '0').AsSpan(0, 7), CultureInfo.InvariantCulture);
        time = OfDate(year, month, day) + new TimeSpan(ParseGroup("hour"), ParseGroup("minute"), ParseGroup("second"))
            + new TimeSpan(fraction);
        if (match.Groups["zone"] is { Success: true, Value: var zone })
        {
            var sign = zone[0] == '-' ? -1 : 1;
            offset = new TimeSpan(ParseGroup("hours"), ParseGroup("minutes"), 0) * sign;
        }

        return true;

        int ParseGroup(string name)
        {
            var group = match.Groups[name];
            return group.Success ? int.Parse(group.ValueSpan, CultureInfo.InvariantCulture) : 0;
        }
    }

    /// <summary>Whole units since 1970, rounded down.</summary>
    public Int128 Count(long ticksPerUnit) => (Ticks < 0 ? Ticks - ticksPerUnit + 1 : Ticks) / ticksPerUnit;

    /// <summary>The value for a field of <see cref="LogicalTypes.Date"/>.</summary>
    public object ToDate() => FitsDateTime ? DateOnly.FromDateTime(Clamped) : Days;

    /// <summary>The value for a field of <see cref="LogicalTypes.Timestamp"/>.</summary>
    public object ToTimestamp() => FitsDateTime ? Clamped : Milliseconds;

    /// <summary>
    /// Formats the date as ISO 8601, with a sign before years that need one, or as <c>infinity</c> or <c>-infinity</c>.
    /// </summary>
    /// <param name="timeFormat">A format of <see cref="DateTime"/> for what follows the date.</param>
    public string ToString(string timeFormat)
    {
        if (IsInfinite)
        {
            return Ticks > 0 ? "infinity" : "-infinity";
        }

        var sign = Year > 9999 ? "+" : "";
        var afterYear = Folded.ToString($"-MM-dd{timeFormat}", CultureInfo.InvariantCulture);
        return string.Create(CultureInfo.InvariantCulture, $"{sign}{Year:0000}{afterYear}");
    }

    /// <summary>The date and time in the form of ISO 8601, without a zone.</summary>
    public override string ToString() => ToString("'T'HH:mm:ss.FFFFFFF");

    [GeneratedRegex(
        @"^(?<year>[+-]?[0-9]{4,9})-(?<month>[0-9]{2})-(?<day>[0-9]{2})"
        + @"([T ](?<hour>[01][0-9]|2[0-3]):(?<minute>[0-5][0-9])(:(?<second>[0-5][0-9])(\.(?<fraction>[0-9]+))?)?)?"
        + @"(?<zone>Z|[+-](?<hours>[01][0-9])(:?(?<minutes>[0-5][0-9]))?)?(?<bc> BC)?\z",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Written();
}
