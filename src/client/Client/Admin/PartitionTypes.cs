using Milena.Model;

namespace Milena.Client;

/// <summary>Which offset of a partition is wanted.</summary>
public readonly record struct OffsetSpec
{
    private OffsetSpec(long timestamp, short firstVersion)
    {
        Timestamp = timestamp;
        FirstVersion = firstVersion;
    }

    /// <summary>The log start offset.</summary>
    public static OffsetSpec Earliest { get; } = new(timestamp: -2, firstVersion: 1);

    /// <summary>The offset after the last record that consumers may read.</summary>
    public static OffsetSpec Latest { get; } = new(timestamp: -1, firstVersion: 1);

    /// <summary>The record with the largest timestamp (Kafka 3.0).</summary>
    public static OffsetSpec MaxTimestamp { get; } = new(timestamp: -3, firstVersion: 7);

    /// <summary>
    /// The first record on the leader's own disks, where older ones lie in tiered storage (Kafka 3.4).
    /// </summary>
    public static OffsetSpec EarliestLocal { get; } = new(timestamp: -4, firstVersion: 8);

    /// <summary>The last record in tiered storage (Kafka 3.9).</summary>
    public static OffsetSpec LatestTiered { get; } = new(timestamp: -5, firstVersion: 9);

    /// <summary>The value of the request's timestamp field.</summary>
    internal long Timestamp { get; }

    /// <summary>The first version of ListOffsets that supports this spec.</summary>
    internal short FirstVersion { get; }

    /// <summary>The first record whose timestamp is at or after this time.</summary>
    public static OffsetSpec At(DateTimeOffset time) =>
        new(Math.Max(0, time.ToUnixTimeMilliseconds()), firstVersion: 1);
}

/// <summary>The offset that a leader has found in a partition.</summary>
/// <param name="Offset">Null if no record matches.</param>
/// <param name="Timestamp">
/// The timestamp of the record found; null if the start or end of the log was requested.
/// </param>
/// <param name="LeaderEpoch">The leader epoch of the record found; -1 if the broker does not report it.</param>
public sealed record FoundOffset(long? Offset, DateTimeOffset? Timestamp, int LeaderEpoch);

/// <summary>Which replica is to lead a partition.</summary>
public enum ElectionType : sbyte
{
    /// <summary>The first in the list of replicas, if it is in sync.</summary>
    Preferred = 0,

    /// <summary>Any live replica, if no in-sync replica is alive. Records that this replica lacks are lost.</summary>
    Unclean = 1,
}

/// <summary>A move of a partition to other brokers that is in progress.</summary>
/// <param name="Replicas">All current replicas, including those that are being added or removed.</param>
public sealed record Reassignment(IReadOnlyList<int> Replicas, IReadOnlyList<int> Adding, IReadOnlyList<int> Removing);

/// <summary>A partition's copy on one broker.</summary>
public readonly record struct Replica(TopicPartition Partition, int Broker)
{
    /// <summary>Names the partition and the broker.</summary>
    public override string ToString() => $"{Partition} on broker {Broker}";
}
