namespace Milena.Replication;

/// <summary>What a leader knows of one follower from its fetches.</summary>
internal sealed class FollowerProgress
{
    /// <summary>No fetch has come since this leader took over.</summary>
    public const long Unknown = -1;

    private long _logEndOffset = Unknown;
    private long _logStartOffset = Unknown;
    private long _leaderEndAtLastFetch = Unknown;
    private long _lastFetchMs;

    /// <summary>The follower holds everything below it. Read on any thread.</summary>
    public long LogEndOffset
    {
        get => Volatile.Read(ref _logEndOffset);
        private set => Volatile.Write(ref _logEndOffset, value);
    }

    /// <summary>The first offset that the follower still holds. Read on any thread.</summary>
    public long LogStartOffset
    {
        get => Volatile.Read(ref _logStartOffset);
        set => Volatile.Write(ref _logStartOffset, value);
    }

    /// <summary>When it last held all that the leader had.</summary>
    public long LastCaughtUpMs { get; set; }

    /// <summary>Read on any thread.</summary>
    public long LastFetchMs => Volatile.Read(ref _lastFetchMs);

    /// <summary>Of the incarnation that fetched last.</summary>
    public long BrokerEpoch { get; private set; } = Unknown;

    public void Fetched(long brokerEpoch, long fetchOffset, long leaderEndOffset, long nowMs)
    {
        // It may never ask for the very end while records keep coming: what the leader had when it asked before is enough.
        if (fetchOffset >= leaderEndOffset)
        {
            LastCaughtUpMs = nowMs;
        }
        else if (_leaderEndAtLastFetch != Unknown && fetchOffset >= _leaderEndAtLastFetch)
        {
            LastCaughtUpMs = Math.Max(LastCaughtUpMs, _lastFetchMs);
        }

        (LogEndOffset, BrokerEpoch, _leaderEndAtLastFetch, _lastFetchMs) = (fetchOffset, brokerEpoch, leaderEndOffset, nowMs);
    }

    /// <summary>The controller has taken the follower out of sync, perhaps because its disk has no room. Until the follower fetches again, the leader does not wait for it, and does not take it back.</summary>
    public void Left() => (LastCaughtUpMs, _lastFetchMs, _leaderEndAtLastFetch) = (long.MinValue / 2, long.MinValue / 2, Unknown);

    /// <summary>Whether it copies on, or has all that there is: what it said before it fell silent does not bring it back into sync.</summary>
    public bool GoesOn(long leaderEndOffset, long nowMs, long maxLagMs) => LogEndOffset == leaderEndOffset || nowMs - _lastFetchMs <= maxLagMs;

    public bool IsCaughtUp(long leaderEndOffset, long nowMs, long maxLagMs) => LogEndOffset == leaderEndOffset || nowMs - LastCaughtUpMs <= maxLagMs;
}
