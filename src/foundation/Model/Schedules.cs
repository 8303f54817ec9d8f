using System.Globalization;
using System.Text;

namespace Milena.Model;

/// <summary>
/// The names, limits and header formats of delayed delivery, on which client, broker and scheduler agree.
/// </summary>
internal static class Schedules
{
    public const string TargetSetting = "milena.schedule.target";
    public const string PausedSetting = "milena.schedule.paused";

    public const string AtHeader = "milena.deliver.at";
    public const string AfterHeader = "milena.deliver.after";
    public const string KeyHeader = "milena.deliver.key";

    /// <summary>Names the requester that has written a schedule. Brokers with an authorizer set it.</summary>
    public const string OwnerHeader = "milena.deliver.owner";

    /// <summary>Tells the tombstone of a delivery from a cancel. Its value is the schedule's offset, as text.</summary>
    public const string SentHeader = "milena.sent";

    /// <summary>The prefix of the scheduler's transactional ids.</summary>
    public const string TransactionalIdPrefix = "milena-scheduler-";

    public const int MaxKeyBytes = 1024;
    public const int MaxDelayDays = 366;

    private const long DayMs = 86_400_000;

    /// <summary>
    /// The smallest accepted Unix time in milliseconds, a date in 1973. A smaller number was probably meant as seconds,
    /// and would cause immediate delivery.
    /// </summary>
    public const long MinEpochMs = 100_000_000_000;

    private const int MaxTimeBytes = 64;

    /// <summary>Java and Go write nanoseconds, of which .NET parses only this many digits.</summary>
    private const int MaxFractionDigits = 7;

    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mmzzz"];

    public static bool ExceedsMaxDelay(long dueMs, long nowMs) => dueMs > nowMs + (MaxDelayDays * DayMs);

    /// <summary>The value of the key header, or the schedule's own key if it has no such header.</summary>
    public static byte[]? GetDeliveredKey(byte[]? key, IEnumerable<KeyValuePair<string, byte[]?>> headers) =>
        headers.LastOrDefault(header => header.Key == KeyHeader, new("", key)).Value;

    /// <summary>Rounds up, so that no record is early by a fraction of a millisecond.</summary>
    public static long ToDueMs(DateTimeOffset time)
    {
        var ms = time.ToUnixTimeMilliseconds();
        var hasFraction = time.UtcTicks % TimeSpan.TicksPerMillisecond != 0;
        return hasFraction ? ms + 1 : ms;
    }

    /// <summary>Reads the due time of a record from the first of its headers that sets one.</summary>
    public static bool TryFindDue(
        IEnumerable<KeyValuePair<string, byte[]?>> headers, DateTimeOffset timestamp, out long dueMs)
    {
        var (name, text) = headers.FirstOrDefault(header => header.Key is AtHeader or AfterHeader);
        if (name == AtHeader)
        {
            return TryParseAt(text, out dueMs);
        }

        return TryParseAfter(text, timestamp.ToUnixTimeMilliseconds(), out dueMs);
    }

    /// <summary>
    /// Reads the value of <see cref="AtHeader"/>: milliseconds since 1970, or ISO 8601 with <c>Z</c> or an offset.
    /// </summary>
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

        var isoText = Encoding.ASCII.GetString(text).Replace("Z", "+00:00", StringComparison.Ordinal);
        var truncated = TruncateFraction(isoText, out var isRoundedDown);
        if (!DateTimeOffset.TryParseExact(
            truncated, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time))
        {
            return false;
        }

        dueMs = isRoundedDown ? time.ToUnixTimeMilliseconds() + 1 : ToDueMs(time);
        return true;
    }

    /// <summary>
    /// Reads the value of <see cref="AfterHeader"/>: a whole number and one of the units ms, s, m, h and d.
    /// </summary>
    /// <param name="timestampMs">The record's timestamp.</param>
    public static bool TryParseAfter(ReadOnlySpan<byte> text, long timestampMs, out long dueMs)
    {
        dueMs = 0;
        var digits = text.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        if (digits <= 0
            || !long.TryParse(text[..digits], NumberStyles.None, CultureInfo.InvariantCulture, out var count))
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

    /// <summary>Cuts the fraction of a second to <see cref="MaxFractionDigits"/>.</summary>
    private static string TruncateFraction(string time, out bool isRoundedDown)
    {
        isRoundedDown = false;
        var dot = time.IndexOf('.', StringComparison.Ordinal);
        if (dot < 0)
        {
            return time;
        }

        var fractionDigits = time.AsSpan(dot + 1).IndexOfAnyExceptInRange('0', '9');
        if (fractionDigits <= MaxFractionDigits)
        {
            return time;
        }

        var excessStart = dot + 1 + MaxFractionDigits;
        var excessDigits = fractionDigits - MaxFractionDigits;
        isRoundedDown = time.AsSpan(excessStart, excessDigits).ContainsAnyExcept('0');
        return time.Remove(excessStart, excessDigits);
    }
}
