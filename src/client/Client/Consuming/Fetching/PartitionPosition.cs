using Milena.Model;

namespace Milena.Client;

/// <summary>What has to be known before records of a partition can be fetched.</summary>
internal enum PositionStage
{
    /// <summary>What the group has committed.</summary>
    Committed,

    /// <summary>Which offset belongs to <see cref="PartitionPosition.Timestamp"/>.</summary>
    Timestamp,

    /// <summary>Nothing: the offset stands.</summary>
    Known,
}

/// <summary>How far one partition is fetched, and how far read. A seek puts a new one in its place, so that what was fetched for the old one counts no more.</summary>
internal sealed class PartitionPosition
{
    private volatile bool _isPaused;
    private volatile bool _isDropped;

    private PartitionPosition(TopicPartition partition, PositionStage stage) => (Partition, Stage) = (partition, stage);

    public TopicPartition Partition { get; }

    /// <summary>Written under the fetcher's lock, as everything down to <see cref="EndOffset"/>.</summary>
    public PositionStage Stage { get; private set; }

    /// <summary>UTC milliseconds since 1970, or a constant of <see cref="OffsetQuery"/>.</summary>
    public long Timestamp { get; private set; }

    /// <summary>The next offset to ask a broker for.</summary>
    public long FetchOffset { get; set; } = -1;

    /// <summary>The epoch of the leader that wrote the last batch before <see cref="FetchOffset"/>; -1 where unknown.</summary>
    public int FetchedEpoch { get; set; } = -1;

    /// <summary>The epoch of the leader that <see cref="FetchOffset"/> was last known to be good for.</summary>
    public int CheckedEpoch { get; set; } = -1;

    /// <summary>A follower in this client's rack that is read from instead of the leader; -1 for none.</summary>
    public int Follower { get; set; } = -1;

    /// <summary>The timestamp at which the leader is asked again which follower to read from.</summary>
    public long FollowerUntil { get; set; }

    /// <summary>Whether a request for it is under way.</summary>
    public bool IsAsked { get; set; }

    /// <summary>Answers that the application has not read to their end.</summary>
    public int Waiting { get; set; }

    /// <summary>Not asked for before that timestamp, after an error.</summary>
    public long PausedUntil { get; set; } = long.MinValue;

    /// <summary>When it last had records, as a count of answers: others go first then.</summary>
    public long Turn { get; set; }

    /// <summary>The end of what readers may see, as of the last answer; -1 before it.</summary>
    public long EndOffset { get; set; } = -1;

    /// <summary>The next offset that the application has not had; -1 while it is unknown.</summary>
    public long ReturnedOffset { get; set; } = -1;

    public int ReturnedEpoch { get; set; } = -1;

    /// <summary>The next offset that the application has not processed: it follows when the application comes for more.</summary>
    public long ProcessedOffset { get; private set; } = -1;

    public int ProcessedEpoch { get; private set; } = -1;

    /// <summary>Whether the application has records of it that no transaction has the position of.</summary>
    public bool HasGiven { get; set; }

    /// <summary>What the group knows; -1 for nothing.</summary>
    public long CommittedOffset { get; set; } = -1;

    /// <summary>What was fetched is kept while it lasts.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>Whether another one has taken its place, or the partition is no longer read.</summary>
    public bool IsDropped
    {
        get => _isDropped;
        set => _isDropped = value;
    }

    public static PartitionPosition FromGroup(TopicPartition partition) => new(partition, PositionStage.Committed);

    public static PartitionPosition At(TopicPartition partition, long timestamp) => new(partition, PositionStage.Timestamp) { Timestamp = timestamp };

    public static PartitionPosition At(TopicPartition partition, CommittedOffset offset)
    {
        var position = new PartitionPosition(partition, PositionStage.Known);
        position.Found(offset.Offset, offset.LeaderEpoch);
        return position;
    }

    /// <summary>Takes the place of one of which the application may have records in hand: those do not count as processed by that.</summary>
    public static PartitionPosition InPlaceOf(PartitionPosition before, CommittedOffset offset)
    {
        var position = At(before.Partition, offset);
        position.HasGiven = before.HasGiven;
        if (before.ProcessedOffset >= 0 && before.ProcessedOffset < offset.Offset)
        {
            (position.ProcessedOffset, position.ProcessedEpoch) = (before.ProcessedOffset, before.ProcessedEpoch);
        }

        return position;
    }

    public void Found(long offset, int epoch)
    {
        // Records that the application has in hand do not count as processed because a new offset had to be found behind them.
        if (ProcessedOffset == ReturnedOffset)
        {
            (ProcessedOffset, ProcessedEpoch) = (offset, epoch);
        }

        (FetchOffset, ReturnedOffset) = (offset, offset);
        (FetchedEpoch, ReturnedEpoch) = (epoch, epoch);
        CommittedOffset = -1;
        Stage = PositionStage.Known;
    }

    /// <summary>An offset has to be found anew.</summary>
    public void Lose(long timestamp) => (Stage, Timestamp, Follower) = (PositionStage.Timestamp, timestamp, -1);

    public void Processed() => (ProcessedOffset, ProcessedEpoch) = (ReturnedOffset, ReturnedEpoch);
}
