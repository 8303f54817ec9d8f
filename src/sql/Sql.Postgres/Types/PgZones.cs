using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Patterns;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// Resolves PostgreSQL time zone names, and converts timestamps (in microseconds) between local time and UTC.
/// </summary>
internal static partial class PgZones
{
    /// <summary>The largest UTC offset that <see cref="TimeZoneInfo"/> accepts.</summary>
    private const int MaxOffsetMinutes = 14 * 60;

    /// <summary>Minutes east of UTC. An abbreviation has the same offset all year.</summary>
    public static readonly IReadOnlyDictionary<string, int> Abbreviations =
        ("UTC=0 GMT=0 Z=0 UT=0 WET=0 WEST=60 BST=60 CET=60 CEST=120 EET=120 EEST=180 MSK=180 IST=120 HKT=480 SGT=480 JST=540 KST=540 AEST=600 "
            + "AEDT=660 NZST=720 NZDT=780 BRT=-180 AST=-240 EST=-300 EDT=-240 CST=-360 CDT=-300 MST=-420 MDT=-360 PST=-480 PDT=-420 HST=-600")
        .Split(' ')
        .Select(text => text.Split('='))
        .ToDictionary(
            items => items[0],
            items => int.Parse(items[1], CultureInfo.InvariantCulture),
            StringComparer.OrdinalIgnoreCase);

    private static readonly Cache<TimeZoneInfo?> ZoneCache = new(LoadZone);

    /// <summary>
    /// Finds the zone of a session. As in POSIX, <c>UTC+2</c> and <c>+02:00</c> are west of Greenwich.
    /// </summary>
    /// <exception cref="SqlException">There is no such zone.</exception>
    public static TimeZoneInfo Find(string name) => ZoneCache.Get(name) ?? FindByAbbreviation(name)
        ?? throw SqlError.Of(SqlError.InvalidParameterValue, $"time zone \"{name}\" not recognized");

    /// <summary>
    /// Validates and normalizes a value of the setting <c>TimeZone</c>. Unlike a POSIX name, a plain number of hours or
    /// an <c>interval '…'</c> is positive east of Greenwich.
    /// </summary>
    /// <exception cref="SqlException">There is no such zone.</exception>
    public static string NormalizeSetting(string value)
    {
        if (TryParseOffset(value) is { } offset)
        {
            value = FormatPosixName(offset);
        }

        // Throws for an unknown zone.
        Find(value);
        return value;
    }

    /// <summary>
    /// Finds a zone named in a timestamp literal or function argument. Abbreviations take precedence there, so CET is a
    /// fixed offset without daylight saving time.
    /// </summary>
    public static TimeZoneInfo FindPreferringAbbreviation(string name) => FindByAbbreviation(name) ?? Find(name);

    /// <summary>The microseconds by which a zone's clocks are ahead of UTC at an instant.</summary>
    public static long OffsetAt(long utc, TimeZoneInfo zone)
    {
        if (ReferenceEquals(zone, TimeZoneInfo.Utc))
        {
            return 0;
        }

        // Instants outside .NET's range of years use the offset at the nearest end of that range.
        var ticks = Math.Clamp(utc, -719_000 * PgTimes.Day, 2_932_000 * PgTimes.Day) * TimeSpan.TicksPerMicrosecond;
        return zone.GetUtcOffset(DateTime.UnixEpoch.AddTicks(ticks)).Ticks / TimeSpan.TicksPerMicrosecond;
    }

    public static long ToLocal(long utc, TimeZoneInfo zone) =>
        PgTimes.IsInfinite(utc) ? utc : utc + OffsetAt(utc, zone);

    /// <summary>
    /// When clocks change, a skipped local time uses the earlier offset, and an ambiguous local time uses the later
    /// offset.
    /// </summary>
    public static long ToUtc(long local, TimeZoneInfo zone)
    {
        if (PgTimes.IsInfinite(local))
        {
            return local;
        }

        var before = OffsetAt(local - PgTimes.Day, zone);
        var after = OffsetAt(local + PgTimes.Day, zone);
        var isAfterTransition = before == after || OffsetAt(local - after, zone) == after;
        return isAfterTransition ? local - after : local - before;
    }

    private static Interval? TryParseOffset(string value)
    {
        if (value.StartsWith("interval", StringComparison.OrdinalIgnoreCase))
        {
            return Interval.Parse(value["interval".Length..].Trim(' ', '\''));
        }

        const NumberStyles Styles = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
        if (decimal.TryParse(value, Styles, CultureInfo.InvariantCulture, out var hours) && Math.Abs(hours) < 24)
        {
            return new Interval(0, 0, (long)(hours * PgTimes.Hour));
        }

        return null;
    }

    /// <summary>Two hours east become <c>&lt;+02&gt;-02</c>, because POSIX counts westward.</summary>
    private static string FormatPosixName(Interval offset)
    {
        var isBelowOneDay = offset is { Months: 0, Days: 0, Micros: > -PgTimes.Day and < PgTimes.Day };
        if (!isBelowOneDay || offset.Micros % PgTimes.Minute != 0)
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                $"the offset of a time zone has only hours and minutes, and not {offset}");
        }

        var isoOffset = PgTimeTexts.FormatOffset(offset.Micros);
        var posixSign = offset.Micros < 0 ? '+' : '-';
        return $"<{isoOffset}>{posixSign}{isoOffset[1..]}";
    }

    private static TimeZoneInfo? FindByAbbreviation(string name) =>
        Abbreviations.TryGetValue(name, out var minutes) ? CreateFixedOffsetZone(name, minutes) : null;

    private static TimeZoneInfo? CreateFixedOffsetZone(string name, int minutes) => Math.Abs(minutes) switch
    {
        0 => TimeZoneInfo.Utc,
        <= MaxOffsetMinutes => TimeZoneInfo.CreateCustomTimeZone(name, TimeSpan.FromMinutes(minutes), name, name),
        _ => null,
    };

    private static TimeZoneInfo? LoadZone(string name)
    {
        if (Posix().Match(name) is { Success: true, Groups: var parts })
        {
            var minutes = (int.Parse(parts[2].ValueSpan, CultureInfo.InvariantCulture) * 60)
                + int.Parse("0" + parts[3], CultureInfo.InvariantCulture);
            return CreateFixedOffsetZone(name, parts[1].Value == "-" ? minutes : -minutes);
        }

        // WET is also the name of a zone that has summer time.
        var hasZeroOffset = Abbreviations.TryGetValue(name, out var offset) && offset == 0;
        if (hasZeroOffset && !name.Equals("WET", StringComparison.OrdinalIgnoreCase))
        {
            return TimeZoneInfo.Utc;
        }

        try
        {
            return TimeZones.Find(name);
        }
        catch (FormatException)
        {
            return TimeZoneInfo.GetSystemTimeZones()
                .FirstOrDefault(zone => zone.Id.Equals(name, StringComparison.OrdinalIgnoreCase));
        }
    }

    /// <summary>
    /// Matches a POSIX zone such as <c>UTC+2</c>. The groups are the sign, the hours and the minutes.
    /// </summary>
    [GeneratedRegex("^(?:[A-Za-z]{3}|<[^>]*>)?([+-]?)([0-9]{1,2})(?::([0-5][0-9])(?::00)?)?$")]
    private static partial Regex Posix();
}
