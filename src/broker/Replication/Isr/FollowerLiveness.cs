using System.Collections.Concurrent;
using Milena.Metadata.Image;

namespace Milena.Replication;

/// <summary>
/// Tracks which followers send this broker no fetch for any partition, because they are down or the link to them is
/// cut.
/// </summary>
/// <remarks>
/// A follower fetches again after each response, even if there are no records. A slow follower
/// keeps fetching, and gets <c>replica.lag.time.max.ms</c> to catch up. A silent follower would block all producers for
/// that long if only its link to this broker is cut, because the controller then sees no fault. Thread-safe.
/// </remarks>
internal sealed class FollowerLiveness(TimeProvider time, TimeSpan silentAfter)
{
    private const int MaxFactor = 9;

    private readonly ConcurrentDictionary<int, long> _lastContact = new();
    private long _lastCheck = time.GetTimestamp();

    /// <summary>How many expected followers were late at the last check.</summary>
    private volatile int _lateFollowers;

    /// <param name="settings">
    /// Determines the silence limit, which is long enough to tolerate a few lost packets or a pause of the follower.
    /// </param>
    public static FollowerLiveness Of(ReplicationSettings settings, TimeProvider time)
    {
        const int missedFetches = 6;
        var silentAfter = settings.Timeouts.ForSilence(TimeSpan.FromSeconds(3));
        var missedFetchesTime = settings.MaxWait * missedFetches;
        if (silentAfter < missedFetchesTime)
        {
            silentAfter = missedFetchesTime;
        }

        if (silentAfter > settings.MaxLag)
        {
            silentAfter = settings.MaxLag;
        }

        return new FollowerLiveness(time, silentAfter);
    }

    /// <summary>Notes that a fetch of the follower was accepted.</summary>
    public void RecordFetch(int brokerId) => _lastContact[brokerId] = time.GetTimestamp();

    /// <summary>Notes a fetch that may wait here for longer than usual. Its follower is not silent meanwhile.</summary>
    /// <returns>The value for <see cref="EndLongFetch"/>.</returns>
    public long BeginLongFetch(int brokerId, TimeSpan maxWait)
    {
        var dueAt = time.GetTimestamp() + (long)(maxWait.TotalSeconds * time.TimestampFrequency);
        _lastContact[brokerId] = dueAt;
        return dueAt;
    }

    /// <summary>Counts the silence from the response, unless the follower has sent another fetch meanwhile.</summary>
    public void EndLongFetch(int brokerId, long dueAt) => _lastContact.TryUpdate(brokerId, time.GetTimestamp(), dueAt);

    /// <summary>
    /// Called when this broker becomes leader of a partition. Gives the follower time to start fetching, because it may
    /// not have followed this broker before.
    /// </summary>
    public void StartGracePeriod(int brokerId)
    {
        if (!_lastContact.ContainsKey(brokerId) || IsSilent(brokerId))
        {
            RecordFetch(brokerId);
        }
    }

    /// <remarks>
    /// The limit grows from the third late follower on. So many are rarely cut off at once: more likely the machines
    /// are busy, and thousands of ISR changes would make that worse.
    /// </remarks>
    public bool IsSilent(int brokerId)
    {
        var limit = silentAfter * Math.Clamp(_lateFollowers - 1, 1, MaxFactor);
        return _lastContact.TryGetValue(brokerId, out var lastFetchAt) && time.GetElapsedTime(lastFetchAt) > limit;
    }

    /// <summary>Whether any follower is silent. Call it periodically.</summary>
    /// <param name="isExpected">Whether producers may have to wait for a follower.</param>
    public bool AnySilent(Func<int, bool> isExpected)
    {
        var now = time.GetTimestamp();
        var hasStalled = time.GetElapsedTime(_lastCheck, now) > silentAfter / 2;
        _lastCheck = now;
        if (hasStalled)
        {
            // This process itself was stalled, so the missing fetches say nothing about the followers.
            foreach (var (brokerId, lastContactAt) in _lastContact)
            {
                _lastContact.TryUpdate(brokerId, Math.Max(now, lastContactAt), lastContactAt);
            }
        }

        _lateFollowers = _lastContact.Count(contact => IsLate(contact.Value) && isExpected(contact.Key));
        return _lastContact.Any(contact => IsSilent(contact.Key) && isExpected(contact.Key));
    }

    /// <remarks>A follower is late before it is silent, so that the count is known by then.</remarks>
    private bool IsLate(long lastFetchAt) => time.GetElapsedTime(lastFetchAt) > silentAfter / 2;
}

/// <summary>What a leader can look up about its followers' brokers.</summary>
/// <param name="Registration">The committed registration of a broker, null for one that is not registered.</param>
/// <param name="IsSilent">Whether the broker has stopped sending fetches to this broker.</param>
public sealed record FollowerBrokers(Func<int, BrokerRegistration?> Registration, Func<int, bool> IsSilent)
{
    /// <summary>Whether the broker's disk is far slower than this broker's.</summary>
    public Func<int, bool> IsSlow { get; init; } = _ => false;
}
