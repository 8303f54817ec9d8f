namespace Milena.Client;

/// <summary>How far a group has read a partition.</summary>
/// <param name="Offset">The next offset to read: the offset of the last processed record plus one.</param>
/// <param name="Metadata">Application metadata that is stored with the offset.</param>
/// <param name="LeaderEpoch">The leader epoch of the last record, used to detect log truncation; -1 if unknown.</param>
public readonly record struct CommittedOffset(long Offset, string Metadata = "", int LeaderEpoch = -1);

/// <summary>The first record of a partition whose timestamp is at or after the requested time.</summary>
public readonly record struct TimedOffset(long Offset, DateTimeOffset Timestamp);

/// <summary>A consumer's identity in its group. A producer needs it to commit offsets in a transaction.</summary>
/// <param name="Generation">-1 while the consumer is not a member.</param>
/// <param name="MemberId">Empty while the consumer is not a member.</param>
public sealed record ConsumerGroupMetadata(string Group, int Generation, string MemberId, string? InstanceId);
