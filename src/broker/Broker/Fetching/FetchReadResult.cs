using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Fetching;

/// <summary>The result of one read of the partitions. A caller that does not send it must dispose it.</summary>
public sealed class FetchReadResult : IDisposable
{
    public List<(FetchPartitionState State, FetchResponse.PartitionData Data)> Partitions { get; } = [];

    /// <summary>The size of the records, read or only measured.</summary>
    public long Bytes { get; set; }

    /// <summary>Some records were only measured, so this result cannot be sent.</summary>
    internal bool HasUnreadRecords { get; private set; }

    /// <summary>
    /// Bytes that are readable but did not fit. They count toward the fetch's minimum, because waiting would not make
    /// them fit.
    /// </summary>
    public long WithheldBytes { get; set; }

    /// <summary>
    /// A partition was read in an older segment. A read never crosses segments, so waiting for more is useless.
    /// </summary>
    public bool HasLaterSegment { get; set; }

    public bool HasErrors { get; set; }

    /// <summary>The consumer is redirected to a closer replica, so the response must be sent at once.</summary>
    public bool HasPreferredReplica { get; set; }

    /// <summary>
    /// The result has tiered records. They are loaded piece by piece and only on request, so waiting for more is
    /// useless.
    /// </summary>
    public bool HasTiered { get; set; }

    /// <summary>
    /// The follower's high watermark or log start offset is out of date. It must learn the new one soon, because it may
    /// become the leader.
    /// </summary>
    public bool HasNewOffsets { get; set; }

    /// <summary>The time until a throttle may release records; the maximum value if nothing is throttled.</summary>
    public TimeSpan ThrottleTime { get; set; } = TimeSpan.MaxValue;

    /// <summary>Adds a partition that was just read.</summary>
    public void Add(FetchPartitionState state, FetchResponse.PartitionData data, bool isForFollower)
    {
        Partitions.Add((state, data));
        Bytes += data.Records.Length + state.UnreadBytes;
        HasUnreadRecords |= state.UnreadBytes > 0;
        WithheldBytes += state.WithheldBytes;
        HasLaterSegment |= state.HasLaterSegment;
        HasErrors |= data.ErrorCode != ErrorCode.None || data.DivergingEpoch.Epoch >= 0;
        HasPreferredReplica |= data.PreferredReadReplica >= 0;
        HasTiered |= state.IsTiered;
        HasNewOffsets |= isForFollower && state.HasNewOffsets(data);
        if (state.ThrottleTime > TimeSpan.Zero && state.ThrottleTime < ThrottleTime)
        {
            ThrottleTime = state.ThrottleTime;
        }
    }

    public void Dispose()
    {
        foreach (var (_, data) in Partitions)
        {
            data.Records.Dispose();
        }
    }
}
