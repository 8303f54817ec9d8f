namespace Milena.Replication;

/// <summary>What a leader knows of one follower from its fetches.</summary>
internal sealed class FollowerProgress
{
    /// <summary>No fetch has come since this leader took over.</summary>
    public const long Unknown = -1;

    /// <summary>A time so long ago that every limit has passed. Subtracting it does not overflow.</summary>
    public const long NeverMs = long.MinValue / 2;

    private long _logEndOffset = Unknown;
    private long _logStartOffset = Unknown;
    private long _leaderEndAtLastFetch = Unknown;
    private long _lastFetchMs;

    /// <summary>The follower has all records below this offset. May be read on any thread.</summary>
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

    /// <summary>When the follower last held everything that the leader had.</summary>
    public long LastCaughtUpMs { get; set; }

    /// <summary>When the follower last fetched. Read on any thread.</summary>
    public long LastFetchMs => Volatile.Read(ref _lastFetchMs);

    /// <summary>The broker epoch of the incarnation that fetched last.</summary>
    public long BrokerEpoch { get; private set; } = Unknown;

    public void RecordFetch(long brokerEpoch, long fetchOffset, long leaderEndOffset, long nowMs)
    {
        // While records keep arriving, a follower may never fetch at the leader's log end. If it reaches the log end
        // that the leader had at the previous fetch, it counts as caught up as of that fetch.
        if (fetchOffset >= leaderEndOffset)
        {
            LastCaughtUpMs = nowMs;
        }
        else if (_leaderEndAtLastFetch != Unknown && fetchOffset >= _leaderEndAtLastFetch)
        {
            LastCaughtUpMs = Math.Max(LastCaughtUpMs, _lastFetchMs);
        }

        LogEndOffset = fetchOffset;
        BrokerEpoch = brokerEpoch;
        _leaderEndAtLastFetch = leaderEndOffset;
        _lastFetchMs = nowMs;
    }

    /// <summary>
    /// The controller has removed the follower from the ISR, perhaps because its disk is short of space. Until the
    /// follower fetches again, the leader neither waits for it nor adds it back.
    /// </summary>
    public void OnRemovedFromIsr()
    {
        LastCaughtUpMs = NeverMs;
        _lastFetchMs = NeverMs;
        _leaderEndAtLastFetch = Unknown;
    }

    /// <summary>
    /// Whether the follower still fetches, or has all records. An old fetch of a follower that has gone silent must not
    /// bring it back into the ISR.
    /// </summary>
    public bool IsFetching(long leaderEndOffset, long nowMs, long maxLagMs) =>
        LogEndOffset == leaderEndOffset || nowMs - _lastFetchMs <= maxLagMs;

    public bool IsCaughtUp(long leaderEndOffset, long nowMs, long maxLagMs) =>
        LogEndOffset == leaderEndOffset || nowMs - LastCaughtUpMs <= maxLagMs;
}
