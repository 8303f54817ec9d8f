using System.Globalization;
using Milena.Platform;

namespace Milena.Patterns;

/// <summary>
/// Time zones by the names that Java has for them: <c>Europe/Berlin</c>, <c>UTC</c>, <c>+02:00</c>, <c>GMT-5</c>.
/// </summary>
public static class TimeZones
{
    private static readonly string[] OffsetFormats = ["%h", "hh", "hhmm", "hh\\:mm", "hhmmss", "hh\\:mm\\:ss"];

    private static readonly string[] Prefixes = ["UTC", "GMT", "UT"];

    private static readonly Dictionary<string, string> Abbreviations = new(StringComparer.OrdinalIgnoreCase)
    {
        ["PST"] = "America/Los_Angeles",
        ["PDT"] = "America/Los_Angeles",
        ["MST"] = "America/Denver",
        ["MDT"] = "America/Denver",
        ["CST"] = "America/Chicago",
        ["CDT"] = "America/Chicago",
        ["EST"] = "America/New_York",
        ["EDT"] = "America/New_York",
        ["CET"] = "Europe/Paris",
        ["CEST"] = "Europe/Paris",
        ["BST"] = "Europe/London",
        ["JST"] = "Asia/Tokyo",
        ["IST"] = "Asia/Kolkata",
        ["Z"] = "UTC",
        ["UTC"] = "UTC",
        ["GMT"] = "UTC",
    };

    /// <summary>UTC under the name GMT.</summary>
    public static TimeZoneInfo Gmt { get; } = CreateFixedZone(TimeSpan.Zero, "GMT");

    /// <summary>
    /// Finds the zone named in a timestamp. An abbreviation maps to a region: PST and PDT both mean
    /// America/Los_Angeles.
    /// </summary>
    /// <exception cref="FormatException">There is no such time zone.</exception>
    internal static TimeZoneInfo FindByNameOrAbbreviation(string text) =>
        Find(Abbreviations.GetValueOrDefault(text, text));

    /// <summary>Finds a time zone by the name that Java has for it.</summary>
    /// <exception cref="FormatException">There is no such time zone.</exception>
    public static TimeZoneInfo Find(string name)
    {
        var prefix = Prefixes.FirstOrDefault(prefix => name.StartsWith(prefix, StringComparison.Ordinal)) ?? "";
        var offset = name[prefix.Length..];
        if (name is "Z" || (offset.Length == 0 && prefix.Length > 0))
        {
            return CreateFixedZone(TimeSpan.Zero, name);
        }

        if (offset.Length > 1 && offset[0] is '+' or '-')
        {
            if (!TimeSpan.TryParseExact(offset[1..], OffsetFormats, CultureInfo.InvariantCulture, out var size)
                || size > TimeSpan.FromHours(14))
            {
                throw new FormatException($"'{name}' is no offset such as +02:00.");
            }

            var signedOffset = offset[0] == '-' ? -size : size;
            return CreateFixedZone(signedOffset, prefix);
        }

        // Validate the name, because the system opens a file with this name, and names may come from records.
        if (!char.IsAsciiLetter(name.FirstOrDefault())
            || !name.All(character => char.IsAsciiLetterOrDigit(character) || character is '/' or '_' or '-' or '+'))
        {
            throw new FormatException($"'{name}' is no name of a time zone such as Europe/Berlin or +02:00.");
        }

        try
        {
            var zone = TimeZoneInfo.FindSystemTimeZoneById(ZoneIds.ToSystemId(name));
            return ZoneIds.RestoreName(zone, name);
        }
        catch (Exception e)
            when (e is TimeZoneNotFoundException or InvalidTimeZoneException or System.Security.SecurityException
                or ArgumentException)
        {
            throw new FormatException($"There is no time zone '{name}'. Names look like Europe/Berlin or +02:00.", e);
        }
    }

    /// <summary>A zone with a fixed offset from UTC.</summary>
    /// <param name="prefix">Precedes the offset in the zone's name.</param>
    private static TimeZoneInfo CreateFixedZone(TimeSpan offset, string prefix)
    {
        // TimeZoneInfo accepts only whole minutes.
        var minutes = TimeSpan.FromMinutes(Math.Truncate(offset.TotalMinutes));
        var name = prefix;
        if (minutes != TimeSpan.Zero)
        {
            var sign = minutes < TimeSpan.Zero ? '-' : '+';
            name = $"{prefix}{sign}{minutes:hh\\:mm}";
        }
        else if (prefix.Length == 0)
        {
            name = "Z";
        }

        return TimeZoneInfo.CreateCustomTimeZone(name, minutes, name, name);
    }

    /// <summary>
    /// Converts a local time to UTC. A time in a daylight saving gap is moved forward by the gap. An ambiguous time
    /// means its first occurrence.
    /// </summary>
    internal static DateTime ToUtc(DateTime local, TimeZoneInfo zone) =>
        DateTime.SpecifyKind(local - ResolveOffset(local, zone), DateTimeKind.Utc);

    private static TimeSpan ResolveOffset(DateTime local, TimeZoneInfo zone)
    {
        if (zone.IsInvalidTime(local))
        {
            // Go back a few hours to get the offset that applied before the daylight saving transition.
            return zone.GetUtcOffset(local.AddHours(-3));
        }

        if (zone.IsAmbiguousTime(local))
        {
            return zone.GetAmbiguousTimeOffsets(local).Max();
        }

        return zone.GetUtcOffset(local);
    }
}
