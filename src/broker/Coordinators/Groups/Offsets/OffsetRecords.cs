using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// Committed offsets as records of <c>__consumer_offsets</c>, in Kafka's schemas, so that its tools can read them.
/// </summary>
internal static class OffsetRecords
{
    /// <summary>The key type of a committed offset.</summary>
    public const short KeyType = OffsetCommitKey.ApiKey;

    /// <summary>The key type that very old brokers wrote. The key layout is the same.</summary>
    public const short LegacyKeyType = LegacyOffsetCommitKey.ApiKey;

    /// <summary>The version that carries the topic id, which 4.3 brokers write.</summary>
    private const short ValueVersion = 4;

    /// <summary>The only value version that has an expiry timestamp.</summary>
    private const short ExpiringValueVersion = 1;

    public static CoordinatorRecord OfOffset(
        string groupId, string topic, int partition, in CommittedOffset committed) => new(
        CreateOffsetKey(groupId, topic, partition),
        new OffsetCommitValue
        {
            Offset = committed.Offset,
            LeaderEpoch = committed.LeaderEpoch,
            Metadata = committed.Metadata,
            CommitTimestamp = committed.CommitTimestampMs,
            ExpireTimestamp = committed.ExpireTimestampMs ?? -1,
            TopicId = committed.TopicId,
            SourceOffset = committed.SourceOffset,
            IsCopied = committed.IsCopied,
        },
        committed.ExpireTimestampMs is null ? ValueVersion : ExpiringValueVersion);

    public static CoordinatorRecord OffsetTombstone(string groupId, string topic, int partition) =>
        new(CreateOffsetKey(groupId, topic, partition), Value: null);

    /// <summary>
    /// Returns the offset as a replay of its record would restore it. An offset with an expiry time is written in an
    /// old record version, so it loses the fields that later versions added.
    /// </summary>
    public static CommittedOffset AsStored(in CommittedOffset committed)
    {
        if (committed.ExpireTimestampMs is null)
        {
            return committed;
        }

        return committed with { LeaderEpoch = -1, TopicId = Guid.Empty, SourceOffset = -1, IsCopied = false };
    }

    /// <summary>Returns an upper bound for the size of one offset record in a batch.</summary>
    public static long MaxBytesOfOffset(string groupId, string topic, string metadata) =>
        RecordSizes.MaxOverheadBytes + RecordSizes.OfText(groupId) + RecordSizes.OfText(topic)
        + RecordSizes.OfText(metadata);

    /// <summary>
    /// The maximum number of bytes that <see cref="CommittedOffset.SourceOffset"/> and
    /// <see cref="CommittedOffset.IsCopied"/> add to an offset record.
    /// </summary>
    public const int MaxBytesOfSource = 16;

    public static long MaxBytesOfTombstone(string groupId, string topic) =>
        MaxBytesOfOffset(groupId, topic, metadata: "");

    public static CommittedOffset ToOffset(OffsetCommitValue value) => new(
        value.Offset,
        value.LeaderEpoch,
        value.Metadata,
        value.CommitTimestamp,
        value.ExpireTimestamp < 0 ? null : value.ExpireTimestamp,
        value.TopicId)
    {
        SourceOffset = value.SourceOffset,
        IsCopied = value.IsCopied,
    };

    private static OffsetCommitKey CreateOffsetKey(string groupId, string topic, int partition) =>
        new() { Group = groupId, Topic = topic, Partition = partition };
}
