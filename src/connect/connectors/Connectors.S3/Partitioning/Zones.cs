using System.Globalization;
using Milena.Platform;

namespace Milena.Connectors.S3;

/// <summary>Resolves Java time zone ids.</summary>
internal static class Zones
{
    private static readonly TimeSpan MaxUtcOffset = TimeSpan.FromHours(14);

    /// <returns>Null if no zone has that name. An empty name means UTC.</returns>
    public static TimeZoneInfo? Find(string name)
    {
        if (name is "" or "UTC" or "Z")
        {
            return TimeZoneInfo.Utc;
        }

        if (name[0] is '+' or '-')
        {
            var isValid = TimeSpan.TryParseExact(name[1..], @"hh\:mm", CultureInfo.InvariantCulture, out var magnitude);
            if (!isValid || magnitude > MaxUtcOffset)
            {
                return null;
            }

            var offset = name[0] == '-' ? -magnitude : magnitude;
            return TimeZoneInfo.CreateCustomTimeZone(name, offset, name, name);
        }

        return TimeZoneInfo.TryFindSystemTimeZoneById(ZoneIds.ToSystemId(name), out var zone) ? zone : null;
    }

    /// <summary>
    /// Returns the end of the current period. Periods are counted from midnight, and the last period of a day is cut
    /// off at midnight.
    /// </summary>
    public static DateTimeOffset GetPeriodEnd(this TimeZoneInfo zone, DateTimeOffset now, TimeSpan period)
    {
        var midnight = GetStartOfDay(zone, TimeZoneInfo.ConvertTime(now, zone).Date);
        var elapsedPeriods = Math.Floor((now - midnight) / period);
        var next = midnight + ((elapsedPeriods + 1) * period);
        var tomorrow = GetStartOfDay(zone, TimeZoneInfo.ConvertTime(now, zone).Date.AddDays(1));
        return next < tomorrow ? next : tomorrow;
    }

    private static DateTimeOffset GetStartOfDay(TimeZoneInfo zone, DateTime date)
    {
        while (zone.IsInvalidTime(date))
        {
            // Clocks were put forward at midnight.
            date = date.AddMinutes(30);
        }

        return new DateTimeOffset(date, zone.GetUtcOffset(date));
    }
}
