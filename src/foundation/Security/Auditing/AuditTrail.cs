using System.Threading.Channels;

namespace Milena.Security.Auditing;

/// <summary>
/// The categories that are audited in addition to rejections and failed logins. The names are Confluent's.
/// </summary>
[Flags]
public enum AuditedKinds
{
    None = 0,

    /// <summary>Changes of topics, settings, rules, users and the like.</summary>
    Management = 1,

    /// <summary>Writing records.</summary>
    Produce = 2,

    /// <summary>Reading records.</summary>
    Consume = 4,
}

/// <summary>Queues audit events for the spool, and bounds the backlog without dropping any. Thread-safe.</summary>
/// <remarks>
/// The backlog is what waits here and in the spool. Failed logins, denials, reads and writes cannot be delayed, so
/// their repeats are counted. They stop adding to the backlog far below <see cref="FullBytes"/>, and so never delay a
/// management request.
/// </remarks>
/// <param name="topic">
/// The topic for the events. Writes to it are not audited, or each event would cause another.
/// </param>
public sealed class AuditTrail(string topic, AuditedKinds kinds, TimeProvider time)
{
    /// <summary>From this backlog on, a window does not end, so that repeats are only counted.</summary>
    public const long LongWindowBytes = 32 << 20;

    /// <summary>From this backlog on, management requests wait.</summary>
    public const long FullBytes = 256 << 20;

    /// <summary>From this backlog on, the repeats of management events are counted too.</summary>
    public const long MaxBytes = 320 << 20;

    /// <summary>The method name of a login on a Kafka listener.</summary>
    public const string KafkaLogin = "kafka.Authentication";

    /// <summary>Why a request is refused after <see cref="WaitForRoomAsync"/>.</summary>
    public const string FullReason = "this node's audit spool is full, because the audit topic cannot be written";

    /// <summary>The estimated size of an event that is not yet in the spool.</summary>
    private const int QueuedEventBytes = 1024;

    private readonly Channel<AuditEvent> _queue = Channel.CreateUnbounded<AuditEvent>();
    private readonly Lock _gate = new();

    // Each kind has its own limits, so that a flood of one kind takes no names from another.
    private readonly RepeatCounter _failedLogins = new(maxEvents: 1_000, maxEventsOfClient: 100);
    private readonly RepeatCounter _denials = new(maxEvents: 1_000, maxEventsOfClient: 100);
    private readonly RepeatCounter _readsAndWrites = new(maxEvents: 20_000, maxEventsOfClient: 5_000);
    private readonly RepeatCounter _changes = new(maxEvents: 1_000, maxEventsOfClient: 100);

    private long _spooledBytes;

    /// <summary>Completes when the spool is no longer full; null if no request has waited for that.</summary>
    private TaskCompletionSource? _room;

    /// <summary>How often the owner calls <see cref="EndWindow"/>.</summary>
    public static TimeSpan Window { get; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a management request waits. It must not run long after its client has given up on it.
    /// </summary>
    public static TimeSpan MaxDelay { get; } = TimeSpan.FromSeconds(5);

    /// <summary>The service that writes the events.</summary>
    public static Principal Writer { get; } = Principal.Service("audit");

    public string Topic => topic;

    public ChannelReader<AuditEvent> Waiting => _queue.Reader;

    public DateTimeOffset Now => time.GetUtcNow();

    /// <summary>Whether a management request must call <see cref="WaitForRoomAsync"/> first.</summary>
    public bool IsFull => kinds.HasFlag(AuditedKinds.Management) && BacklogBytes >= FullBytes;

    private long BacklogBytes => Volatile.Read(ref _spooledBytes) + ((long)_queue.Reader.Count * QueuedEventBytes);

    public static bool IsManagement(Operation operation) =>
        operation is Operation.Create or Operation.Delete or Operation.Alter or Operation.AlterConfigs;

    /// <summary>Whether a decision is audited. Call it before building the event.</summary>
    public bool Wants(Principal principal, Operation operation, Resource resource, bool isGranted)
    {
        if (isGranted && (kinds & GetAuditedKind(operation, resource.Type)) == 0)
        {
            return false;
        }

        var isAuditTopic = resource.Type == ResourceType.Topic && resource.Name == topic;
        if (!isAuditTopic)
        {
            return true;
        }

        // The writer's routine operations on the audit topic are not audited, but its other operations are. For other
        // principals, only granted reads, writes and describes are exempt.
        if (principal == Writer)
        {
            return operation is not (Operation.Create or Operation.Write or Operation.Describe
                or Operation.DescribeConfigs);
        }

        return !isGranted || operation is not (Operation.Write or Operation.Describe or Operation.Read);
    }

    /// <summary>Queues a decision that <see cref="Wants"/> accepted, or a failed login.</summary>
    public void Add(AuditEvent happened)
    {
        lock (_gate)
        {
            var recorded = FindRepeatCounter(happened) is { } counter ? counter.Add(happened) : happened;
            if (recorded is not null)
            {
                _queue.Writer.TryWrite(recorded);
            }
        }
    }

    /// <summary>Delays a management request while the spool is full, for at most <see cref="MaxDelay"/>.</summary>
    /// <returns>
    /// Whether the request may run. That of an administrator always may, because almost any change can be the one that
    /// repairs the topic: an election, a setting, a deletion that frees a disk.
    /// </returns>
    public async Task<bool> WaitForRoomAsync(Principal principal, string host, IAuthorizer authorizer)
    {
        Task room;
        lock (_gate)
        {
            if (!IsFull || principal == Writer)
            {
                return true;
            }

            _room ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            room = _room.Task;
        }

        await room.WaitAsync(MaxDelay, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return room.IsCompleted
            || authorizer.IsAllowed(principal, host, Operation.Alter, Resource.Cluster)
            || authorizer.IsAllowed(principal, host, Operation.AlterConfigs, Resource.Topic(topic));
    }

    /// <summary>Takes the spool's new size.</summary>
    public void SetSpooledBytes(long bytes)
    {
        lock (_gate)
        {
            Volatile.Write(ref _spooledBytes, bytes);
            if (!IsFull)
            {
                _room?.SetResult();
                _room = null;
            }
        }
    }

    /// <summary>Queues the counted repeats, unless the backlog has reached <see cref="LongWindowBytes"/>.</summary>
    public void EndWindow()
    {
        if (BacklogBytes < LongWindowBytes)
        {
            QueueRepeats();
        }
    }

    /// <summary>Queues the counted repeats, and stops accepting events. The queued ones can still be read.</summary>
    public void End()
    {
        QueueRepeats();
        _queue.Writer.TryComplete();
    }

    private void QueueRepeats()
    {
        lock (_gate)
        {
            foreach (var counter in new[] { _changes, _denials, _failedLogins, _readsAndWrites })
            {
                counter.EndWindow().ForEach(repeats => _queue.Writer.TryWrite(repeats));
            }
        }
    }

    /// <returns>Null for an event that is recorded by itself.</returns>
    private RepeatCounter? FindRepeatCounter(AuditEvent happened) => happened switch
    {
        AuditEvent.FailedLogin => _failedLogins,
        AuditEvent.Decision { IsGranted: false } => _denials,
        AuditEvent.Decision decision when !IsManagement(decision.Operation) => _readsAndWrites,
        _ => BacklogBytes >= MaxBytes ? _changes : null,
    };

    private static AuditedKinds GetAuditedKind(Operation operation, ResourceType type) => operation switch
    {
        _ when IsManagement(operation) => AuditedKinds.Management,
        Operation.Write when type == ResourceType.Topic => AuditedKinds.Produce,
        Operation.Read when type == ResourceType.Topic => AuditedKinds.Consume,
        _ => AuditedKinds.None,
    };
}
