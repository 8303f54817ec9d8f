namespace Milena.Client;

/// <summary>Who shares the partitions of a group out.</summary>
public enum GroupProtocol
{
    /// <summary>One of the members does, and all join at once. Every cluster serves it.</summary>
    Classic,

    /// <summary>The coordinator does, and nobody waits for others (KIP-848). Apache Kafka serves it since 4.0.</summary>
    /// <remarks>The cluster then decides what <see cref="ConsumerOptions.Assignors"/> and the time-outs for sessions and heartbeats say otherwise.</remarks>
    Consumer,
}

/// <summary>How records are read. Names in parentheses are those of the Java client's settings, whose defaults these are unless the text says otherwise.</summary>
public sealed record ConsumerOptions
{
    /// <summary>Where a group begins that has committed nothing, or whose place is no longer in the log (<c>auto.offset.reset</c>, there <c>latest</c>).</summary>
    public OffsetReset OffsetReset { get; init; } = OffsetReset.Earliest;

    /// <summary>Readers of committed records never see those of aborted or open transactions (<c>isolation.level</c>).</summary>
    public bool ReadCommitted { get; init; }

    /// <summary>How often positions are committed while records are read; zero for <see cref="Consumer{TKey, TValue}.CommitAsync(CancellationToken)"/> alone (<c>auto.commit.interval.ms</c>).</summary>
    public TimeSpan AutoCommitInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Who shares the partitions of the group out (<c>group.protocol</c>).</summary>
    public GroupProtocol GroupProtocol { get; init; }

    /// <summary>The ways to share out partitions that this member offers, the preferred one first; the group takes one that all members offer (<c>partition.assignment.strategy</c>).</summary>
    /// <remarks>Members keep reading during a rebalance when all that are offered are cooperative.</remarks>
    public IReadOnlyList<Assignor> Assignors { get; init; } = [Assignor.Range, Assignor.CooperativeSticky];

    /// <summary>A silent member is out of its group after this time (<c>session.timeout.ms</c>).</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary>(<c>heartbeat.interval.ms</c>)</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How long a member may work between two calls for records, and take to join again (<c>max.poll.interval.ms</c>).</summary>
    public TimeSpan MaxPollInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Names this member for good: it keeps its partitions while it is away for less than the session time-out (<c>group.instance.id</c>).</summary>
    public string? InstanceId { get; init; }

    /// <summary>Where this client is, as brokers name it: it reads from a replica there, if there is one (<c>client.rack</c>).</summary>
    public string? Rack { get; init; }

    /// <summary>The most records that <see cref="Consumer{TKey, TValue}.NextBatchAsync"/> gives at once (<c>max.poll.records</c>).</summary>
    public int MaxBatchRecords { get; init; } = 500;

    /// <summary>(<c>fetch.min.bytes</c>)</summary>
    public int MinBytes { get; init; } = 1;

    /// <summary>How long a broker may wait for <see cref="MinBytes"/> (<c>fetch.max.wait.ms</c>).</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The most that one answer holds, but for a first batch that is larger (<c>fetch.max.bytes</c>).</summary>
    public int MaxBytes { get; init; } = 50 << 20;

    /// <summary>As <see cref="MaxBytes"/>, for each partition (<c>max.partition.fetch.bytes</c>).</summary>
    public int MaxPartitionBytes { get; init; } = 1 << 20;

    /// <summary>Brokers are asked for nothing more while this much waits for the application. The Java client has no such setting.</summary>
    public long MaxWaitingBytes { get; init; } = 64 << 20;

    /// <summary>Whether records are checked for damage on the way (<c>check.crcs</c>).</summary>
    public bool CheckCrcs { get; init; } = true;
}
