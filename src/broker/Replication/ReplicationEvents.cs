using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Replication;

/// <summary>The log messages that replication writes outside its actors.</summary>
internal static partial class ReplicationEvents
{
    [LoggerMessage(1, LogLevel.Error, "{Path}: the log directory failed and is offline; "
        + "its partitions return KAFKA_STORAGE_ERROR until this node is restarted, and are led by other replicas where there are any in sync")]
    public static partial void DirectoryOffline(ILogger logger, string path, Exception error);

    [LoggerMessage(2, LogLevel.Warning,
        "{Partition}: the metadata does not place it here; its records were set aside in {Folder}, which nothing deletes")]
    public static partial void StraySetAside(ILogger logger, TopicPartition partition, string folder);

    [LoggerMessage(
        3,
        LogLevel.Warning,
        "{Folder} was set aside as a stray by an earlier start; delete it when its records are not wanted")]
    public static partial void StrayKept(ILogger logger, string folder);

    [LoggerMessage(4, LogLevel.Error, "{Path}: the checkpoints cannot be written")]
    public static partial void CheckpointFailed(ILogger logger, string path, Exception error);

    [LoggerMessage(5, LogLevel.Warning, "Broker {Leader} cannot be fetched from, and is tried again: {Reason}")]
    public static partial void LeaderLost(ILogger logger, int leader, string reason);

    [LoggerMessage(
        6,
        LogLevel.Debug,
        "{Partition}: the fetch from leader {Leader} in epoch {Epoch} at offset {Offset} failed: {Error} {Reason}")]
    public static partial void FetchFailed(
        ILogger logger, TopicPartition partition, int leader, int epoch, long offset, ErrorCode error, string? reason);

    [LoggerMessage(
        7, LogLevel.Warning, "Changes of the in-sync replicas of {Count} partitions wait for the controller: {Reason}")]
    public static partial void IsrProposalsFailed(ILogger logger, int count, string reason);

    [LoggerMessage(
        8,
        LogLevel.Warning,
        "The log directories of {Count} replicas are not reported to the controller yet: {Reason}")]
    public static partial void AssignmentsFailed(ILogger logger, int count, string reason);

    [LoggerMessage(
        9,
        LogLevel.Error,
        "The records of {Count} partitions that this node should hold are in none of its log directories: "
            + "{Partitions}. They are not served from here. "
            + "Start the node again with the directory that holds them; or, if it is gone, accept the loss: "
            + "kafka-leader-election --election-type unclean --topic NAME --partition NUMBER")]
    public static partial void ReplicasLost(ILogger logger, int count, string partitions);

    [LoggerMessage(20, LogLevel.Error,
        "The records of {Count} partitions lie in a log directory that cannot be used: {Partitions}. They are not served from here. "
        + "Fix {Directories}, or free space there if its disk is full, and start the node again")]
    public static partial void ReplicasOffline(ILogger logger, int count, string partitions, string directories);

    [LoggerMessage(10, LogLevel.Information, "{Partition}: moves from {Source} to {Target}")]
    public static partial void MoveBegins(ILogger logger, TopicPartition partition, string source, string target);

    [LoggerMessage(
        11, LogLevel.Information, "{Partition}: has moved from {Source} to {Target}, up to offset {LogEndOffset}")]
    public static partial void Moved(
        ILogger logger, TopicPartition partition, string source, string target, long logEndOffset);

    [LoggerMessage(12, LogLevel.Error, "{Partition}: does not move to {Target}: {Reason}")]
    public static partial void MoveFailed(ILogger logger, TopicPartition partition, string target, string reason);

    [LoggerMessage(13, LogLevel.Warning, "{Partition}: was found in two log directories with different records. "
        + "The log that is not in use is kept in {Folder}, which nothing deletes")]
    public static partial void DuplicateSetAside(ILogger logger, TopicPartition partition, string folder);

    [LoggerMessage(14, LogLevel.Warning,
        "The tiered storage cannot be used for {What}. Segments stay in the local logs until they are copied; retrying with backoff")]
    public static partial void TierFails(ILogger logger, string what, Exception error);

    [LoggerMessage(15, LogLevel.Information, "The tiered storage works again")]
    public static partial void TierWorks(ILogger logger);

    [LoggerMessage(16, LogLevel.Error, "{Path}: its disk has {Free} MiB free, and {Setting} keeps {Reserve} MiB. "
        + "Clients can read what lies there and write nothing more until {Enough} MiB are free: "
        + "lower the retention of large topics, or enlarge the disk")]
    public static partial void DiskIsShort(
        ILogger logger, string path, long free, long reserve, string setting, long enough);

    [LoggerMessage(
        17,
        LogLevel.Information,
        "{Path}: its disk has {Free} MiB free, which is enough for {Setting}. Clients can write again")]
    public static partial void DiskHasSpace(ILogger logger, string path, long free, string setting);

    [LoggerMessage(
        18,
        LogLevel.Warning,
        "{Directories}: the log directory began empty, without meta.properties, and {Count} partitions "
            + "had their records in one that this node no longer has: {Partitions}. "
            + "If the disk is only not mounted, stop the node, mount it, and start the node again. "
            + "Otherwise the records are copied from other replicas, where there are any")]
    public static partial void DirectoryEmptied(ILogger logger, string directories, int count, string partitions);

    [LoggerMessage(
        21, LogLevel.Error, "{Folder}: the old copy of a moved replica cannot be deleted. The next start tries again")]
    public static partial void FolderStays(ILogger logger, string folder, Exception error);

    [LoggerMessage(
        22, LogLevel.Information, "{Partition}: the segment at offset {BaseOffset} is replaced, and can be read again")]
    public static partial void Repaired(ILogger logger, TopicPartition partition, long baseOffset);

    [LoggerMessage(
        23,
        LogLevel.Warning,
        "{Partition}: offsets {First} to {Last} were missing here, and are copied from broker {Source}")]
    public static partial void CaughtUp(ILogger logger, TopicPartition partition, long first, long last, int source);

    [LoggerMessage(
        24,
        LogLevel.Error,
        "{Partition}: the records at offsets {First} to {Last} are lost, and consumers skip them: {Reason}")]
    public static partial void RecordsLost(
        ILogger logger, TopicPartition partition, long first, long last, string reason);

    [LoggerMessage(60, LogLevel.Error, "{Partition}: any records from offset {Offset} on are lost: {Reason}")]
    public static partial void EndLost(ILogger logger, TopicPartition partition, long offset, string reason);

    [LoggerMessage(61, LogLevel.Warning, "The losses of {Count} replicas are not in the metadata yet: {Reason}")]
    public static partial void LossesNotRecorded(ILogger logger, int count, string reason);

    [LoggerMessage(62, LogLevel.Warning, "The log directory {Path} cannot keep the report of a loss: {Reason}")]
    public static partial void LossReportInaccessible(ILogger logger, string path, string reason);

    [LoggerMessage(
        25,
        LogLevel.Warning,
        "{Partition}: its folder is gone, and held records up to offset {EndOffset} at the last checkpoint")]
    public static partial void FolderMissing(ILogger logger, TopicPartition partition, long endOffset);

    [LoggerMessage(
        26, LogLevel.Warning, "{Folder}: the topic id in partition.metadata was damaged, and is written again")]
    public static partial void TopicIdRepaired(ILogger logger, string folder);

    [LoggerMessage(27, LogLevel.Warning,
        "{Partition}: milena.repair.accept-loss names no offsets, so it gives up any records that no running replica has, also in tiered storage and after later damage. Remove the setting before the next start")]
    public static partial void AcceptsLoss(ILogger logger, TopicPartition partition);

    [LoggerMessage(28, LogLevel.Warning, "{TopicPartition}: the key index cannot follow the log now: {Reason}")]
    public static partial void KeyIndexBehind(ILogger logger, TopicPartition topicPartition, string reason);

    [LoggerMessage(29, LogLevel.Warning, "{TopicPartition}: the files of the key index are merged later: {Reason}")]
    public static partial void KeyIndexNotMerged(ILogger logger, TopicPartition topicPartition, string reason);

    [LoggerMessage(30, LogLevel.Error, "{TopicPartition}: the key index has failed")]
    public static partial void KeyIndexFailed(ILogger logger, TopicPartition topicPartition, Exception error);

    [LoggerMessage(31, LogLevel.Error, "{Partition}: the transaction at offset {Offset} has lost its marker: {Reason}")]
    public static partial void MarkerLost(ILogger logger, TopicPartition partition, long offset, string reason);

    [LoggerMessage(
        40,
        LogLevel.Warning,
        "Work on logs fails until a shortage ends (failures since the last such line: {Failures}). {Reason}")]
    public static partial void ResourceIsShort(ILogger logger, int failures, string reason);

    [LoggerMessage(41, LogLevel.Warning, "{TopicPartition}: the move to another log directory begins again: {Reason}")]
    public static partial void MoveStartsOver(ILogger logger, TopicPartition topicPartition, string reason);

    [LoggerMessage(
        42,
        LogLevel.Warning,
        "{Partition}: tiered storage has records below offset {Offset} that this disk lacks. The log continues after them")]
    public static partial void ContinuesAfterTier(ILogger logger, TopicPartition partition, long offset);

    [LoggerMessage(
        43, LogLevel.Warning, "{Partition}: the log cannot be compared with tiered storage: {Reason}")]
    public static partial void TierNotCompared(ILogger logger, TopicPartition partition, string reason);

    [LoggerMessage(44, LogLevel.Error, "{Partition}: from offset {Offset} on, {Reason}")]
    public static partial void DiffersFromTier(ILogger logger, TopicPartition partition, long offset, string reason);
}
