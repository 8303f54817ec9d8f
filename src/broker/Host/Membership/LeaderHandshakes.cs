using Milena.Settings;

namespace Milena.Host.Membership;

/// <summary>
/// Decides when a follower next asks the quorum's leader whether it is in the leader's Akka cluster, and how long it
/// waits for the response.
/// </summary>
internal sealed class LeaderHandshakes(FailureTimeouts timeouts, TimeProvider time)
{
    private const int MaxDoublings = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>Every node asks the same leader, so it must be rare while nothing is in doubt.</summary>
    private static readonly TimeSpan ConfirmedInterval = TimeSpan.FromSeconds(10);

    private long? _startedAt;
    private int _startedInEpoch;
    private bool _isConfirmed;
    private int _misses;

    /// <summary>It doubles with each miss, so that a slow leader is not taken for one that rejects this node.</summary>
    public TimeSpan Timeout => timeouts.QuorumRequest * (1 << Math.Min(_misses, MaxDoublings));

    /// <param name="isInDoubt">Whether this node is fenced, or its Akka cluster lacks the leader.</param>
    public bool IsDue(int epoch, bool isInDoubt)
    {
        if (_startedAt is not { } startedAt || epoch != _startedInEpoch)
        {
            return true;
        }

        return time.GetElapsedTime(startedAt) > (_isConfirmed && !isInDoubt ? ConfirmedInterval : Interval);
    }

    public void RecordStart(int epoch)
    {
        if (epoch != _startedInEpoch)
        {
            _misses = 0;
        }

        _startedAt = time.GetTimestamp();
        _startedInEpoch = epoch;
        _isConfirmed = false;
    }

    /// <param name="response">Null if the leader has not responded in time.</param>
    public void RecordResponse(HandshakeResponse? response)
    {
        _isConfirmed = response is { IsMember: true, KnowsAsker: true };
        _misses = response is null ? _misses + 1 : 0;
    }
}
