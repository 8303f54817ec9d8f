using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The log messages of the storage layer.</summary>
internal static partial class StorageEvents
{
    [LoggerMessage(1, LogLevel.Warning, "{TopicPartition}: repaired when it was opened: {Report}")]
    public static partial void Repaired(ILogger logger, TopicPartition topicPartition, RecoveryReport report);

    // Debug level, because a directory may have thousands of logs. Its failure is reported once, when it is taken
    // offline.
    [LoggerMessage(2, LogLevel.Debug, "{TopicPartition}: the disk failed in {Folder}")]
    public static partial void Failed(ILogger logger, TopicPartition topicPartition, string folder, Exception error);

    [LoggerMessage(3, LogLevel.Debug, "{TopicPartition}: new segment at offset {BaseOffset}")]
    public static partial void Rolled(ILogger logger, TopicPartition topicPartition, long baseOffset);

    [LoggerMessage(4, LogLevel.Information, "{TopicPartition}: truncated to offset {Offset}")]
    public static partial void Truncated(ILogger logger, TopicPartition topicPartition, long offset);

    [LoggerMessage(
        5, LogLevel.Information, "{TopicPartition}: log start is now offset {Offset}, {Segments} segments deleted")]
    public static partial void StartMoved(ILogger logger, TopicPartition topicPartition, long offset, int segments);

    [LoggerMessage(6, LogLevel.Warning, "{Path}: unreadable, its content is rebuilt or taken as empty")]
    public static partial void Unreadable(ILogger logger, string path);

    [LoggerMessage(
        7,
        LogLevel.Information,
        "{TopicPartition}: compacted up to offset {Offset}, {BytesBefore} bytes are now {BytesAfter}, in {Milliseconds} ms")]
    public static partial void Cleaned(
        ILogger logger,
        TopicPartition topicPartition,
        long offset,
        long bytesBefore,
        long bytesAfter,
        long milliseconds);

    [LoggerMessage(
        8,
        LogLevel.Error,
        "{TopicPartition}: not compacted until it is repaired, because records are damaged: {Reason}")]
    public static partial void Uncleanable(ILogger logger, TopicPartition topicPartition, string reason);

    [LoggerMessage(9, LogLevel.Warning, "{TopicPartition}: not compacted now, and tried again later: {Reason}")]
    public static partial void CleaningPutOff(ILogger logger, TopicPartition topicPartition, string reason);

    [LoggerMessage(10, LogLevel.Error, "Compaction has failed, and goes on in {Pause}")]
    public static partial void CleanerFailed(ILogger logger, Exception error, TimeSpan pause);

    [LoggerMessage(
        11, LogLevel.Error, "{TopicPartition}: the records at offsets {First} to {Last} are damaged: {Reason}")]
    public static partial void Damaged(
        ILogger logger, TopicPartition topicPartition, long first, long last, string reason);

    [LoggerMessage(12, LogLevel.Warning, "{Path}: the segment is written again from its records, because {Reason}")]
    public static partial void Rewrites(ILogger logger, string path, string reason);

    [LoggerMessage(13, LogLevel.Error, "The background check of the logs has failed, and starts again in {Pause}")]
    public static partial void ScrubFailed(ILogger logger, Exception error, TimeSpan pause);

    [LoggerMessage(
        14, LogLevel.Error, "{TopicPartition}: the log ends at offset {End}, and had reached {Expected} on disk")]
    public static partial void EndsEarly(ILogger logger, TopicPartition topicPartition, long end, long expected);

    [LoggerMessage(
        15, LogLevel.Warning, "{Path}: this part of the key index is rebuilt from the log, because {Reason}")]
    public static partial void KeyRunDamaged(ILogger logger, string path, string reason);

    [LoggerMessage(16, LogLevel.Warning, "{Folder}: the folder is removed later: {Reason}")]
    public static partial void RemovalPostponed(ILogger logger, string folder, string reason);

    [LoggerMessage(
        17, LogLevel.Warning, "{Path}: the bytes that recovery cuts are not kept, for lack of space or resources")]
    public static partial void CutBatchesNotKept(ILogger logger, string path);

    [LoggerMessage(18, LogLevel.Debug, "{TopicPartition}: the log cannot use the journal now: {Reason}")]
    public static partial void JournalNotJoined(ILogger logger, TopicPartition topicPartition, string reason);

    [LoggerMessage(30, LogLevel.Warning, "{Directory}: the logs are synced one by one, which is slower: {Reason}")]
    public static partial void VolumeNotFlushed(ILogger logger, string directory, string reason);

    [LoggerMessage(
        19,
        LogLevel.Warning,
        "{Folder}: the cut at offset {Offset} may lose acknowledged records, and a shortage keeps that from the disk")]
    public static partial void SuspectCutNotStored(ILogger logger, string folder, long offset);
}
