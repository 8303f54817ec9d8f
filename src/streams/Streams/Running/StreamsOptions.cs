using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// The options of a streams application. Names in parentheses are the equivalent settings of Kafka Streams. The
/// defaults are the same as in Kafka Streams, unless stated otherwise.
/// </summary>
public sealed record StreamsOptions
{
    /// <summary>
    /// Processes each record exactly once, despite failures: output, state changes and offsets are committed in one
    /// transaction (<c>processing.guarantee</c> set to <c>exactly_once_v2</c>).
    /// </summary>
    /// <remarks>
    /// Consumers with <see cref="ConsumerOptions.ReadCommitted"/> see the results once they are committed. Requires
    /// Milena or Apache Kafka 4.0 or later, and permission to use transactional ids that start with the application id.
    /// </remarks>
    public bool ExactlyOnce { get; init; }

    /// <summary>
    /// The initial number of processing threads of this instance, at least 1 (<c>num.stream.threads</c>).
    /// </summary>
    public int Threads { get; init; } = 1;

    /// <summary>
    /// How often the application commits: every 30 s, and every 100 ms with <see cref="ExactlyOnce"/>
    /// (<c>commit.interval.ms</c>). After a crash, the records since the last commit are processed again.
    /// </summary>
    public TimeSpan CommitInterval
    {
        get => GivenCommitInterval ?? DefaultCommitInterval;
        init => GivenCommitInterval = value;
    }

    /// <summary>The explicitly set commit interval; null for the default, which depends on ExactlyOnce.</summary>
    internal TimeSpan? GivenCommitInterval { get; init; }

    private TimeSpan DefaultCommitInterval => ExactlyOnce ? TimeSpan.FromMilliseconds(100) : TimeSpan.FromSeconds(30);

    /// <summary>
    /// How often the application deletes processed records from its repartition topics
    /// (<c>repartition.purge.interval.ms</c>).
    /// </summary>
    public TimeSpan PurgeInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a task waits for records on an empty partition while its other partitions have records, so that it can
    /// process them in timestamp order (<c>max.task.idle.ms</c>).
    /// </summary>
    /// <remarks>
    /// With zero it waits only for records that are in the topic already. A negative time never waits.
    /// </remarks>
    public TimeSpan MaxTaskIdle { get; init; }

    /// <summary>
    /// Drops and counts each record whose time is further ahead of the system's clock than this, so that it cannot
    /// close windows. Null for no limit, as in Kafka Streams.
    /// </summary>
    public TimeSpan? MaxTimeAhead { get; init; }

    /// <summary>
    /// The number of buffered records at which a task pauses a partition (<c>buffered.records.per.partition</c>).
    /// </summary>
    public int MaxWaitingRecords { get; init; } = 1000;

    /// <summary>Where to start reading partitions that have no committed offset (<c>auto.offset.reset</c>).</summary>
    public OffsetReset OffsetReset { get; init; } = OffsetReset.Earliest;

    /// <summary>
    /// Replicas of the topics that the application creates for itself; null for the brokers' default
    /// (<c>replication.factor</c>).
    /// </summary>
    public int? ReplicationFactor { get; init; }

    /// <summary>
    /// The bytes of changes that each store buffers until a commit. Only the last buffered change of a key is written
    /// to the changelog (<c>statestore.cache.max.bytes</c>).
    /// </summary>
    /// <remarks>
    /// With zero, each change is emitted at once, and written at once unless it may cause the call of a service.
    /// </remarks>
    public long CacheBytes { get; init; } = 10 << 20;

    /// <summary>
    /// Whether tables emit each update at once. If false, they emit only the last update of each key, at a commit or
    /// when <see cref="CacheBytes"/> is full, like Kafka Streams.
    /// </summary>
    public bool EmitsEagerly { get; init; } = true;

    /// <summary>
    /// Stores the state that exceeds <see cref="StateMemoryBytes"/>. If null, all state stays in memory.
    /// </summary>
    public IStateDisk? Disk { get; init; }

    /// <summary>
    /// Where cleanly closed tasks save their state, so that the next start restores only the later changes
    /// (<c>state.dir</c>).
    /// </summary>
    /// <remarks>
    /// Null for the folder of the <see cref="Disk"/>; without that folder, nothing is saved. Must be on the same file
    /// system as that folder.
    /// </remarks>
    public string? StateDirectory { get; init; }

    /// <summary>The memory limit for this instance's state. Applies only if a <see cref="Disk"/> is set.</summary>
    public long StateMemoryBytes { get; init; } = 256 << 20;

    /// <summary>
    /// How many other instances keep a standby copy of each task's state, so that one of them can take over the task at
    /// once (<c>num.standby.replicas</c>).
    /// </summary>
    /// <remarks>
    /// Requires at least this many instances plus one, all with the same options, and memory for the copies.
    /// </remarks>
    public int StandbyReplicas { get; init; }

    /// <summary>
    /// Where this instance runs, such as <c>zone</c> and <c>rack</c> (<c>client.tag.*</c>). Standby copies go to
    /// instances that differ in as many tags as possible from the instance of their task, and from each other. All tags
    /// count (<c>rack.aware.assignment.tags</c>).
    /// </summary>
    public IReadOnlyDictionary<string, string> Tags { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// A standby copy with at most this lag counts as caught up. With standby copies, a task moves to a new instance
    /// only after its copy there has caught up (<c>acceptable.recovery.lag</c>).
    /// </summary>
    public long AcceptableLag { get; init; } = 10_000;

    /// <summary>
    /// Where other instances reach this one to query its tables: <c>host:port</c> or a URL. The library does not listen
    /// there itself (<c>application.server</c>).
    /// </summary>
    public string? ApplicationServer { get; init; }

    /// <summary>Decides about records that a serde cannot read (<c>deserialization.exception.handler</c>).</summary>
    public Func<FailedRecord, ErrorResponse> OnUnreadable { get; init; } = _ => ErrorResponse.Fail;

    /// <summary>Decides about records whose processing throws (<c>processing.exception.handler</c>).</summary>
    public Func<FailedRecord, ErrorResponse> OnUnprocessed { get; init; } = _ => ErrorResponse.Fail;

    /// <summary>
    /// The topic for skipped records. Headers describe the error (<c>errors.dead.letter.queue.topic.name</c>).
    /// </summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>
    /// Decides what happens after a thread has failed (<c>StreamsUncaughtExceptionHandler</c>). Lost connections and
    /// rebalances are not failures.
    /// </summary>
    /// <remarks>
    /// By default the application stops. If memory ran out or the cluster was unreachable, the thread restarts instead.
    /// </remarks>
    public Func<Exception, FailureResponse> OnFailure { get; init; } = error =>
        ErrorClassifier.IsTransient(error) ? FailureResponse.Restart : FailureResponse.Stop;

    /// <summary>
    /// Receives the progress of restoring each store partition: at the start, after each batch and at the end
    /// (<c>StateRestoreListener</c>).
    /// </summary>
    /// <remarks>
    /// It is called from several threads. An exception from it ends the thread whose task is being restored.
    /// </remarks>
    public Action<RestoreProgress> OnRestoring { get; init; } = _ => { };

    /// <summary>
    /// Makes this instance a static member, which keeps its tasks if it is away for less than the session timeout
    /// (<c>group.instance.id</c>).
    /// </summary>
    public string? InstanceId { get; init; }

    /// <summary>
    /// If true, the <see cref="InstanceId"/> does not reserve tasks. It is used only to clean up what an earlier run
    /// left behind.
    /// </summary>
    internal bool ReleasesMembership { get; init; }

    /// <summary>
    /// Start offsets for partitions without a committed offset. Partitions that it omits use <see cref="OffsetReset"/>.
    /// </summary>
    /// <remarks>
    /// Only the member that owns a partition applies the offset, so no instance can rewind a partition that another has
    /// read meanwhile.
    /// </remarks>
    internal Func<CancellationToken, Task<IReadOnlyDictionary<Model.TopicPartition, long>>>? FirstOffsets { get; init; }

    /// <summary>
    /// The topics whose committed offsets also pass trailing markers and aborted records. Once those are deleted,
    /// nobody could tell them from unread records.
    /// </summary>
    internal IReadOnlySet<string>? TopicsCommittedPastMarkers { get; init; }

    /// <summary>
    /// Maps each table topic to the stores that hold its rows under the same keys. These stores are protected by
    /// <see cref="MissedTombstones"/>. Null for none. Requires exactly-once.
    /// </summary>
    internal ILookup<string, string>? Tables { get; init; }

    /// <summary>Checks the partitions of the keys that the application reads; null to check none.</summary>
    internal PlacementEvidence? Placement { get; init; }

    /// <summary>Returns an entry without spaces, which each task commits with its first partition if it fits.</summary>
    internal Func<string?>? FormatCommitEntry { get; init; }

    /// <summary>
    /// The repartition topics of tables for which the other inputs of their joins wait, without the application id
    /// prefix; null for none. See <see cref="TableBarrier"/>.
    /// </summary>
    internal IReadOnlyCollection<string>? AwaitedTables { get; init; }

    /// <summary>
    /// Returns the group of the <see cref="SingleTask"/> that writes a topic; null if no such task does. Thread-safe.
    /// </summary>
    internal Func<string, string?> FindCutGroup { get; init; } = _ => null;

    /// <summary>Whether <see cref="StateCheck"/> runs. False for a host that checks state itself.</summary>
    internal bool ChecksState { get; init; } = true;

    /// <summary>The other applications that windows and joins wait for; null for none.</summary>
    internal Upstream? Upstream { get; init; }

    /// <summary>
    /// How long a partition without records holds back the watermark of a relation; null for ever. See
    /// <see cref="IdlePartitionMonitor"/>.
    /// </summary>
    internal TimeSpan? IdlePartitionTimeout { get; init; }

    /// <summary>Creates what the host commits with a task's offsets; null for nothing.</summary>
    internal Func<TaskId, ITaskNote>? CreateNote { get; init; }

    /// <summary>Called on the task's thread with the reason and the source of each dropped record.</summary>
    internal Action<string, (Model.TopicPartition Partition, long Offset)?>? OnDropped { get; init; }

    /// <summary>
    /// Called with the topic and the record count of each read. An application calls it only if <see cref="Traffic"/>
    /// is set.
    /// </summary>
    internal Action<string, int>? OnRead { get; init; }

    /// <summary>Counts records by topic; null to count none.</summary>
    internal TopicTraffic? Traffic { get; init; }

    /// <summary>
    /// The offsets at which earlier runs failed. Set by code that restarts the application; null for a first run.
    /// </summary>
    internal Retries? Retries { get; init; }

    /// <summary>
    /// Called with the number of bytes by which the in-memory state is about to grow, or has shrunk. It throws to
    /// refuse growth.
    /// </summary>
    internal Action<long>? ReserveMemory { get; init; }

    /// <summary>
    /// The memory and the disk that this application shares with others in its process. If it is set, it replaces
    /// <see cref="Disk"/> and <see cref="StateMemoryBytes"/>.
    /// </summary>
    internal StateMemory? SharedState { get; init; }

    /// <summary>
    /// Whether a thread that fails at a record commits the work before it, as <see cref="Streams.Retries"/> describes.
    /// </summary>
    /// <remarks>
    /// Requires that all state changes are buffered in the changelogs. The cache must be enabled, and the topology must
    /// not use held updates, service calls, versioned stores, suppression, or serdes that use headers.
    /// </remarks>
    internal bool CommitsAtFailure { get; init; }

    /// <summary>
    /// How records are read. The application overrides auto-commit, the assignors, the offset reset and the instance
    /// id.
    /// </summary>
    public ConsumerOptions Consumer { get; init; } = new() { MaxBatchRecords = 2000 };

    /// <summary>How records are written. The application sets the transactional id itself.</summary>
    /// <remarks>
    /// After a crash, readers wait for an open transaction until its time-out. That is 10 s by default, and grows to
    /// at most 5 minutes for a thread whose steps outlast it. If you set these options, their time-out is fixed: it has
    /// to be longer than <see cref="CommitInterval"/> and the slowest step.
    /// </remarks>
    public ProducerOptions Producer
    {
        get;
        init
        {
            field = value;
            HasGivenTransactionTimeout = true;
        }
    } = new()
    {
        Linger = TimeSpan.FromMilliseconds(100),
        TransactionTimeout = TimeSpan.FromSeconds(10),
    };

    internal bool HasGivenTransactionTimeout { get; init; }

    /// <summary>
    /// Where the application logs, in the category <c>Milena.Streams</c>. By default nothing is logged.
    /// </summary>
    public ILoggerFactory Logs { get; init; } = NullLoggerFactory.Instance;

    /// <summary>
    /// The clock for commits, pauses and scheduled actions. Windows follow the timestamps of records instead.
    /// </summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <exception cref="ArgumentException">The options are out of range, or contradict each other.</exception>
    internal void Validate()
    {
        if (Threads < 1)
        {
            throw new ArgumentException($"{nameof(Threads)} is {Threads}, and an application needs at least one.");
        }

        if (MaxTimeAhead < TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(MaxTimeAhead)} is {MaxTimeAhead}, and cannot be negative.");
        }

        if (ExactlyOnce && Producer.TransactionTimeout <= CommitInterval)
        {
            throw new ArgumentException(
                $"Transactions would end before they are committed: the {nameof(ProducerOptions.TransactionTimeout)} of the producer is "
                    + $"{Producer.TransactionTimeout}, and the {nameof(CommitInterval)} {CommitInterval}.");
        }
    }
}

/// <summary>What the application does when one of its threads has failed.</summary>
public enum FailureResponse
{
    /// <summary>All threads end, and the state is <see cref="StreamsState.Failed"/>.</summary>
    Stop,

    /// <summary>The thread begins again at the last commit, after a pause.</summary>
    Restart,
}

/// <summary>The lifecycle state of an application instance.</summary>
public enum StreamsState
{
    /// <summary>It looks for its topics, or joins its group.</summary>
    Starting,

    /// <summary>Some of its tasks are restoring their state.</summary>
    Restoring,

    /// <summary>All its tasks process records, unless the application is paused.</summary>
    Running,

    /// <summary>It is committing, and leaving its group.</summary>
    Stopping,

    /// <summary>It has ended because it was disposed.</summary>
    Stopped,

    /// <summary>It has ended because of <see cref="StreamsApplication.Failure"/>.</summary>
    Failed,
}
