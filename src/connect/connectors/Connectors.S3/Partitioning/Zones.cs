using System.Globalization;
using Milena.Platform;

namespace Milena.Connectors.S3;

/// <summary>Time zones by the names that Java knows.</summary>
internal static class Zones
{
    private static readonly TimeSpan MaxUtcOffset = TimeSpan.FromHours(14);

    /// <returns>Null where there is none of that name. An empty name is UTC.</returns>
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
    /// The next time at which a period ends, counted from midnight. The last one of a day ends with the day.
    /// </summary>
    public static DateTimeOffset NextPeriod(this TimeZoneInfo zone, DateTimeOffset now, TimeSpan period)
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
