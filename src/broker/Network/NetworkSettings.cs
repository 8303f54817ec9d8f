using Milena.Security.Auditing;
using Milena.Security.Authentication;

namespace Milena.Network;

/// <summary>
/// Network limits per listener, per connection and in total. Kafka's setting is named where there is one.
/// </summary>
public sealed record NetworkSettings
{
    /// <summary>
    /// The largest request, in bytes (<c>socket.request.max.bytes</c>). A larger one closes its connection.
    /// </summary>
    public int MaxRequestBytes { get; init; } = 100 * 1024 * 1024;

    /// <summary>The most requests of one connection in progress at once. Further ones stay in the socket.</summary>
    public int MaxInFlightRequests { get; init; } = 64;

    /// <summary>
    /// The most request bytes of one connection in progress at once. A single request may exceed this.
    /// </summary>
    public long MaxInFlightBytesPerConnection { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The most request bytes in progress in the whole process (<c>queued.max.request.bytes</c>, which Kafka leaves
    /// unbounded).
    /// </summary>
    public long MaxInFlightBytes { get; init; } = 512 * 1024 * 1024;

    /// <summary>Only brokers use this listener, so the limits meant for clients do not apply.</summary>
    public bool IsForBrokers { get; init; }

    /// <summary>
    /// Whether Linux serves connections as the other systems do: without event loops, sendfile and TCP_CORK.
    /// </summary>
    public bool UsesPortableSockets { get; init; }

    /// <summary>TLS on the listener's connections; null for plain ones.</summary>
    public ServerTls? Tls { get; init; }

    /// <summary>How clients log in with SASL; null where they do not.</summary>
    public LoginSettings? Login { get; init; }

    /// <summary>Lets brokers that log in by certificate act for their services and users; null if none may.</summary>
    public ExternalMechanism? External { get; init; }

    /// <summary>Records failed logins; null if auditing is off.</summary>
    public AuditTrail? Audit { get; init; }

    /// <summary>
    /// How long a client may send nothing, or read nothing of a response (<c>connections.max.idle.ms</c>); unlimited if
    /// negative.
    /// </summary>
    public TimeSpan MaxIdle { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The length of the queue of connections not yet accepted (<c>socket.listen.backlog.size</c>). If it is full, the
    /// client's TCP stack retries only after a second.
    /// </summary>
    public int Backlog { get; init; } = 4096;
}

/// <summary>The limits on connections, which may change while the listeners run.</summary>
/// <param name="MaxConnections">
/// Further connections are closed at once (<c>max.connections</c>, possibly lowered by <see cref="Within"/>).
/// </param>
/// <param name="MaxConnectionsPerAddress">
/// The same limit for each client address (<c>max.connections.per.ip</c>).
/// </param>
/// <param name="MaxNewPerSecond">
/// Further new connections wait for the next second (<c>max.connection.creation.rate</c>).
/// </param>
public sealed record ConnectionLimits(int MaxConnections, int MaxConnectionsPerAddress, int MaxNewPerSecond)
{
    /// <summary>File descriptors reserved for files and sockets that are open only briefly.</summary>
    private const int ReservedDescriptors = 200;

    public static ConnectionLimits None { get; } = new(int.MaxValue, int.MaxValue, int.MaxValue);

    /// <summary>
    /// Limits connections to less than half of the process's file descriptors, because logs cannot be written if they
    /// cannot open their files.
    /// </summary>
    public ConnectionLimits Within(int descriptors) =>
        this with { MaxConnections = Math.Min(MaxConnections, Math.Max(1, (descriptors / 2) - ReservedDescriptors)) };
}
