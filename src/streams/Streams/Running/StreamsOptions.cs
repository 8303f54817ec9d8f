using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;

namespace Milena.Streams;

/// <summary>How an application runs. Names in parentheses are those of Kafka Streams, whose defaults these are unless the text says otherwise.</summary>
public sealed record StreamsOptions
{
    private readonly TimeSpan? _commitInterval;

    /// <summary>Has each record count once, whatever fails: what an instance writes, the changes of its state and its positions are committed in one transaction (<c>processing.guarantee</c>, there <c>exactly_once_v2</c>).</summary>
    /// <remarks>
    /// Readers see the results once they are committed, if they read committed records alone (<see cref="ConsumerOptions.ReadCommitted"/>). It needs Milena, or Apache Kafka from 4.0 on, and the right to
    /// use transactional ids that begin with the application's.
    /// </remarks>
    public bool ExactlyOnce { get; init; }

    /// <summary>Threads that share the tasks of this instance (<c>num.stream.threads</c>).</summary>
    public int Threads { get; init; } = 1;

    /// <summary>How often the application stores how far it has come: every 30 s, and every 100 ms with <see cref="ExactlyOnce"/> (<c>commit.interval.ms</c>). After a crash, what came since is processed again.</summary>
    public TimeSpan CommitInterval
    {
        get => _commitInterval ?? (ExactlyOnce ? TimeSpan.FromMilliseconds(100) : TimeSpan.FromSeconds(30));
        init => _commitInterval = value;
    }

    /// <summary>How often the application deletes what it has processed of the records that it wrote for itself, to group them by new keys (<c>repartition.purge.interval.ms</c>).</summary>
    public TimeSpan PurgeInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a task waits for the records of one partition while others have some, so that it can take them in the order of their times (<c>max.task.idle.ms</c>).</summary>
    /// <remarks>With zero it waits only for records that are in the topic already. A negative time never waits.</remarks>
    public TimeSpan MaxTaskIdle { get; init; }

    /// <summary>Records of one partition that may wait for their task (<c>buffered.records.per.partition</c>).</summary>
    public int MaxWaitingRecords { get; init; } = 1000;

    /// <summary>Where topics begin for which the group has committed nothing (<c>auto.offset.reset</c>).</summary>
    public OffsetReset OffsetReset { get; init; } = OffsetReset.Earliest;

    /// <summary>Replicas of the topics that the application creates for itself; null for the brokers' default (<c>replication.factor</c>).</summary>
    public int? ReplicationFactor { get; init; }

    /// <summary>Bytes of each store's changes that wait for a commit before they are written to its topic: of the changes of one key, only the last is (<c>statestore.cache.max.bytes</c>).</summary>
    /// <remarks>With zero, each change is written at once, and told at once.</remarks>
    public long CacheBytes { get; init; } = 10 << 20;

    /// <summary>Whether tables tell what follows of each change at once. Kafka Streams holds changes back until a commit, or until they have no room in <see cref="CacheBytes"/>, and tells the last one of each key.</summary>
    public bool TellsAtOnce { get; init; } = true;

    /// <summary>Takes state that outgrows <see cref="StateMemoryBytes"/>; without one, all state stays in memory.</summary>
    public IStateDisk? Disk { get; init; }

    /// <summary>
    /// Where the state of tasks stays when they end in order, so that a start fetches only what has changed since (<c>state.dir</c>).
    /// </summary>
    /// <remarks>
    /// Null for the folder of the <see cref="Disk"/>; without one, nothing stays. It has to be in the same file system as that folder.
    /// </remarks>
    public string? StateDirectory { get; init; }

    /// <summary>Memory for the state of this instance, where there is a <see cref="Disk"/>.</summary>
    public long StateMemoryBytes { get; init; } = 256 << 20;

    /// <summary>How many other instances keep a copy of each task's state, so that one of them goes on at once when the task's own ends (<c>num.standby.replicas</c>).</summary>
    /// <remarks>It needs as many instances more than one, with the same options, and the memory for the copies.</remarks>
    public int StandbyCopies { get; init; }

    /// <summary>A copy that lacks no more offsets than this is as good as whole: with copies, a task moves to an instance that has joined only when its copy there is (<c>acceptable.recovery.lag</c>).</summary>
    public long AcceptableLag { get; init; } = 10_000;

    /// <summary>Where others reach this instance, to ask its tables: <c>host:port</c> or a URL. It does not listen there by itself (<c>application.server</c>).</summary>
    public string? ApplicationServer { get; init; }

    /// <summary>Decides about records that a serde cannot read (<c>deserialization.exception.handler</c>).</summary>
    public Func<FailedRecord, ErrorResponse> OnUnreadable { get; init; } = _ => ErrorResponse.Fail;

    /// <summary>Decides about records whose processing throws (<c>processing.exception.handler</c>).</summary>
    public Func<FailedRecord, ErrorResponse> OnUnprocessed { get; init; } = _ => ErrorResponse.Fail;

    /// <summary>Gets the records that are left out, with headers that tell why (<c>errors.dead.letter.queue.topic.name</c>).</summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>Decides when a thread has failed (<c>StreamsUncaughtExceptionHandler</c>). Lost connections and rebalances are no failures.</summary>
    /// <remarks>
    /// By default the application stops, unless the memory was short or a step did not reach the cluster: then the thread tries again.
    /// </remarks>
    public Func<Exception, FailureResponse> OnFailure { get; init; } = error =>
        Blame.IsPassing(error) ? FailureResponse.Restart : FailureResponse.Stop;

    /// <summary>Hears how far the state of tasks is fetched, to show it: at the beginning, at each step and at the end of each partition of a store (<c>StateRestoreListener</c>).</summary>
    /// <remarks>It is called from several threads. What it throws ends the thread whose task is fetched.</remarks>
    public Action<RestoreProgress> OnRestoring { get; init; } = _ => { };

    /// <summary>Names this instance for good: it keeps its tasks while it is away for less than the session time-out (<c>group.instance.id</c>).</summary>
    public string? InstanceId { get; init; }

    /// <summary>Whether the <see cref="InstanceId"/> keeps no tasks, and only serves to end what an earlier run has left behind.</summary>
    internal bool GivesUpPlace { get; init; }

    /// <summary>Where partitions begin for which the group has committed nothing. Those that it leaves out go by <see cref="OffsetReset"/>.</summary>
    /// <remarks>The member that has a partition applies it, so no instance can move a partition back that another has read meanwhile.</remarks>
    internal Func<CancellationToken, Task<IReadOnlyDictionary<Model.TopicPartition, long>>>? FirstOffsets { get; init; }

    /// <summary>How records are read. Commits, assignors and the above are the application's own.</summary>
    public ConsumerOptions Consumer { get; init; } = new() { MaxBatchRecords = 2000 };

    /// <summary>How records are written. The id of transactions is the application's own.</summary>
    /// <remarks>After a crash, readers wait for an open transaction until its time-out, which is 10 s here: it has to be longer than <see cref="CommitInterval"/> and the longest call of a service.</remarks>
    public ProducerOptions Producer { get; init; } = new() { Linger = TimeSpan.FromMilliseconds(100), TransactionTimeout = TimeSpan.FromSeconds(10) };

    public ILoggerFactory Logs { get; init; } = NullLoggerFactory.Instance;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <exception cref="ArgumentException">No application can run with them.</exception>
    internal void Check()
    {
        if (ExactlyOnce && Producer.TransactionTimeout <= CommitInterval)
        {
            throw new ArgumentException($"Transactions would end before they are committed: the {nameof(ProducerOptions.TransactionTimeout)} of the producer is {Producer.TransactionTimeout}, and the {nameof(CommitInterval)} {CommitInterval}.");
        }
    }
}

/// <summary>What becomes of an application one of whose threads has failed.</summary>
public enum FailureResponse
{
    /// <summary>All threads end, and the state is <see cref="StreamsState.Failed"/>.</summary>
    Stop,

    /// <summary>The thread begins anew at the last commit, after a pause.</summary>
    Restart,
}

/// <summary>What an application does now.</summary>
public enum StreamsState
{
    /// <summary>It looks for its topics, or joins its group.</summary>
    Starting,

    /// <summary>Some of its tasks fetch their state.</summary>
    Restoring,

    Running,

    /// <summary>It stores how far it has come, and leaves its group.</summary>
    Stopping,

    Stopped,

    /// <summary>It has ended because of <see cref="StreamsApplication.Failure"/>.</summary>
    Failed,
}
