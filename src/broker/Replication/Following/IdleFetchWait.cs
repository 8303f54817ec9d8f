namespace Milena.Replication;

/// <summary>
/// Lets a follower's fetch wait longer while its leader has nothing new. In a large cluster a broker follows most
/// others, and empty fetches would be most of what it does at rest.
/// </summary>
/// <remarks>Records and offsets are not delayed, because each change of a partition ends the wait.</remarks>
internal static class IdleFetchWait
{
    /// <summary>Idle fetches end at multiples of it, so that a broker wakes up once for all of them.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = Period + Shortest;

    /// <summary>How long a fetch may wait that follows an empty response.</summary>
    public static TimeSpan Choose(ReplicationSettings settings, DateTimeOffset now)
    {
        // With replica.fetch.min.bytes, records wait for the end of the fetch.
        if (settings.IsMaxWaitSet || settings.MinBytes > 1)
        {
            return settings.MaxWait;
        }

        var isWellWithinLimits = Longest * 4 <= settings.MaxLag && Longest * 4 <= settings.SocketTimeout;
        return isWellWithinLimits ? MeasureUntilPeriodEnds(now) : settings.MaxWait;
    }

    private static TimeSpan MeasureUntilPeriodEnds(DateTimeOffset now)
    {
        var remaining = Period - TimeSpan.FromTicks(now.UtcTicks % Period.Ticks);
        return remaining < Shortest ? remaining + Period : remaining;
    }
}
