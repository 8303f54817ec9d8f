namespace Milena.Client;

/// <summary>The rebalance protocol, which decides where the partition assignment is computed.</summary>
public enum GroupProtocol
{
    /// <summary>
    /// One member computes the assignment, and all members rejoin for each rebalance. Every cluster supports it.
    /// </summary>
    Classic,

    /// <summary>
    /// The coordinator computes the assignment, and members do not wait for each other (KIP-848). Apache Kafka supports
    /// it since 4.0.
    /// </summary>
    /// <remarks>
    /// The cluster's settings then replace <see cref="ConsumerOptions.Assignors"/>, the session timeout and the
    /// heartbeat interval.
    /// </remarks>
    Consumer,
}

/// <summary>
/// The options of a consumer. Names in parentheses are the Java client's equivalent settings. The defaults are the same
/// unless noted otherwise.
/// </summary>
public sealed record ConsumerOptions
{
    /// <summary>
    /// Where reading starts if the group has no committed offset, or that offset is not in the log
    /// (<c>auto.offset.reset</c>; Java's default is <c>latest</c>).
    /// </summary>
    public OffsetReset OffsetReset { get; init; } = OffsetReset.Earliest;

    /// <summary>Whether to hide the records of aborted and open transactions (<c>isolation.level</c>).</summary>
    /// <remarks>Unless it is set, hosted consumers hide them, and other consumers do not.</remarks>
    public bool ReadCommitted
    {
        get => ExplicitReadCommitted ?? false;
        init => ExplicitReadCommitted = value;
    }

    /// <summary>Null unless <see cref="ReadCommitted"/> was set, so that a component can choose a default.</summary>
    internal bool? ExplicitReadCommitted { get; private init; }

    /// <summary>
    /// How often positions are committed while records are read; zero to commit only with
    /// <see cref="Consumer{TKey, TValue}.CommitAsync(CancellationToken)"/> (<c>auto.commit.interval.ms</c>).
    /// </summary>
    public TimeSpan AutoCommitInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The rebalance protocol (<c>group.protocol</c>).</summary>
    public GroupProtocol GroupProtocol { get; init; }

    /// <summary>
    /// The assignors that this member offers, in order of preference. The group picks one that all members offer
    /// (<c>partition.assignment.strategy</c>).
    /// </summary>
    /// <remarks>Members keep reading during a rebalance only if all offered assignors are cooperative.</remarks>
    public IReadOnlyList<Assignor> Assignors { get; init; } = [Assignor.Range, Assignor.CooperativeSticky];

    /// <summary>
    /// A member that sends no heartbeat for this long is removed from its group (<c>session.timeout.ms</c>).
    /// </summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary>The time between two heartbeats (<c>heartbeat.interval.ms</c>).</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The maximum time between two calls for records, and for rejoining in a rebalance (<c>max.poll.interval.ms</c>).
    /// </summary>
    public TimeSpan MaxPollInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Whether the member stays in its group however long it processes a record. Rebalances then wait for it.
    /// </summary>
    internal bool StaysWhileWorking { get; init; }

    /// <summary>
    /// Tracks the records that workers are still processing. Null if each record is processed before the next is read.
    /// </summary>
    internal IRecordsInProgress? Work { get; init; }

    /// <summary>Cancels the consumer's automatic commits and its attempt to leave the group.</summary>
    internal CancellationToken GivenUp { get; init; }

    /// <summary>The time to which a <see cref="Replay"/> rewinds the group; null for no replay.</summary>
    internal DateTimeOffset? ReplayFrom { get; init; }

    /// <summary>
    /// Topics that this consumer's owner writes itself, such as retry topics. They are excluded from replays, and
    /// always reset to the earliest offset.
    /// </summary>
    internal IReadOnlyCollection<string> OwnTopics { get; init; } = [];

    /// <summary>
    /// Called on any thread when the position was no longer in the log, and the offset reset has moved it forward. Gets
    /// the old and the new offset.
    /// </summary>
    internal Action<Model.TopicPartition, long, long>? OnSkipped { get; init; }

    /// <summary>
    /// How long the member may work between two calls for records. The protocol can express at most 24 days.
    /// </summary>
    internal TimeSpan MaxWork => StaysWhileWorking ? TimeSpan.FromDays(24) : MaxPollInterval;

    /// <summary>
    /// Makes this a static member, which keeps its partitions if it is away for less than the session timeout
    /// (<c>group.instance.id</c>).
    /// </summary>
    public string? InstanceId { get; init; }

    /// <summary>
    /// This client's rack. The consumer reads from a replica in that rack, if there is one (<c>client.rack</c>).
    /// </summary>
    public string? Rack { get; init; }

    /// <summary>
    /// The most records that <see cref="Consumer{TKey, TValue}.NextBatchAsync"/> gives at once
    /// (<c>max.poll.records</c>).
    /// </summary>
    public int MaxBatchRecords { get; init; } = 500;

    /// <summary>The bytes that a broker waits for before it serves a fetch (<c>fetch.min.bytes</c>).</summary>
    public int MinBytes { get; init; } = 1;

    /// <summary>How long a broker may wait for <see cref="MinBytes"/> (<c>fetch.max.wait.ms</c>).</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The maximum size of a fetch response. The first batch may exceed it (<c>fetch.max.bytes</c>).
    /// </summary>
    public int MaxBytes { get; init; } = 50 << 20;

    /// <summary>As <see cref="MaxBytes"/>, for each partition (<c>max.partition.fetch.bytes</c>).</summary>
    public int MaxPartitionBytes { get; init; } = 1 << 20;

    /// <summary>
    /// Fetching pauses while this many fetched bytes wait for the application. The Java client has no such setting.
    /// </summary>
    public long MaxWaitingBytes { get; init; } = 64 << 20;

    /// <summary>Whether to verify the CRC of each fetched batch (<c>check.crcs</c>).</summary>
    public bool CheckCrcs { get; init; } = true;
}
