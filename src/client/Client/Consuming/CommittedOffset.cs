namespace Milena.Client;

/// <summary>How far a group has read a partition.</summary>
/// <param name="Offset">The next offset to read: that of the last processed record, and one.</param>
/// <param name="Metadata">A note that the group keeps with it.</param>
/// <param name="LeaderEpoch">The leader epoch of the last record, by which a log that was cut is noticed; -1 where unknown.</param>
public readonly record struct CommittedOffset(long Offset, string Metadata = "", int LeaderEpoch = -1);

/// <summary>The first record of a partition that is no older than the time that was asked for.</summary>
public readonly record struct TimedOffset(long Offset, DateTimeOffset Timestamp);

/// <summary>Who a consumer is in its group: with it a producer commits offsets in its transaction.</summary>
/// <param name="Generation">-1 while it is no member.</param>
/// <param name="MemberId">Empty while it is no member.</param>
public sealed record ConsumerGroupMetadata(string Group, int Generation, string MemberId, string? InstanceId);
