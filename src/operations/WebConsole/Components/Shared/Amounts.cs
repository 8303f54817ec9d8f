using System.Globalization;
using Milena.WebConsole.Hosting;

namespace Milena.WebConsole.Components.Shared;

/// <summary>Formats numbers, sizes and times for display.</summary>
internal static class Amounts
{
    private static readonly string[] SizeUnits = ["B", "KB", "MB", "GB", "TB", "PB"];

    /// <summary>Three digits and a unit: 1.23 MB.</summary>
    public static string Bytes(double bytes)
    {
        var unit = 0;
        while (bytes >= 999.5 && unit < SizeUnits.Length - 1)
        {
            bytes /= 1000;
            unit++;
        }

        var format = bytes switch
        {
            _ when unit == 0 => "0",
            >= 100 => "0",
            >= 10 => "0.0",
            _ => "0.00",
        };
        return $"{bytes.ToString(format, CultureInfo.InvariantCulture)} {SizeUnits[unit]}";
    }

    /// <summary>All digits, in groups: 1,234,567.</summary>
    public static string Count(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Formats a fraction as a percentage, such as 0.4% or 37%.</summary>
    public static string Percent(double share) =>
        share.ToString(share < 0.1 ? "0.#%" : "0%", CultureInfo.InvariantCulture);

    /// <summary>The largest unit that fits: 40 s, 12 min, 3 h, 5 d.</summary>
    public static string Duration(TimeSpan time) => time switch
    {
        { TotalSeconds: < 1 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0} ms"),
        { TotalMinutes: < 2 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0} s"),
        { TotalHours: < 2 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalMinutes:0} min"),
        { TotalDays: < 2 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalHours:0} h"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{time.TotalDays:0} d"),
    };

    /// <summary>
    /// Formats a time in the user's time zone, such as 2025-07-01 14:00:00.000+02:00.
    /// </summary>
    public static string Moment(DateTimeOffset time)
    {
        var localTime = TimeZoneInfo.ConvertTime(time, ReaderZone.Current);
        if (localTime.Offset == TimeSpan.Zero)
        {
            return Utc(time);
        }

        return localTime.ToString("yyyy-MM-dd HH:mm:ss.fffzzz", CultureInfo.InvariantCulture);
    }

    public static string Utc(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
