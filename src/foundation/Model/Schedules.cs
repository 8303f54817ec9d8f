using System.Globalization;
using System.Text;

namespace Milena.Model;

/// <summary>The names, limits and header formats of delayed delivery, on which client, broker and scheduler agree.</summary>
internal static class Schedules
{
    public const string TargetSetting = "milena.schedule.target";
    public const string PausedSetting = "milena.schedule.paused";

    public const string AtHeader = "milena.deliver.at";
    public const string AfterHeader = "milena.deliver.after";
    public const string KeyHeader = "milena.deliver.key";

    /// <summary>The scheduler's transactional ids begin with it.</summary>
    public const string TransactionalIdPrefix = "milena-scheduler-";

    public const int MaxKeyBytes = 1024;
    public const int MaxDelayDays = 366;

    private const long DayMs = 86_400_000;

    /// <summary>In 1973. A smaller number is a time in seconds, and would be delivered at once.</summary>
    public const long MinEpochMs = 100_000_000_000;

    private const int MaxTimeBytes = 64;

    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mmzzz"];

    public static bool IsTooFar(long dueMs, long nowMs) => dueMs > nowMs + (MaxDelayDays * DayMs);

    /// <summary>Rounds up, so that no record is early by a fraction of a millisecond.</summary>
    public static long ToDueMs(DateTimeOffset time) => time.ToUnixTimeMilliseconds() + (time.UtcTicks % TimeSpan.TicksPerMillisecond == 0 ? 0 : 1);

    /// <summary>Reads the due time of a record from the first of its headers that sets one.</summary>
    public static bool TryFindDue(IEnumerable<KeyValuePair<string, byte[]?>> headers, DateTimeOffset timestamp, out long dueMs)
    {
        var (name, text) = headers.FirstOrDefault(header => header.Key is AtHeader or AfterHeader);
        return name == AtHeader ? TryParseAt(text, out dueMs) : TryParseAfter(text, timestamp.ToUnixTimeMilliseconds(), out dueMs);
    }

    /// <summary>Reads the value of <see cref="AtHeader"/>: milliseconds since 1970, or ISO 8601 with <c>Z</c> or an offset.</summary>
    public static bool TryParseAt(ReadOnlySpan<byte> text, out long dueMs)
    {
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out dueMs))
        {
            return dueMs >= MinEpochMs;
        }

        if (text.Length > MaxTimeBytes)
        {
            return false;
        }

        // Java and Go write nanoseconds, of which .NET parses only seven digits.
        var written = Encoding.ASCII.GetString(text).Replace("Z", "+00:00", StringComparison.Ordinal);
        var excess = written.IndexOf('.', StringComparison.Ordinal) + 8;
        var digits = excess > 7 && excess < written.Length && !written.AsSpan(excess - 7, 7).ContainsAnyExceptInRange('0', '9')
            ? Math.Max(0, written.AsSpan(excess).IndexOfAnyExceptInRange('0', '9'))
            : 0;
        var cut = digits > 0 ? written.Remove(excess, digits) : written;
        if (!DateTimeOffset.TryParseExact(cut, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time))
        {
            return false;
        }

        dueMs = digits > 0 && written.AsSpan(excess, digits).ContainsAnyExcept('0') ? time.ToUnixTimeMilliseconds() + 1 : ToDueMs(time);
        return true;
    }

    /// <summary>Reads the value of <see cref="AfterHeader"/>: a whole number and one of the units ms, s, m, h and d.</summary>
    /// <param name="timestampMs">The record's timestamp.</param>
    public static bool TryParseAfter(ReadOnlySpan<byte> text, long timestampMs, out long dueMs)
    {
        dueMs = 0;
        var digits = text.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        if (digits <= 0 || !long.TryParse(text[..digits], NumberStyles.None, CultureInfo.InvariantCulture, out var count))
        {
            return false;
        }

        long unitMs = text[digits..] switch
        {
            [(byte)'m', (byte)'s'] => 1,
            [(byte)'s'] => 1000,
            [(byte)'m'] => 60_000,
            [(byte)'h'] => 3_600_000,
            [(byte)'d'] => DayMs,
            _ => 0,
        };
        dueMs = long.CreateSaturating(timestampMs + ((Int128)count * unitMs));
        return unitMs > 0;
    }
}
