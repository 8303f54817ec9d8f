using System.Globalization;

namespace Milena.Cli;

/// <summary>
/// Parses an absolute time such as <c>2026-12-24T18:00Z</c>, or an age such as <c>90s</c>, <c>30m</c>, <c>2h</c> or
/// <c>7d</c>.
/// </summary>
internal static class TimeText
{
    public static bool TryParse(string text, DateTimeOffset now, out DateTimeOffset time)
    {
        time = default;
        if (text.Length > 1
            && int.TryParse(
                text.AsSpan(0, text.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out var amount))
        {
            TimeSpan? unit = text[^1] switch
            {
                's' => TimeSpan.FromSeconds(1),
                'm' => TimeSpan.FromMinutes(1),
                'h' => TimeSpan.FromHours(1),
                'd' => TimeSpan.FromDays(1),
                _ => null,
            };
            // Ignore an age that reaches back before the Unix epoch.
            if (unit is { } duration && amount <= (now - DateTimeOffset.UnixEpoch) / duration)
            {
                time = now - (duration * amount);
                return true;
            }
        }

        // A time without a zone is local time.
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out time);
    }
}
