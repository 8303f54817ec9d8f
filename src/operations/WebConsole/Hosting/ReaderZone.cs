using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// The time zone in which a page shows times. Like the culture, it flows from the browser's request into all that the
/// page runs.
/// </summary>
internal static partial class ReaderZone
{
    private const int MaxOffsetMinutes = 14 * 60;

    private static readonly AsyncLocal<TimeZoneInfo?> Zone = new();

    /// <summary>The user's time zone; null if the user chose UTC, or the browser has not reported a zone yet.</summary>
    public static TimeZoneInfo? Own => Zone.Value;

    public static TimeZoneInfo Current => Own ?? TimeZoneInfo.Utc;

    /// <summary>The zone's display name, such as "Berlin".</summary>
    public static string Name => Own?.Id.Split('/')[^1].Replace('_', ' ') ?? CommonTexts.Utc;

    /// <summary>Takes the zone from the cookie that <c>console.js</c> sets before it connects.</summary>
    public static async Task TakeAsync(HttpContext context, RequestDelegate next)
    {
        Zone.Value = ParseZone(context.Request.Cookies["milena-zone"] ?? "");
        await next(context);
    }

    private static TimeZoneInfo? ParseZone(string cookie)
    {
        if (NameAndMinutes().Match(cookie) is not { Success: true, Groups: [_, var name, var minutes] })
        {
            return null;
        }

        if (TimeZoneInfo.TryFindSystemTimeZoneById(name.Value, out var zone))
        {
            return zone;
        }

        // The server does not know the zone, so use the browser's current UTC offset.
        var offsetMinutes = int.Parse(minutes.Value, CultureInfo.InvariantCulture);
        var offset = TimeSpan.FromMinutes(Math.Clamp(offsetMinutes, -MaxOffsetMinutes, MaxOffsetMinutes));
        return TimeZoneInfo.CreateCustomTimeZone(name.Value, offset, null, null);
    }

    [GeneratedRegex(@"^([A-Za-z][A-Za-z0-9_/+-]{0,63})\|(-?[0-9]{1,3})$")]
    private static partial Regex NameAndMinutes();
}
