using Milena.Metadata.Quorum;
using Milena.Settings;

namespace Milena.Host.Membership;

/// <summary>
/// Measures on the quorum's leader how long each broker has sent no quorum request, and decides when that is too long.
/// </summary>
/// <remarks>
/// Silence is weak evidence while this node is late itself, or while other brokers are late too. The cause is then
/// probably shared, and moving leaderships would add to the load.
/// </remarks>
internal sealed class BrokerSilences(FailureTimeouts timeouts)
{
    private const long Never = -1;

    /// <summary>A longer pause between two observations is a stall of this node, and counts only this much.</summary>
    private const long MaxStepMs = 500;

    private const long FindLeaderWithinMs = 500;
    private const long ExtensionPerLateBrokerMs = 1000;
    private const long MaxExtensionMs = 8000;

    /// <summary>How long a broker counts as late after its requests have resumed.</summary>
    private const long LateForMs = 5000;

    private readonly Dictionary<int, Silence> _silences = [];
    private int _epoch = -1;
    private long _nowMs;
    private long _quorumExtensionMs;

    /// <summary>Call it several times a second while this node leads.</summary>
    /// <param name="brokerIds">The other brokers that are unfenced, and not known to be dead.</param>
    public void Observe(QuorumStatus status, IReadOnlySet<int> brokerIds)
    {
        var stepMs = Math.Min(status.AtMs - _nowMs, MaxStepMs);
        if (status.Epoch != _epoch)
        {
            _epoch = status.Epoch;
            _silences.Clear();
        }

        _nowMs = status.AtMs;
        _quorumExtensionMs = status.TimeoutExtensionMs;
        foreach (var id in _silences.Keys.Where(id => !brokerIds.Contains(id)).ToList())
        {
            _silences.Remove(id);
        }

        var lastFetches = FindLastFetches(status);
        foreach (var id in brokerIds)
        {
            MeasureSilence(id, lastFetches.GetValueOrDefault(id, Never), stepMs);
        }
    }

    /// <summary>By how much the broker's silence exceeds what is allowed; null while it does not.</summary>
    /// <param name="isLostByAkka">
    /// Whether Akka has watched the broker, and lost it. That covers the time before this leadership, so the broker
    /// gets no new session, unless it has a lease: the previous leader may just have renewed that.
    /// </param>
    public TimeSpan? FindOverdueTime(int brokerId, Func<bool> isLostByAkka)
    {
        if (!_silences.TryGetValue(brokerId, out var silence))
        {
            return null;
        }

        var mayHoldLease = timeouts.ContactLease is not null;
        var hasSession = mayHoldLease || silence.LastFetchMs != Never || !isLostByAkka();
        var sessionMs = hasSession ? timeouts.Session.TotalMilliseconds : 0;
        if (silence.Ms < sessionMs)
        {
            return null;
        }

        var lateOthers = _silences.Count(other => other.Key != brokerId && other.Value.LateUntilMs > _nowMs);
        var extensionMs = Math.Min(MaxExtensionMs, _quorumExtensionMs + (lateOthers * ExtensionPerLateBrokerMs));
        var overdueMs = silence.Ms - sessionMs - Math.Max(extensionMs, _quorumExtensionMs);
        return overdueMs >= 0 ? TimeSpan.FromMilliseconds(overdueMs) : null;
    }

    /// <summary>Whether the broker has had time to find this leader, and has not.</summary>
    public bool IsUnheard(int brokerId) =>
        _silences.GetValueOrDefault(brokerId) is { LastFetchMs: Never, Ms: >= FindLeaderWithinMs };

    /// <remarks>A node whose disk was replaced is two replicas with one id.</remarks>
    private static Dictionary<int, long> FindLastFetches(QuorumStatus status)
    {
        var lastFetches = new Dictionary<int, long>(status.Replicas.Count);
        foreach (var replica in status.Replicas)
        {
            var known = lastFetches.GetValueOrDefault(replica.Key.Id, Never);
            lastFetches[replica.Key.Id] = Math.Max(known, replica.LastFetchTimestampMs);
        }

        return lastFetches;
    }

    private void MeasureSilence(int brokerId, long lastFetchMs, long stepMs)
    {
        if (!_silences.TryGetValue(brokerId, out var silence))
        {
            _silences.Add(brokerId, new Silence { LastFetchMs = lastFetchMs });
            return;
        }

        silence.Ms = lastFetchMs == silence.LastFetchMs ? silence.Ms + stepMs : 0;
        silence.LastFetchMs = lastFetchMs;
        if (silence.Ms >= timeouts.QuorumFetch.TotalMilliseconds)
        {
            silence.LateUntilMs = _nowMs + LateForMs;
        }
    }

    private sealed class Silence
    {
        public long LastFetchMs { get; set; }

        /// <summary>The length of the silence, without this node's own stalls.</summary>
        public long Ms { get; set; }

        public long LateUntilMs { get; set; }
    }
}
