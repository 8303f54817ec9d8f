using System.Threading.Channels;

namespace Milena.Security.Auditing;

/// <summary>What an audit hears of beside refusals and failed logins, in Confluent's words.</summary>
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

/// <summary>Takes what an audit is to hear of, until the node has written it to a topic. Used by all threads that serve clients.</summary>
/// <remarks>It holds up no request: an event that finds no room is counted, and dropped.</remarks>
/// <param name="topic">Where the events go. There are none about writing to it, or each would bring another one.</param>
public sealed class AuditTrail(string topic, AuditedKinds kinds, TimeProvider time)
{
    public const int MaxWaiting = 10_000;

    /// <summary>The method of a login at a listener for Kafka's clients.</summary>
    public const string KafkaLogin = "kafka.Authentication";

    private readonly Channel<AuditEvent> _waiting = Channel.CreateBounded<AuditEvent>(new BoundedChannelOptions(MaxWaiting) { SingleReader = true });
    private long _dropped;

    /// <summary>The service that writes the events.</summary>
    public static Principal Writer { get; } = Principal.Service("audit");

    public string Topic => topic;

    public ChannelReader<AuditEvent> Waiting => _waiting.Reader;

    /// <summary>Asked for each decision, before anything is made of it.</summary>
    public bool Wants(Principal principal, Operation operation, Resource resource, bool isGranted)
    {
        if (isGranted && (kinds & KindOf(operation, resource.Type)) == 0)
        {
            return false;
        }

        // Writing and reading the events makes no more of them. Refusals do, and so does a client that logs in as the writer and does anything else.
        var isOwn = resource.Type == ResourceType.Topic && resource.Name == topic
            && (principal == Writer ? operation is Operation.Create or Operation.Write or Operation.Describe or Operation.DescribeConfigs : isGranted && (operation is Operation.Write or Operation.Describe or Operation.Read));
        return !isOwn;
    }

    /// <summary>Takes a decision that it <see cref="Wants"/>, or a failed login.</summary>
    public void Add(AuditEvent happened)
    {
        // One request can be refused thousands of names. What clients were allowed to do keeps half of the room.
        var isRefusal = happened is not AuditEvent.Decision { IsGranted: true };
        if ((isRefusal && _waiting.Reader.Count >= MaxWaiting / 2) || !_waiting.Writer.TryWrite(happened))
        {
            Drop(1);
        }
    }

    public DateTimeOffset Now => time.GetUtcNow();

    /// <summary>How many events were lost since the node began.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Counts events that are lost.</summary>
    public void Drop(long count) => Interlocked.Add(ref _dropped, count);

    /// <summary>Takes no more events. Those that wait can still be read.</summary>
    public void End() => _waiting.Writer.TryComplete();

    private static AuditedKinds KindOf(Operation operation, ResourceType type) => operation switch
    {
        Operation.Create or Operation.Delete or Operation.Alter or Operation.AlterConfigs => AuditedKinds.Management,
        Operation.Write when type == ResourceType.Topic => AuditedKinds.Produce,
        Operation.Read when type == ResourceType.Topic => AuditedKinds.Consume,
        _ => AuditedKinds.None,
    };
}
