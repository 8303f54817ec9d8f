using Milena.Metadata.Image;

namespace Milena.Replication;

/// <summary>
/// Lets a follower's fetch wait longer while its leader has nothing new. In a large cluster a broker follows most
/// others, and empty fetches would be most of what it does at rest.
/// </summary>
/// <remarks>Records and offsets are not delayed, because each change of a partition ends the wait.</remarks>
public static class IdleFetchWait
{
    /// <summary>Leaders without this feature would take a follower that waits so long for a silent one.</summary>
    public const string Feature = "milena.idle.fetches";

    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);

    /// <summary>How long a fetch may wait that follows an empty response.</summary>
    internal static TimeSpan Choose(ReplicationSettings settings, BrokerRegistration? leader)
    {
        var leaderKnowsFeature = leader?.Supports(Feature) == true;
        // With replica.fetch.min.bytes, records wait for the end of the fetch.
        if (settings.IsMaxWaitSet || settings.MinBytes > 1 || !leaderKnowsFeature)
        {
            return settings.MaxWait;
        }

        var isWellWithinLimits = Longest * 4 <= settings.MaxLag && Longest * 4 <= settings.SocketTimeout;
        return isWellWithinLimits ? Longest : settings.MaxWait;
    }
}
