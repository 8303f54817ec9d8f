using System.Globalization;
using Milena.Platform;

namespace Milena.Connectors.Jdbc;

/// <summary>Converts between UTC and the local times that a database stores without a time zone.</summary>
/// <param name="Zone">Null if <c>db.timezone</c> is not set, which means UTC.</param>
internal sealed record WallClock(TimeZoneInfo? Zone)
{
    private static readonly TimeSpan MaxUtcOffset = TimeSpan.FromHours(14);

    private TimeZoneInfo EffectiveZone => Zone ?? TimeZoneInfo.Utc;

    /// <param name="name">A time zone id as in Java: Europe/Oslo, UTC, +02:00.</param>
    /// <exception cref="ConfigException">There is no such zone.</exception>
    public static WallClock FromZoneId(string? name)
    {
        if (string.IsNullOrWhiteSpace(name))
        {
            return new WallClock(Zone: null);
        }

        var zone = FindZone(name.Trim())
            ?? throw new ConfigException(Database.Zone, name, "Invalid time zone identifier");
        return new WallClock(zone);
    }

    public static string? FindProblem(string name) =>
        string.IsNullOrWhiteSpace(name) || FindZone(name.Trim()) is not null ? null : "Invalid time zone identifier";

    public WideTime ToUtc(WideTime time)
    {
        var localTime = DateTime.SpecifyKind(time.Folded, DateTimeKind.Unspecified);

        // The hour that clocks skip in spring is not a valid local time, but a database may hold it. Treat it as
        // standard time.
        var offset = EffectiveZone.IsInvalidTime(localTime)
            ? EffectiveZone.BaseUtcOffset
            : EffectiveZone.GetUtcOffset(localTime);
        return time - offset;
    }

    public WideTime FromUtc(WideTime moment) => moment + OffsetAt(moment);

    public TimeSpan OffsetAt(WideTime moment) => EffectiveZone.GetUtcOffset(moment.Folded);

    private static TimeZoneInfo? FindZone(string name)
    {
        var hasPrefix = name.StartsWith("GMT", StringComparison.Ordinal)
            || name.StartsWith("UTC", StringComparison.Ordinal);
        var offset = hasPrefix ? name["UTC".Length..] : name;
        if (offset is "" or "Z" or "z")
        {
            return TimeZoneInfo.Utc;
        }

        if (offset[0] is '+' or '-'
            && TimeSpan.TryParseExact(
                offset[1..], [@"hh\:mm", "hhmm", "hh", "%h"], CultureInfo.InvariantCulture, out var absoluteOffset)
            && absoluteOffset <= MaxUtcOffset)
        {
            var utcOffset = offset[0] == '-' ? -absoluteOffset : absoluteOffset;
            return TimeZoneInfo.CreateCustomTimeZone(name, utcOffset, name, name);
        }

        return TimeZoneInfo.TryFindSystemTimeZoneById(ZoneIds.ToSystemId(name), out var zone) ? zone : null;
    }
}
