using Milena.Model;

namespace Milena.Storage;

/// <summary>The result of an append.</summary>
/// <param name="BaseOffset">-1 with an error. A duplicate has the offset that it was first given.</param>
/// <param name="LogAppendTimeMs">-1 unless the batch carries LogAppendTime.</param>
public readonly record struct AppendResult(
    ErrorCode Error,
    long BaseOffset,
    long LastOffset,
    long LogStartOffset,
    long LogAppendTimeMs,
    bool IsDuplicate,
    string? Message);

/// <summary>The location of the batch that holds an offset.</summary>
public readonly record struct LogPosition(long Offset, long SegmentBaseOffset, int Position);

/// <summary>What a read found besides the bytes.</summary>
/// <param name="Start">Where the slice begins; the fetch offset itself when there are no bytes.</param>
/// <param name="FirstBatchBytes">Bytes of the first batch, also if it did not fit; 0 if there is none.</param>
public readonly record struct LogReadInfo(
    ErrorCode Error, LogPosition Start, int FirstBatchBytes, long LogStartOffset, long LogEndOffset)
{
    /// <summary>The slice is shorter than the limits allow, because the next batch is damaged.</summary>
    public bool EndsAtDamage { get; init; }
}

/// <summary>A record found by its timestamp; -1 in each field when there is none.</summary>
public readonly record struct TimestampOffset(long TimestampMs, long Offset, int LeaderEpoch)
{
    public static TimestampOffset None { get; } = new(-1, -1, -1);

    public bool IsFound => Offset >= 0;
}

/// <summary>
/// The state in which the previous process left a partition, according to the directory's checkpoints and
/// clean-shutdown marker.
/// </summary>
/// <param name="CleanShutdown">The last process closed every log: nothing has to be checked.</param>
/// <param name="RecoveryPoint">The offset below which the log was durable.</param>
/// <param name="LogStartOffset">The checkpointed log start offset; 0 if unknown.</param>
/// <param name="CleanedOffset">The offset below which the log was compacted; 0 if unknown.</param>
/// <param name="CheckpointIsLost">
/// The file of the recovery points is missing or damaged: any part of the log may have been durable.
/// </param>
public readonly record struct LogRecovery(
    bool CleanShutdown, long RecoveryPoint = 0, long LogStartOffset = 0, long HighWatermark = 0, long CleanedOffset = 0,
    bool CheckpointIsLost = false)
{
    /// <summary>
    /// True for a partition's replica, which other replicas can repair: damage in durable records stays as a range that
    /// cannot be read. Any other log ends at the first bad batch that recovery meets.
    /// </summary>
    public bool IsReplica { get; init; }

    /// <summary>The checkpoints have no checksum, as when Kafka wrote them, so the summary is out of date.</summary>
    public bool IsForeign { get; init; }

    /// <summary>The file of the log start offsets is damaged.</summary>
    public bool LogStartIsLost { get; init; }

    /// <summary>
    /// The caller syncs the whole volume before the log is used or checkpointed, so an intact log needs no syncs of its
    /// own.
    /// </summary>
    public bool CallerSyncs { get; init; }

    /// <summary>The folder was last written as a replica, so a missing <see cref="LogSummary"/> may be lost.</summary>
    internal bool ExpectsSummary { get; init; }

    /// <summary>The offset below which the journal shows that the log was durable; 0 if it shows nothing.</summary>
    internal long JournaledOffset { get; init; }

    /// <summary>Where the log ended when this same process closed it; null after a restart.</summary>
    internal long? KnownEndOffset { get; init; }
}

/// <summary>What opening a log had to repair.</summary>
public sealed record RecoveryReport
{
    /// <summary>Segments whose batches were checked one by one.</summary>
    public int SegmentsChecked { get; init; }

    /// <summary>Bytes cut off after the last intact batch, including deleted segments.</summary>
    public long BytesCut { get; init; }

    /// <summary>The first offset that was cut off; null if nothing was cut.</summary>
    public long? CutAtOffset { get; init; }
    public string? CutReason { get; init; }

    /// <summary>Whether a replica had further batches after the bad one, so that more than a write is lost.</summary>
    public bool HasCutLaterBatches { get; init; }

    /// <summary>From this or an earlier recovery, until <see cref="LogDirectory.ForgetSuspectCut"/>.</summary>
    public SuspectCut? SuspectCut { get; init; }

    public int SegmentsDeleted { get; init; }
    public int IndexesRebuilt { get; init; }

    public bool IsClean => BytesCut == 0 && SegmentsDeleted == 0 && IndexesRebuilt == 0;

    /// <summary>A summary for operators.</summary>
    public override string ToString()
    {
        var cutDetails = CutAtOffset is { } offset ? $" from offset {offset} on ({CutReason})" : "";
        return $"{BytesCut} bytes cut off{cutDetails}, "
            + $"{SegmentsDeleted} segments deleted, {IndexesRebuilt} indexes rebuilt";
    }
}
