using Milena.Security.Auditing;

namespace Milena.Network;

/// <summary>The limits of the network, per listener, connection and in all. Kafka's names stand beside those that have one.</summary>
public sealed record NetworkSettings
{
    /// <summary>The largest request, in bytes (<c>socket.request.max.bytes</c>). A larger one closes its connection.</summary>
    public int MaxRequestBytes { get; init; } = 100 * 1024 * 1024;

    /// <summary>Requests of one connection that are in work at once; further ones stay in the socket.</summary>
    public int MaxInFlightRequests { get; init; } = 64;

    /// <summary>Bytes of requests of one connection that are in work at once. One request alone may exceed it.</summary>
    public long MaxInFlightBytesPerConnection { get; init; } = 64 * 1024 * 1024;

    /// <summary>Bytes of requests in work at once in the whole process (<c>queued.max.request.bytes</c>, which Kafka leaves unbounded).</summary>
    public long MaxInFlightBytes { get; init; } = 512 * 1024 * 1024;

    /// <summary>Only brokers come here: clients' limits do not hold them up.</summary>
    public bool IsForBrokers { get; init; }

    /// <summary>TLS on the listener's connections; null for plain ones.</summary>
    public ServerTls? Tls { get; init; }

    /// <summary>How clients log in with SASL; null where they do not.</summary>
    public LoginSettings? Login { get; init; }

    /// <summary>Hears of failed logins; null where nothing is audited.</summary>
    public AuditTrail? Audit { get; init; }

    /// <summary>How long a client may send nothing, or take nothing of an answer (<c>connections.max.idle.ms</c>); for ever where it is negative.</summary>
    public TimeSpan MaxIdle { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Connections that the system keeps until they are accepted (<c>socket.listen.backlog.size</c>). One that finds no place there is tried again only after a second.</summary>
    public int Backlog { get; init; } = 4096;
}

/// <summary>The limits on connections, which may change while the listeners run.</summary>
/// <param name="MaxConnections">More are closed at once (<c>max.connections</c>, or what <see cref="Within"/> leaves of it).</param>
/// <param name="MaxConnectionsPerAddress">Likewise (<c>max.connections.per.ip</c>).</param>
/// <param name="MaxNewPerSecond">More wait for the next second (<c>max.connection.creation.rate</c>).</param>
public sealed record ConnectionLimits(int MaxConnections, int MaxConnectionsPerAddress, int MaxNewPerSecond)
{
    /// <summary>For what opens a file or a socket only for a moment.</summary>
    private const int KeptDescriptors = 200;

    public static ConnectionLimits None { get; } = new(int.MaxValue, int.MaxValue, int.MaxValue);

    /// <summary>Connections take no more than half of the file descriptors that the process may have: logs that cannot open their files cannot be written.</summary>
    public ConnectionLimits Within(int descriptors) => this with { MaxConnections = Math.Min(MaxConnections, Math.Max(1, (descriptors / 2) - KeptDescriptors)) };
}
