using Milena.Model;

namespace Milena.Client;

/// <summary>The lookup that is still needed before a partition can be fetched.</summary>
internal enum PositionStage
{
    /// <summary>The group's committed offset must be fetched.</summary>
    Committed,

    /// <summary>The offset for <see cref="PartitionPosition.Timestamp"/> must be looked up.</summary>
    Timestamp,

    /// <summary>The offset is known, so no lookup is needed.</summary>
    Known,
}

/// <summary>
/// How far one partition has been fetched and read. A seek replaces the object, which invalidates the records fetched
/// for the old one.
/// </summary>
internal sealed class PartitionPosition
{
    private volatile bool _isPaused;
    private volatile bool _isDropped;

    private PartitionPosition(TopicPartition partition, PositionStage stage)
    {
        Partition = partition;
        Stage = stage;
    }

    public TopicPartition Partition { get; }

    /// <summary>
    /// The topic that the offsets belong to. Empty before a lookup or fetch, and with brokers without topic ids.
    /// </summary>
    public Guid TopicId { get; set; }

    /// <summary>
    /// The topic that the application's offsets belong to. After a topic was created again, it stays the deleted one
    /// until the application reads from the new one.
    /// </summary>
    public Guid ReadTopicId { get; set; }

    /// <summary>The deleted topic of the same name that was read before, if there was one.</summary>
    public Guid FormerTopicId { get; set; }

    /// <summary>Written under the fetcher's lock, like all properties down to <see cref="EndOffset"/>.</summary>
    public PositionStage Stage { get; private set; }

    /// <summary>UTC milliseconds since 1970, or a constant of <see cref="OffsetQuery"/>.</summary>
    public long Timestamp { get; private set; }

    /// <summary>The group's commit at which reading began; null if it began elsewhere.</summary>
    public CommittedOffset? StartCommit { get; set; }

    /// <summary>The next offset to ask a broker for.</summary>
    public long FetchOffset { get; set; } = -1;

    /// <summary>
    /// The epoch of the leader that wrote the last batch before <see cref="FetchOffset"/>; -1 where unknown.
    /// </summary>
    public int FetchedEpoch { get; set; } = -1;

    /// <summary>The leader epoch for which <see cref="FetchOffset"/> was last validated.</summary>
    public int CheckedEpoch { get; set; } = -1;

    /// <summary>A follower in this client's rack that is read from instead of the leader; -1 for none.</summary>
    public int PreferredReplica { get; set; } = -1;

    /// <summary>The timestamp at which the leader is asked again which follower to read from.</summary>
    public long PreferredReplicaExpiresAt { get; set; }

    /// <summary>Whether a request for this partition is in flight.</summary>
    public bool IsRequested { get; set; }

    /// <summary>The number of fetch responses that the application has not finished reading.</summary>
    public int BufferedFetchCount { get; set; }

    /// <summary>Thrown once the application has read the buffered records.</summary>
    public Exception? ErrorAfterRecords { get; set; }

    /// <summary>After an error, the partition is not fetched before this timestamp.</summary>
    public long BackoffUntil { get; set; } = long.MinValue;

    /// <summary>
    /// The timestamp since which all requests for the partition have failed; <see cref="long.MaxValue"/> if the last
    /// request succeeded.
    /// </summary>
    public long FailingSince { get; set; } = long.MaxValue;

    /// <summary>
    /// A sequence number of the partition's last fetched records. Partitions with lower numbers come first in a
    /// request, for fairness.
    /// </summary>
    public long LastFetchSequence { get; set; }

    /// <summary>The high watermark, or the last stable offset for read-committed; -1 before any response.</summary>
    public long EndOffset { get; set; } = -1;

    /// <summary>The next offset to return to the application; -1 while it is unknown.</summary>
    public long ReturnedOffset { get; set; } = -1;

    public int ReturnedEpoch { get; set; } = -1;

    /// <summary>
    /// How many offsets lie between the next record to return and the end; null while one of them is unknown.
    /// </summary>
    public long? Lag
    {
        get
        {
            // Read each offset once, because other threads change them.
            var end = EndOffset;
            var next = ReturnedOffset;
            if (end < 0 || next < 0)
            {
                return null;
            }

            return Math.Max(0, end - next);
        }
    }

    /// <summary>
    /// The next offset that the application has not processed. It catches up when the application asks for more
    /// records.
    /// </summary>
    public long ProcessedOffset { get; private set; } = -1;

    public int ProcessedEpoch { get; private set; } = -1;

    /// <summary>
    /// Whether records were returned to the application since the position was last added to a transaction.
    /// </summary>
    public bool HasReturnedRecords { get; set; }

    /// <summary>The group's committed offset; -1 for none.</summary>
    public long CommittedOffset { get; set; } = -1;

    /// <summary>Fetched records are kept while the partition is paused.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>Whether this position was replaced, or the partition is no longer read.</summary>
    public bool IsDropped
    {
        get => _isDropped;
        set => _isDropped = value;
    }

    public static PartitionPosition FromGroup(TopicPartition partition) => new(partition, PositionStage.Committed);

    public static PartitionPosition At(TopicPartition partition, long timestamp) =>
        new(partition, PositionStage.Timestamp) { Timestamp = timestamp };

    public static PartitionPosition At(TopicPartition partition, CommittedOffset offset)
    {
        var position = new PartitionPosition(partition, PositionStage.Known);
        position.SetOffset(offset.Offset, offset.LeaderEpoch);
        return position;
    }

    /// <summary>
    /// Creates a replacement for a position. Records that were returned but not processed yet still count as
    /// unprocessed.
    /// </summary>
    public static PartitionPosition CreateReplacement(PartitionPosition before, CommittedOffset offset)
    {
        var position = At(before.Partition, offset);
        position.HasReturnedRecords = before.HasReturnedRecords;
        position.TopicId = before.TopicId;
        position.ReadTopicId = before.ReadTopicId;
        position.FormerTopicId = before.FormerTopicId;
        if (before.ProcessedOffset >= 0 && before.ProcessedOffset < offset.Offset)
        {
            position.ProcessedOffset = before.ProcessedOffset;
            position.ProcessedEpoch = before.ProcessedEpoch;
        }

        return position;
    }

    /// <summary>Notes which topic the first offset belongs to, because it may be replaced before a fetch.</summary>
    public void BindToTopic(Guid topicId)
    {
        if (TopicId == Guid.Empty)
        {
            TopicId = topicId;
            ReadTopicId = topicId;
        }
    }

    public void SetOffset(long offset, int epoch)
    {
        // Move the processed offset only if no returned record is unprocessed. An offset reset must not mark such
        // records as processed.
        if (ProcessedOffset == ReturnedOffset)
        {
            ProcessedOffset = offset;
            ProcessedEpoch = epoch;
        }

        FetchOffset = offset;
        ReturnedOffset = offset;
        FetchedEpoch = epoch;
        ReturnedEpoch = epoch;
        CommittedOffset = -1;
        Stage = PositionStage.Known;
    }

    /// <summary>Invalidates the offset, so that it is looked up by timestamp.</summary>
    public void InvalidateOffset(long timestamp)
    {
        Stage = PositionStage.Timestamp;
        Timestamp = timestamp;
        PreferredReplica = -1;
    }

    public void MarkProcessed()
    {
        ProcessedOffset = ReturnedOffset;
        ProcessedEpoch = ReturnedEpoch;
    }
}
