using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Clusters;

/// <summary>What all brokers and topics of a cluster looked like at one moment.</summary>
/// <param name="Topics">In the order of their names.</param>
/// <param name="HasNumbers">Whether all brokers reported offsets and sizes in time. If not, those of the previous survey are used.</param>
public sealed record ClusterSnapshot(
    DateTimeOffset At, string? ClusterId, int? Controller, IReadOnlyList<BrokerState> Brokers, IReadOnlyList<TopicState> Topics, bool HasNumbers)
{
    public ClusterHealth Health { get; init; } = new(new Facts());

    public int Partitions => Topics.Sum(topic => topic.Partitions);

    /// <summary>The number of partitions without a leader, which cannot be written or read.</summary>
    public int WithoutLeader => Topics.Sum(topic => topic.WithoutLeader);

    /// <summary>The number of partitions with replicas that are offline or out of sync.</summary>
    public int UnderReplicated => Topics.Sum(topic => topic.UnderReplicated);

    /// <summary>The partitions that a broker leads, in the order of their topics.</summary>
    public IEnumerable<LedPartition> LedBy(int broker) => Topics.SelectMany(topic => topic.Numbers
        .Select((number, partition) => (number, partition))
        .Where(entry => entry.number.Leader == broker)
        .Select(entry =>
            new LedPartition(
                new TopicPartition(topic.Name, entry.partition), Math.Max(0, entry.number.End - Math.Max(0, entry.number.First)),
                Math.Max(0, entry.number.Bytes))));

    /// <summary>Null until there is a measurement.</summary>
    public double? RecordsPerSecond => IsMeasured ? Topics.Sum(topic => topic.RecordsPerSecond) : null;

    /// <summary>Null until there is a measurement.</summary>
    public double? BytesPerSecond => IsMeasured ? Topics.Sum(topic => topic.BytesPerSecond) : null;

    /// <summary>
    /// Whether the rates of the topics add up to that of the cluster. They do not if more records lie in partitions that the earlier survey did
    /// not know than were counted in the others, as after the survey of a node that has just started.
    /// </summary>
    internal bool IsMeasured { get; private init; }

    /// <summary>With the rates since an earlier survey.</summary>
    internal ClusterSnapshot Since(ClusterSnapshot before)
    {
        var known = before.Topics.ToDictionary(topic => topic.Name);
        var passed = At - before.At;
        List<TopicState> rated = [.. Topics.Select(topic => topic.Since(known.GetValueOrDefault(topic.Name), passed))];
        var uncounted = Topics.Sum(topic => topic.RecordsUnknownTo(known.GetValueOrDefault(topic.Name)));
        var counted = rated.Sum(topic => topic.RecordsPerSecond ?? 0) * passed.TotalSeconds;
        return this with { Topics = rated, IsMeasured = passed > TimeSpan.Zero && uncounted <= counted };
    }
}

/// <param name="Leads">How many partitions it leads.</param>
/// <param name="Replicas">How many partitions it has a copy of.</param>
/// <param name="InSync">How many of these replicas are in sync.</param>
/// <param name="Bytes">The size of its logs; null if the broker did not report it.</param>
public sealed record BrokerState(int Id, string Host, int Port, string? Rack, int Leads, int Replicas, int InSync, long? Bytes, HealthState Health);

/// <param name="IsInternal">Whether programs keep their own state in it: brokers, the schema registry, connectors.</param>
/// <param name="Replicas">The replication factor.</param>
public sealed record TopicState(string Name, Guid Id, bool IsInternal, int Replicas, int WithoutLeader, int UnderReplicated)
{
    /// <summary>For each partition: the leader, the first offset, the end, and the size of one copy; -1 where it is not known.</summary>
    internal PartitionNumbers[] Numbers { get; init; } = [];

    public HealthState Health { get; init; } = HealthState.Unknown;

    public int Partitions => Numbers.Length;

    /// <summary>The number of offsets between log start and log end. A compacted topic has fewer records than that.</summary>
    public long Records => Numbers.Sum(number => number.First < 0 || number.End < 0 ? 0 : number.End - number.First);

    /// <summary>The size of one copy of each partition.</summary>
    public long Bytes => Numbers.Sum(number => Math.Max(0, number.Bytes));

    /// <summary>Records that were written; null until the topic was seen twice.</summary>
    public double? RecordsPerSecond { get; private init; }

    /// <summary>How much the partitions grew; what was deleted meanwhile counts as nothing written.</summary>
    public double? BytesPerSecond { get; private init; }

    /// <summary>The records in the partitions whose ends an earlier survey lacks: they were new, or had no leader.</summary>
    internal long RecordsUnknownTo(TopicState? before) => Numbers
        .Where((_, at) => before is null || before.Id != Id || at >= before.Partitions || before.Numbers[at].End < 0)
        .Sum(numbers => Math.Max(0, numbers.End - Math.Max(0, numbers.First)));

    /// <summary>With the rates since an earlier survey.</summary>
    internal TopicState Since(TopicState? before, TimeSpan passed)
    {
        if (before is null || before.Id != Id || passed <= TimeSpan.Zero || before.Numbers.All(number => number.End < 0))
        {
            return this;
        }

        var records = 0L;
        var bytes = 0L;
        foreach (var (then, now) in before.Numbers.Zip(Numbers))
        {
            records += then.End < 0 || now.End < 0 ? 0 : Math.Max(0, now.End - then.End);
            bytes += then.Bytes < 0 || now.Bytes < 0 ? 0 : Math.Max(0, now.Bytes - then.Bytes);
        }

        return this with { RecordsPerSecond = records / passed.TotalSeconds, BytesPerSecond = bytes / passed.TotalSeconds };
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
