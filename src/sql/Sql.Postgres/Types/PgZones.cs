using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Patterns;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Types;

/// <summary>Time zones by PostgreSQL's names, and conversions of microseconds between them and UTC.</summary>
internal static partial class PgZones
{
    /// <summary>Minutes east of UTC. An abbreviation has the same offset all year.</summary>
    public static readonly IReadOnlyDictionary<string, int> Abbreviations =
        ("UTC=0 GMT=0 Z=0 UT=0 WET=0 WEST=60 BST=60 CET=60 CEST=120 EET=120 EEST=180 MSK=180 IST=120 HKT=480 SGT=480 JST=540 KST=540 AEST=600 "
            + "AEDT=660 NZST=720 NZDT=780 BRT=-180 AST=-240 EST=-300 EDT=-240 CST=-360 CDT=-300 MST=-420 MDT=-360 PST=-480 PDT=-420 HST=-600")
        .Split(' ')
        .Select(text => text.Split('='))
        .ToDictionary(items => items[0], items => int.Parse(items[1], CultureInfo.InvariantCulture), StringComparer.OrdinalIgnoreCase);

    private static readonly Cache<TimeZoneInfo?> Known = new(Load);

    /// <summary>Finds the zone of a session. As in POSIX, <c>UTC+2</c> and <c>+02:00</c> are west of Greenwich.</summary>
    /// <exception cref="SqlException">There is no such zone.</exception>
    public static TimeZoneInfo Find(string name) => Known.Get(name) ?? OfAbbreviation(name)
        ?? throw SqlError.Of(SqlError.InvalidParameterValue, $"time zone \"{name}\" not recognized");

    /// <summary>The value of the setting <c>TimeZone</c>. A number of hours and <c>interval '…'</c> count east of Greenwich.</summary>
    /// <exception cref="SqlException">There is no such zone.</exception>
    public static string NameOfSetting(string value)
    {
        const NumberStyles Plain = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
        var east = value.StartsWith("interval", StringComparison.OrdinalIgnoreCase) ? Interval.Parse(value["interval".Length..].Trim(' ', '\''))
            : decimal.TryParse(value, Plain, CultureInfo.InvariantCulture, out var hours) && Math.Abs(hours) < 24
                ? new Interval(0, 0, (long)(hours * PgTimes.Hour))
            : null;
        if (east is not null)
        {
            value = east is { Months: 0, Days: 0, Micros: > -PgTimes.Day and < PgTimes.Day } && east.Micros % PgTimes.Minute == 0
                ? $"<{PgTimeTexts.OfOffset(east.Micros)}>{(east.Micros < 0 ? '+' : '-')}{PgTimeTexts.OfOffset(east.Micros)[1..]}"
                : throw SqlError.Of(SqlError.InvalidParameterValue, $"the offset of a time zone has only hours and minutes, and not {east}");
        }

        Find(value);
        return value;
    }

    /// <summary>Finds a zone that stands beside a time. There, CET is an offset and has no summer time.</summary>
    public static TimeZoneInfo OfTime(string name) => OfAbbreviation(name) ?? Find(name);

    /// <summary>The microseconds by which a zone's clocks are ahead of UTC at an instant.</summary>
    public static long OffsetAt(long utc, TimeZoneInfo zone)
    {
        if (ReferenceEquals(zone, TimeZoneInfo.Utc))
        {
            return 0;
        }

        // The clocks of the years that .NET lacks go as in its first and last years.
        var ticks = Math.Clamp(utc, -719_000 * PgTimes.Day, 2_932_000 * PgTimes.Day) * TimeSpan.TicksPerMicrosecond;
        return zone.GetUtcOffset(DateTime.UnixEpoch.AddTicks(ticks)).Ticks / TimeSpan.TicksPerMicrosecond;
    }

    public static long ToLocal(long utc, TimeZoneInfo zone) => PgTimes.IsInfinite(utc) ? utc : utc + OffsetAt(utc, zone);

    /// <summary>When clocks change, a skipped local time uses the earlier offset, and an ambiguous local time uses the later offset.</summary>
    public static long ToUtc(long local, TimeZoneInfo zone)
    {
        if (PgTimes.IsInfinite(local))
        {
            return local;
        }

        var before = OffsetAt(local - PgTimes.Day, zone);
        var after = OffsetAt(local + PgTimes.Day, zone);
        return local - (before == after || OffsetAt(local - after, zone) == after ? after : before);
    }

    private static TimeZoneInfo? OfAbbreviation(string name) => Abbreviations.TryGetValue(name, out var minutes) ? Fixed(name, minutes) : null;

    private static TimeZoneInfo? Fixed(string name, int minutes) => minutes == 0 ? TimeZoneInfo.Utc
        : Math.Abs(minutes) <= 14 * 60 ? TimeZoneInfo.CreateCustomTimeZone(name, TimeSpan.FromMinutes(minutes), name, name)
        : null;

    private static TimeZoneInfo? Load(string name)
    {
        if (Posix().Match(name) is { Success: true, Groups: var parts })
        {
            var minutes = (int.Parse(parts[2].ValueSpan, CultureInfo.InvariantCulture) * 60)
                + int.Parse("0" + parts[3], CultureInfo.InvariantCulture);
            return Fixed(name, parts[1].Value == "-" ? minutes : -minutes);
        }

        try
        {
            return Abbreviations.TryGetValue(name, out var offset) && offset == 0 && !name.Equals("WET", StringComparison.OrdinalIgnoreCase)
                ? TimeZoneInfo.Utc
                : TimeZones.Find(name);
        }
        catch (FormatException)
        {
            return TimeZoneInfo.GetSystemTimeZones().FirstOrDefault(zone => zone.Id.Equals(name, StringComparison.OrdinalIgnoreCase));
        }
    }

    [GeneratedRegex("^(?:[A-Za-z]{3}|<[^>]*>)?([+-]?)([0-9]{1,2})(?::([0-5][0-9])(?::00)?)?$")]
    private static partial Regex Posix();
}
