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

/// <summary>Queues audit events until the node has written them to a topic. Thread-safe.</summary>
/// <remarks>Never delays a request: if the queue is full, the event is counted and dropped.</remarks>
/// <param name="topic">
/// The topic for the events. Writes to it are not audited, or each event would cause another.
/// </param>
public sealed class AuditTrail(string topic, AuditedKinds kinds, TimeProvider time)
{
    public const int MaxWaiting = 10_000;

    /// <summary>The method name of a login on a Kafka listener.</summary>
    public const string KafkaLogin = "kafka.Authentication";

    private readonly Channel<AuditEvent> _queue = Channel.CreateBounded<AuditEvent>(
        new BoundedChannelOptions(MaxWaiting) { SingleReader = true });
    private long _dropped;

    /// <summary>The service that writes the events.</summary>
    public static Principal Writer { get; } = Principal.Service("audit");

    public string Topic => topic;

    public ChannelReader<AuditEvent> Waiting => _queue.Reader;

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
        // Rejections may fill only half of the queue, because one request can cause thousands. The rest is kept for
        // granted operations.
        var isRejection = happened is not AuditEvent.Decision { IsGranted: true };
        var exceedsRejectionLimit = isRejection && _queue.Reader.Count >= MaxWaiting / 2;
        if (exceedsRejectionLimit || !_queue.Writer.TryWrite(happened))
        {
            Drop(1);
        }
    }

    public DateTimeOffset Now => time.GetUtcNow();

    /// <summary>How many events were lost since the node began.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Counts events that are lost.</summary>
    public void Drop(long count) => Interlocked.Add(ref _dropped, count);

    /// <summary>Stops accepting events. Events that are already queued can still be read.</summary>
    public void End() => _queue.Writer.TryComplete();

    private static AuditedKinds GetAuditedKind(Operation operation, ResourceType type) => operation switch
    {
        Operation.Create or Operation.Delete or Operation.Alter or Operation.AlterConfigs => AuditedKinds.Management,
        Operation.Write when type == ResourceType.Topic => AuditedKinds.Produce,
        Operation.Read when type == ResourceType.Topic => AuditedKinds.Consume,
        _ => AuditedKinds.None,
    };
}
