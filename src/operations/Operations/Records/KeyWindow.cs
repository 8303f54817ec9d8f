using System.Buffers.Binary;

namespace Milena.Operations.Records;

/// <summary>The window that Streams and SQL append to the key of a windowed aggregate.</summary>
/// <remarks>
/// Times are big-endian Unix milliseconds. Windowed keys carry no marker, so they are detected by a plausible time
/// between the years 2000 and 2099.
/// <code>
/// time window             key | start i64
/// session                 key | end i64   | start i64
/// window store changelog  key | start i64 | sequence number i32
/// </code>
/// </remarks>
/// <param name="End">Null for a time window, whose size is not in the key.</param>
public sealed record KeyWindow(DateTimeOffset Start, DateTimeOffset? End)
{
    private const long EarliestMs = 946_684_800_000;
    private const long LatestMs = 4_102_444_800_000;

    /// <summary>Returns the possible splits of the bytes into a key and a window, most likely first.</summary>
    internal static IEnumerable<(byte[] Key, KeyWindow Window)> Split(string topic, byte[] bytes)
    {
        if (ReadPlausibleTime(bytes, fromEnd: 8) is { } start)
        {
            if (ReadPlausibleTime(bytes, fromEnd: 16) is { } end && end >= start)
            {
                yield return (bytes[..^16], new KeyWindow(start, end));
            }

            yield return (bytes[..^8], new KeyWindow(start, null));
        }

        if (topic.EndsWith("-changelog", StringComparison.Ordinal)
            && ReadPlausibleTime(bytes, fromEnd: 12) is { } stored)
        {
            yield return (bytes[..^12], new KeyWindow(stored, null));
        }
    }

    private static DateTimeOffset? ReadPlausibleTime(byte[] bytes, int fromEnd)
    {
        var timeMs = bytes.Length > fromEnd ? BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(^fromEnd)) : 0;
        return timeMs is >= EarliestMs and < LatestMs ? DateTimeOffset.FromUnixTimeMilliseconds(timeMs) : null;
    }
}
