namespace Milena.Streams;

/// <summary>Compares the times of records with the wall clock.</summary>
/// <remarks>It uses the system's clock, because an application's own clock may be a test's, in any year.</remarks>
internal static class FutureTimes
{
    /// <summary>The brokers' default for <c>message.timestamp.after.max.ms</c>.</summary>
    private const long MarginMs = TimeSpan.MillisecondsPerHour;

    /// <summary>The last reading. Few records are ahead of it, so few need a new one.</summary>
    private static long _clockMs;

    public static bool IsFarAhead(long timeMs) => IsAhead(timeMs, MarginMs);

    public static bool IsAhead(long timeMs, long marginMs)
    {
        if (timeMs <= _clockMs + marginMs)
        {
            return false;
        }

        _clockMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        return timeMs > _clockMs + marginMs;
    }
}
