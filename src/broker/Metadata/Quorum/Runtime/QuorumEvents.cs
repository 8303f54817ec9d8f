using Microsoft.Extensions.Logging;

namespace Milena.Metadata.Quorum;

/// <summary>What the quorum writes to the program's log.</summary>
internal static partial class QuorumEvents
{
    [LoggerMessage(
        1,
        LogLevel.Debug,
        "Metadata quorum: {Replica} is {Role} in epoch {Epoch}, leader {Leader}, end offset {EndOffset}")]
    public static partial void RoleChanged(
        ILogger logger, ReplicaKey replica, QuorumRole role, int epoch, int? leader, long endOffset);

    [LoggerMessage(2, LogLevel.Warning,
        "Metadata quorum: {Replica} cuts its log at offset {Offset} in epoch {Epoch}, where it differs from the leader's")]
    public static partial void Truncated(ILogger logger, ReplicaKey replica, long offset, int epoch);

    [LoggerMessage(4, LogLevel.Information,
        "Metadata quorum: {Replica} fetches the snapshot {File} in epoch {Epoch}, "
        + "because its leader's log begins above this one's end")]
    public static partial void FetchingSnapshot(ILogger logger, ReplicaKey replica, string file, int epoch);

    [LoggerMessage(
        5, LogLevel.Information, "Metadata quorum: {Replica} goes on from the snapshot {File} in epoch {Epoch}")]
    public static partial void GoesOnFromSnapshot(ILogger logger, ReplicaKey replica, string file, int epoch);

    [LoggerMessage(
        6,
        LogLevel.Error,
        "Metadata quorum: {Replica} fetched the snapshot {File}, which is damaged, and will fetch it again. {Problem}")]
    public static partial void SnapshotRefused(ILogger logger, ReplicaKey replica, string file, string problem);

    [LoggerMessage(7, LogLevel.Error,
        "The metadata log ends at offset {EndOffset}, and has lost the records up to offset {LostEndOffset}: {Cause}. This node copies them from "
        + "the leader. Until then it does not stand for election, and votes only for nodes that have them")]
    public static partial void RecordsLost(ILogger logger, long endOffset, long lostEndOffset, string cause);

    [LoggerMessage(8, LogLevel.Information, "The metadata log is repaired: it ends at offset {EndOffset}")]
    public static partial void Repaired(ILogger logger, long endOffset);

    [LoggerMessage(9, LogLevel.Warning, "'{Path}' was damaged, missing or outdated, and is written again")]
    public static partial void FileRestored(ILogger logger, string path);

    [LoggerMessage(
        10,
        LogLevel.Warning,
        "{Count} segments of the metadata log were set aside; no acknowledged record is lost: {Cause}")]
    public static partial void SegmentsUnused(ILogger logger, int count, string cause);

    [LoggerMessage(3, LogLevel.Error, "Metadata quorum: {Replica} stops in epoch {Epoch}")]
    public static partial void Failed(ILogger logger, ReplicaKey replica, int epoch, Exception cause);
}
