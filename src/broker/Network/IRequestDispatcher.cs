using Milena.Protocol;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Network;

/// <summary>What the network hands its decoded requests to.</summary>
public interface IRequestDispatcher
{
    /// <summary>Whether this API and version are served on the listener that the request came in on.</summary>
    bool Serves(short apiKey, short apiVersion);

    /// <summary>Whether a request may start while earlier ones of its connection, all of the other key, have no answers yet. Else it waits for them.</summary>
    bool MayOverlap(short earlierApiKey, short laterApiKey);

    /// <summary>
    /// Handles one request. Where requests may overlap, everything up to the first incomplete await happens before the connection's next request is
    /// looked at, so that is where order is fixed. The answer is null for a request that wants none.
    /// </summary>
    ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request);

    /// <summary>The answer, in version 0, to an ApiVersions request of a version that is not served (KIP-511).</summary>
    IResponseMessage UnsupportedApiVersions();
}

/// <summary>One request as it came in. The bytes that its byte fields point into are held until the answer is sent, or the handler lets go of them.</summary>
public sealed class RequestContext
{
    private readonly RequestFrame? _frame;
    private int _letGo;

    /// <summary>A request that came some other way than over a connection: its bytes are not counted against shared memory.</summary>
    public RequestContext(ClientConnection connection, short apiKey, short apiVersion, int correlationId, string? clientId)
        : this(connection, apiKey, apiVersion, correlationId, clientId, null)
    {
    }

    internal RequestContext(ClientConnection connection, short apiKey, short apiVersion, int correlationId, string? clientId, RequestFrame? frame) =>
        (Connection, ApiKey, ApiVersion, CorrelationId, ClientId, _frame) = (connection, apiKey, apiVersion, correlationId, clientId, frame);

    public ClientConnection Connection { get; }
    public short ApiKey { get; }
    public short ApiVersion { get; }
    public int CorrelationId { get; }
    public string? ClientId { get; }

    /// <summary>Decides what the client may do. Set by the dispatcher, before any handler sees the request.</summary>
    public IAuthorizer? Authorizer { get; set; }

    /// <summary>Hears what the client may do and may not. Set with <see cref="Authorizer"/>; null where nothing is audited.</summary>
    public AuditTrail? Audit { get; set; }

    /// <summary>The request itself, for the names that an audit tells. Set with <see cref="Audit"/>.</summary>
    public IRequestMessage? Message { get; set; }

    /// <summary>What the audit has heard of this request: a question counts once, however many partitions it is asked for. Null for nothing.</summary>
    public HashSet<(Operation, Resource)>? Audited { get; set; }

    /// <summary>Hears of rights that a service on a node lacks, and tells whether it is time to tell of this one again. Set with <see cref="Authorizer"/>.</summary>
    public Func<Principal, Operation, Resource, bool>? ServiceRefused { get; set; }

    /// <summary>Why the connection ends once this request is answered; null where it goes on. Fixed before the answer is.</summary>
    public string? ClosesBecause { get; set; }

    /// <summary>Holds the request's bytes until what is returned is disposed, also when the handler has let go of them.</summary>
    public IDisposable? HoldBytes() => _frame?.Hold();

    /// <summary>
    /// The handler looks at none of the request's byte fields any more. A request that waits long for its answer says so: its bytes take memory that others wait for.
    /// </summary>
    public void LetGoOfBytes()
    {
        if (Interlocked.Exchange(ref _letGo, 1) == 0)
        {
            _frame?.Dispose();
        }
    }
}

/// <summary>What is known of the client at the other end of a connection.</summary>
public sealed class ClientConnection(string id, string listenerName, string remoteAddress, CancellationToken closed)
{
    private int _hurries;
    private long _pausedUntil;
    private volatile Principal _principal = Principal.Anonymous;
    private volatile string _host = remoteAddress;

    private event Action? Hurried;

    public string Id { get; } = id;
    public string ListenerName { get; } = listenerName;

    /// <summary>The client's address without its port, as Kafka shows it in group descriptions.</summary>
    public string RemoteAddress { get; } = remoteAddress;

    /// <summary>The user or service that the client speaks for.</summary>
    public Principal Principal
    {
        get => _principal;
        init => _principal = value;
    }

    /// <summary>The address that access rules are asked about: that of the connection, or of the user that a service on a node asks for.</summary>
    public string Host
    {
        get => _host;
        init => _host = value;
    }

    /// <summary>How the client makes itself known, on a listener with SASL; null on others.</summary>
    public ClientLogin? Login { get; internal set; }

    /// <summary>Fires when the connection is gone: waits on its behalf may end.</summary>
    public CancellationToken Closed { get; } = closed;

    /// <summary>Name and version of the client library as it gave them in ApiVersions (KIP-511), or "unknown".</summary>
    public string SoftwareName { get; set; } = "unknown";

    public string SoftwareVersion { get; set; } = "unknown";

    /// <summary>Until when no further request of the client is looked at, because it has used up a quota; in ticks of UTC.</summary>
    public long PausedUntil => Volatile.Read(ref _pausedUntil);

    /// <summary>How many requests came that are no fetches. Answers go out in order, so a fetch that waits for records is to wait no longer when this grows.</summary>
    public int Hurries => Volatile.Read(ref _hurries);

    /// <summary>Looks at no further request before that moment, whatever the client does with what it is told.</summary>
    public void PauseUntil(DateTimeOffset end) => Volatile.Write(ref _pausedUntil, Math.Max(PausedUntil, end.UtcTicks));

    /// <summary>Wakes a fetch that waits when <see cref="Hurries"/> grows, until what is returned is disposed. The call must be quick.</summary>
    public HurryWatch OnHurry(Action wake)
    {
        Hurried += wake;
        return new HurryWatch(this, wake);
    }

    /// <summary>The client has proved which user it is.</summary>
    /// <param name="host">Null for the address of the connection.</param>
    internal void LoggedIn(Principal principal, string? host = null) => (_principal, _host) = (principal, host ?? RemoteAddress);

    /// <summary>A request has come that is no fetch.</summary>
    public void Hurry()
    {
        Interlocked.Increment(ref _hurries);
        Hurried?.Invoke();
    }

    public readonly struct HurryWatch(ClientConnection connection, Action wake) : IDisposable
    {
        public void Dispose() => connection.Hurried -= wake;
    }
}
