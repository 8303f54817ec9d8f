using Milena.Metadata.Image;
using Milena.Replication;
using Milena.Wire;

namespace Milena.Mirroring;

/// <summary>A partition's leader at the source, as the source's metadata names it.</summary>
/// <param name="LeaderEpoch">-1 if the source does not report leader epochs.</param>
/// <param name="TopicId">Empty if the source has no topic ids.</param>
internal readonly record struct SourceLeader(int Broker, int LeaderEpoch, Guid TopicId);

/// <summary>
/// One mirrored partition, for as long as this broker leads it in one epoch and nothing about its mirror changes.
/// </summary>
/// <remarks>
/// One owner at a time changes it: its <see cref="MirrorSource"/> while it waits, then a <see cref="SourceFetcher"/> or
/// a <see cref="DeletedKeyCheck"/>. Any thread may ask for <see cref="GetProgress"/>.
/// </remarks>
/// <param name="firstEpoch">
/// Batches with an earlier leader epoch were already in the local log before the topic's failback to the source.
/// </param>
/// <param name="source">Null while the topic is paused or sealed.</param>
/// <param name="earlier">The instance that this one replaces in the same leadership; null for the first.</param>
internal sealed class MirroredPartition(
    Replica replica,
    int leaderEpoch,
    Guid sourceTopicId,
    int firstEpoch,
    MirrorSource? source,
    TimeProvider time,
    MirroredPartition? earlier)
{
    /// <summary>
    /// How far the leader may run ahead of its in-sync followers. Without a bound, a fast source would push them out of
    /// the ISR.
    /// </summary>
    private const int MaxUncommittedBytes = 32 << 20;

    private readonly Queue<(long End, int Bytes)> _uncommitted = new();
    private long _uncommittedBytes;
    private (long SourceEnd, long At)? _catchUpTarget;
    private volatile Report _report = CreateInitialReport(earlier, isFetching: source is not null);
    private volatile bool _isEnded;

    /// <param name="CompleteAt">
    /// Compaction at the source has removed records in favor of newer ones. The local log has those newer records once
    /// it reaches this end offset.
    /// </param>
    private sealed record Report(long SourceEnd, long? HeardAt, long? CaughtUpAt, string? Error, long CompleteAt = 0)
    {
        /// <summary>The source's end in its first response to this leader.</summary>
        public long? FirstSourceEnd { get; init; }
    }

    public Replica Replica => replica;

    public int LeaderEpoch => leaderEpoch;

    public Guid SourceTopicId => sourceTopicId;

    public int FirstEpoch => firstEpoch;

    public MirrorSource? Source => source;

    public bool IsEnded => _isEnded;

    public bool IsLedHere => replica.Leadership is { IsLeader: true } leadership && leadership.Epoch == leaderEpoch;

    public SourceLeader Leader { get; private set; }

    /// <summary>
    /// The offset up to which the local log is known to match the log of <see cref="Leader"/>; -1 until verified.
    /// </summary>
    public long VerifiedEnd { get; set; } = -1;

    /// <summary>Whether the <see cref="ForkCheck"/> has passed for <see cref="Leader"/>.</summary>
    public bool HasSourceForks { get; set; }

    /// <summary>The log end offset at which a <see cref="DeletedKeyCheck"/> last passed; -1 for none.</summary>
    public long KeyCheckEndOffset { get; set; } = -1;

    /// <summary>The source's log start offset, recorded if it is beyond the local log end offset.</summary>
    public long SourceStart { get; set; }

    /// <summary>Failures since the last response that was applied.</summary>
    public int Failures { get; set; }

    /// <summary>The number of consecutive responses in which the source's log was shorter than the local log.</summary>
    public int SourceBehindCount { get; set; }

    /// <summary>
    /// The timestamp of the last response with records. Partitions that have waited longest are asked for first.
    /// </summary>
    public long ServedAt { get; private set; }

    /// <summary>
    /// The period (start timestamp and duration) in which the source cannot have removed a tombstone that the local log
    /// still needs; null if unknown.
    /// </summary>
    /// <remarks>
    /// Unknown after a pause, in which the source may have lowered its <c>delete.retention.ms</c> unseen.
    /// </remarks>
    public (long At, TimeSpan For)? TombstoneSafetyWindow { get; set; } = InheritKeySafety(
        earlier, isFetching: source is not null);

    public bool MayHaveMissedTombstones =>
        TombstoneSafetyWindow is not { } safe || time.GetElapsedTime(safe.At) >= safe.For;

    public TimeSpan DeleteRetention =>
        TimeSpan.FromMilliseconds(
            Math.Min(replica.Log.Settings.DeleteRetentionMs, (long)TimeSpan.MaxValue.TotalMilliseconds / 2));

    public void End() => _isEnded = true;

    /// <summary>The source's log may have diverged since the last response, so the next fetch verifies it.</summary>
    public void RestartFollowing(SourceLeader leader)
    {
        Leader = leader;
        HasSourceForks = false;
        VerifiedEnd = -1;
    }

    public void ReportError(string error) => _report = _report with { Error = error };

    /// <summary>
    /// Records that the source has compacted records away. Call this before appending the batches with offset gaps, so
    /// that no progress report includes those batches without the compaction notice.
    /// </summary>
    public void RecordCompaction(long sourceEnd) =>
        _report = _report with { SourceEnd = sourceEnd, CompleteAt = sourceEnd };

    public bool IsWaitingForFollowers()
    {
        while (_uncommitted.TryPeek(out var oldest) && oldest.End <= replica.HighWatermark)
        {
            _uncommittedBytes -= _uncommitted.Dequeue().Bytes;
        }

        return _uncommittedBytes > MaxUncommittedBytes;
    }

    /// <summary>Updates the progress after the records of a fetch response, if any, have been appended.</summary>
    /// <param name="receivedAt">The timestamp of the response.</param>
    public void RecordFetch(int bytes, long sourceEnd, long receivedAt)
    {
        var end = replica.Log.LogEndOffset;
        var caughtUpAt = _report.CaughtUpAt;
        VerifiedEnd = end;
        Failures = 0;
        SourceBehindCount = 0;
        if (bytes > 0)
        {
            ServedAt = receivedAt;
            _uncommitted.Enqueue((end, bytes));
            _uncommittedBytes += bytes;
        }

        // A busy source is always a little ahead. Reaching its earlier end counts as having been caught up at that
        // time.
        var isCaughtUp = end >= sourceEnd;
        if (isCaughtUp || _catchUpTarget is null)
        {
            _catchUpTarget = (sourceEnd, receivedAt);
        }

        var target = _catchUpTarget.Value;
        if (end >= target.SourceEnd)
        {
            caughtUpAt = target.At;
            TombstoneSafetyWindow = (target.At, DeleteRetention);
            _catchUpTarget = isCaughtUp ? null : (sourceEnd, receivedAt);
        }

        var firstSourceEnd = _report.FirstSourceEnd ?? sourceEnd;
        _report = _report with
        {
            SourceEnd = sourceEnd,
            FirstSourceEnd = firstSourceEnd,
            HeardAt = receivedAt,
            CaughtUpAt = caughtUpAt,
            Error = null,
        };
    }

    public PartitionProgress GetProgress()
    {
        // Read the high watermark last. It is then at least the sealed end offset, and covers the marker of any
        // transaction that no longer shows as open.
        var sealedEpoch = replica.SealedEpoch;
        var hasOpenTransaction = replica.Log.FirstUnstableOffset is not null;
        var end = replica.HighWatermark;
        var report = _report;

        // Consumer positions are released once the leader reports that it has caught up. Report that only when the
        // followers have the records too.
        var isFirstEndCommitted = report.FirstSourceEnd is { } firstSourceEnd && end >= firstSourceEnd;
        var caughtUpAgo = isFirstEndCommitted ? GetTimeSince(report.CaughtUpAt) : null;
        return new PartitionProgress(
            report.SourceEnd, end, hasOpenTransaction, GetTimeSince(report.HeardAt), caughtUpAgo, report.Error,
            sealedEpoch)
        {
            Notice = end < report.CompleteAt ? MirrorNotices.Compacted : null,
        };
    }

    private static Report CreateInitialReport(MirroredPartition? earlier, bool isFetching)
    {
        if (earlier is null)
        {
            return new Report(SourceEnd: -1, HeardAt: null, CaughtUpAt: null, Error: null);
        }

        return isFetching ? earlier._report with { Error = null } : earlier._report;
    }

    private static (long At, TimeSpan For)? InheritKeySafety(MirroredPartition? earlier, bool isFetching)
    {
        if (!isFetching || earlier is null || earlier.IsEnded)
        {
            return null;
        }

        return earlier.TombstoneSafetyWindow;
    }

    private TimeSpan? GetTimeSince(long? timestamp) => timestamp is { } at ? time.GetElapsedTime(at) : null;
}
