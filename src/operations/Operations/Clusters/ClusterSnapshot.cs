using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Clusters;

/// <summary>What all brokers and topics of a cluster looked like at one moment.</summary>
/// <param name="Topics">The topics, sorted by name.</param>
/// <param name="HasNumbers">
/// Whether all brokers reported offsets and sizes in time. If not, those of the previous survey are used.
/// </param>
public sealed record ClusterSnapshot(
    DateTimeOffset At,
    string? ClusterId,
    int? Controller,
    IReadOnlyList<BrokerState> Brokers,
    IReadOnlyList<TopicState> Topics,
    bool HasNumbers)
{
    public ClusterHealth Health { get; init; } = new(new Facts());

    public int Partitions => Topics.Sum(topic => topic.Partitions);

    /// <summary>The number of partitions without a leader, which cannot be written or read.</summary>
    public int WithoutLeader => Topics.Sum(topic => topic.WithoutLeader);

    /// <summary>The number of partitions with replicas that are offline or out of sync.</summary>
    public int UnderReplicated => Topics.Sum(topic => topic.UnderReplicated);

    /// <summary>The partitions that a broker leads, in the order of their topics.</summary>
    public IEnumerable<LedPartition> LedBy(int broker)
    {
        foreach (var topic in Topics)
        {
            foreach (var (partition, numbers) in topic.Numbers.Index())
            {
                if (numbers.Leader == broker)
                {
                    var records = Math.Max(0, numbers.End - Math.Max(0, numbers.First));
                    yield return new LedPartition(
                        new TopicPartition(topic.Name, partition), records, Math.Max(0, numbers.Bytes));
                }
            }
        }
    }

    /// <summary>Null until there is a measurement.</summary>
    public double? RecordsPerSecond => IsMeasured ? Topics.Sum(topic => topic.RecordsPerSecond) : null;

    /// <summary>Null until there is a measurement.</summary>
    public double? BytesPerSecond => IsMeasured ? Topics.Sum(topic => topic.BytesPerSecond) : null;

    /// <summary>
    /// Whether the sum of the topics' rates represents the cluster's rate. False if partitions missing from the earlier
    /// snapshot hold more records than were counted in all other partitions, as happens just after a node starts.
    /// </summary>
    internal bool IsMeasured { get; private init; }

    /// <summary>Returns a copy with rates computed relative to an earlier snapshot.</summary>
    internal ClusterSnapshot WithRatesSince(ClusterSnapshot before)
    {
        var previousTopics = before.Topics.ToDictionary(topic => topic.Name);
        var elapsed = At - before.At;
        List<TopicState> topicsWithRates =
            [.. Topics.Select(topic => topic.WithRatesSince(previousTopics.GetValueOrDefault(topic.Name), elapsed))];
        var uncounted = Topics.Sum(topic => topic.RecordsUnknownTo(previousTopics.GetValueOrDefault(topic.Name)));
        var counted = topicsWithRates.Sum(topic => topic.RecordsPerSecond ?? 0) * elapsed.TotalSeconds;
        return this with { Topics = topicsWithRates, IsMeasured = elapsed > TimeSpan.Zero && uncounted <= counted };
    }
}

/// <param name="Leads">The number of partitions that the broker leads.</param>
/// <param name="Replicas">The number of replicas on the broker.</param>
/// <param name="InSync">How many of these replicas are in sync.</param>
/// <param name="Bytes">The size of its logs; null if the broker did not report it.</param>
public sealed record BrokerState(
    int Id, string Host, int Port, string? Rack, int Leads, int Replicas, int InSync, long? Bytes, HealthState Health);

/// <param name="IsInternal">
/// Whether the topic holds internal state of brokers, the schema registry or connectors.
/// </param>
/// <param name="Replicas">The replication factor.</param>
public sealed record TopicState(
    string Name, Guid Id, bool IsInternal, int Replicas, int WithoutLeader, int UnderReplicated)
{
    /// <summary>
    /// For each partition: the leader, the first offset, the end, and the size of one copy; -1 where it is not known.
    /// </summary>
    internal PartitionNumbers[] Numbers { get; init; } = [];

    public HealthState Health { get; init; } = HealthState.Unknown;

    public int Partitions => Numbers.Length;

    /// <summary>
    /// The number of offsets between log start and log end. A compacted topic has fewer records than that.
    /// </summary>
    public long Records => Numbers.Sum(number => number.First < 0 || number.End < 0 ? 0 : number.End - number.First);

    /// <summary>The size of one copy of each partition.</summary>
    public long Bytes => Numbers.Sum(number => Math.Max(0, number.Bytes));

    /// <summary>The write rate; null until the topic has appeared in two snapshots.</summary>
    public double? RecordsPerSecond { get; private init; }

    /// <summary>The growth rate of the partitions. A partition that shrank counts as zero.</summary>
    public double? BytesPerSecond { get; private init; }

    /// <summary>
    /// Counts the records in partitions that had no end offset in an earlier snapshot, being new or leaderless.
    /// </summary>
    internal long RecordsUnknownTo(TopicState? before)
    {
        var previous = before?.Id == Id ? before.Numbers : [];
        return Numbers
            .Where((_, index) => index >= previous.Length || previous[index].End < 0)
            .Sum(numbers => Math.Max(0, numbers.End - Math.Max(0, numbers.First)));
    }

    /// <summary>Returns a copy with rates computed relative to an earlier state.</summary>
    internal TopicState WithRatesSince(TopicState? before, TimeSpan passed)
    {
        if (before is null || before.Id != Id)
        {
            return this;
        }

        if (passed <= TimeSpan.Zero || before.Numbers.All(number => number.End < 0))
        {
            return this;
        }

        var records = 0L;
        var bytes = 0L;
        foreach (var (previous, current) in before.Numbers.Zip(Numbers))
        {
            records += MeasureGrowth(previous.End, current.End);
            bytes += MeasureGrowth(previous.Bytes, current.Bytes);
        }

        return this with
        {
            RecordsPerSecond = records / passed.TotalSeconds,
            BytesPerSecond = bytes / passed.TotalSeconds,
        };
    }

    private static long MeasureGrowth(long previous, long current)
    {
        var areKnown = previous >= 0 && current >= 0;
        return areKnown ? Math.Max(0, current - previous) : 0;
    }
}

/// <param name="Records">The number of offsets between log start and log end.</param>
/// <param name="Bytes">The size of one copy.</param>
public sealed record LedPartition(TopicPartition Partition, long Records, long Bytes);

/// <param name="Leader">-1 where there is none.</param>
internal readonly record struct PartitionNumbers(int Leader, long First, long End, long Bytes)
{
    public static PartitionNumbers Unknown { get; } = new(-1, -1, -1, -1);
}
