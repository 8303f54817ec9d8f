using Milena.Protocol;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Network;

/// <summary>Handles the requests that the network layer has decoded.</summary>
public interface IRequestDispatcher
{
    /// <summary>Whether this API and version are served on the listener that the request came in on.</summary>
    bool Serves(short apiKey, short apiVersion);

    /// <summary>
    /// Whether a request for <paramref name="laterApiKey"/> may start while requests for
    /// <paramref name="earlierApiKey"/> are pending on the same connection. If not, it waits for them.
    /// </summary>
    bool MayOverlap(short earlierApiKey, short laterApiKey);

    /// <summary>
    /// Handles one request. Everything up to the first incomplete await runs before the connection's next request
    /// starts, so a handler of overlapping requests must fix their order there. Returns null for a request that has no
    /// response.
    /// </summary>
    ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request);

    /// <summary>
    /// The response, in version 0, to an ApiVersions request of a version that is not served (KIP-511).
    /// </summary>
    IResponseMessage UnsupportedApiVersions();
}

/// <summary>Collects request latency metrics.</summary>
public interface IRequestMeter
{
    /// <param name="endedAt">The timestamp at which the response was sent.</param>
    void Add(RequestContext request, long endedAt);
}

/// <summary>
/// The context of one request. The buffer that its byte fields point into is held until the response is sent or the
/// handler releases it.
/// </summary>
public sealed class RequestContext
{
    private readonly RequestFrame? _frame;
    private int _released;

    /// <summary>
    /// Creates the context of a request that has no network frame. It does not count against the shared memory budget.
    /// </summary>
    public RequestContext(
        ClientConnection connection, short apiKey, short apiVersion, int correlationId, string? clientId)
        : this(connection, apiKey, apiVersion, correlationId, clientId, frame: null)
    {
    }

    internal RequestContext(
        ClientConnection connection,
        short apiKey,
        short apiVersion,
        int correlationId,
        string? clientId,
        RequestFrame? frame)
    {
        Connection = connection;
        ApiKey = apiKey;
        ApiVersion = apiVersion;
        CorrelationId = correlationId;
        ClientId = clientId;
        _frame = frame;
    }

    public ClientConnection Connection { get; }
    public short ApiKey { get; }
    public short ApiVersion { get; }
    public int CorrelationId { get; }
    public string? ClientId { get; }

    /// <summary>
    /// The size of the encoded request; null if it came as an object. Valid until <see cref="ReleaseBytes"/>.
    /// </summary>
    public int? RequestBytes => _frame?.Bytes.Length;

    /// <summary>Decides what the client may do. Set by the dispatcher, before any handler sees the request.</summary>
    public IAuthorizer? Authorizer { get; set; }

    /// <summary>
    /// Records the authorization results. Set with <see cref="Authorizer"/>; null if auditing is off.
    /// </summary>
    public AuditTrail? Audit { get; set; }

    /// <summary>The request itself, for the names in audit events. Set with <see cref="Audit"/>.</summary>
    public IRequestMessage? Message { get; set; }

    /// <summary>
    /// The checks already audited for this request, so that each is audited once and not per partition. Null before the
    /// first.
    /// </summary>
    public HashSet<(Operation, Resource)>? Audited { get; set; }

    /// <summary>
    /// Called when a service on a node lacks a permission; returns whether it is time to report this rejection again.
    /// Set with <see cref="Authorizer"/>.
    /// </summary>
    public Func<Principal, Operation, Resource, bool>? ServiceRefused { get; set; }

    /// <summary>
    /// Why the connection closes after this request's response; null if it stays open. Must be set before the response
    /// completes.
    /// </summary>
    public string? CloseReason { get; set; }

    /// <summary>
    /// Set by the dispatcher. If the request has <see cref="ReceivedAt"/>, its connection calls the meter after the
    /// response.
    /// </summary>
    public IRequestMeter? Meter { get; set; }

    /// <summary>
    /// When the request's last byte arrived; 0 if it came without a socket. All timestamps are of the connection's
    /// clock.
    /// </summary>
    public long ReceivedAt { get; internal set; }

    /// <summary>When the handler was called.</summary>
    public long StartedAt { get; set; }

    /// <summary>When the handler first had to wait, or had the response without waiting.</summary>
    public long WaitingAt { get; set; }

    /// <summary>When the handler had the response.</summary>
    public long RespondedAt { get; set; }

    /// <summary>
    /// No earlier response is pending, so the connection awaits this one at once, and sets <see cref="RespondedAt"/>
    /// if the handler has to wait.
    /// </summary>
    public bool IsAwaitedAtOnce { get; internal set; }

    /// <summary>When the connection took the response to send it; 0 if it did so at once.</summary>
    public long SendingAt { get; internal set; }

    /// <summary>How long the response tells the client to pause, because the client exceeds a quota.</summary>
    public TimeSpan Throttle { get; set; }

    /// <summary>Keeps the request's buffer until the result is disposed, even if the handler has released it.</summary>
    public IDisposable? HoldBytes() => _frame?.Hold();

    /// <summary>
    /// Releases the request's buffer; its byte fields must not be read afterwards. A handler that waits long should
    /// call this, because other requests may be waiting for the memory.
    /// </summary>
    public void ReleaseBytes()
    {
        if (Interlocked.Exchange(ref _released, 1) == 0)
        {
            _frame?.Dispose();
        }
    }
}

/// <summary>What is known of the client at the other end of a connection.</summary>
public sealed class ClientConnection(string id, string listenerName, string remoteAddress, CancellationToken closed)
{
    private int _wakeCount;
    private readonly TimeProvider _time = TimeProvider.System;
    private volatile Principal _principal = Principal.Anonymous;
    private volatile string _host = remoteAddress;

    private event Action? Woken;

    public string Id { get; } = id;
    public string ListenerName { get; } = listenerName;

    /// <summary>The clock for the timestamps of its requests, and for its pauses.</summary>
    public TimeProvider Time
    {
        get => _time;
        init
        {
            _time = value;
            Throttle = new ConnectionThrottle(value);
        }
    }

    /// <summary>The client's address without its port, as Kafka shows it in group descriptions.</summary>
    public string RemoteAddress { get; } = remoteAddress;

    /// <summary>Null for a client without a socket of its own.</summary>
    public int? RemotePort { get; init; }

    /// <summary>The user or service that the client acts as.</summary>
    public Principal Principal
    {
        get => _principal;
        init => _principal = value;
    }

    /// <summary>
    /// The address that access rules are checked against: the connection's, or that of the user on whose behalf a
    /// node's service acts.
    /// </summary>
    public string Host
    {
        get => _host;
        init => _host = value;
    }

    /// <summary>The SASL login; null on a listener without SASL.</summary>
    public ClientLogin? Login { get; internal set; }

    /// <summary>What the client has logged in with.</summary>
    public ConnectionCredentials Credentials { get; } = new();

    /// <summary>Null unless the client's login is its certificate.</summary>
    public CertificateLogin? CertificateLogin { get; internal set; }

    /// <summary>Cancelled when the connection closes, so that handlers can stop waiting.</summary>
    public CancellationToken Closed { get; } = closed;

    /// <summary>
    /// Name and version of the client library as it gave them in ApiVersions (KIP-511), or "unknown".
    /// </summary>
    public string SoftwareName { get; set; } = "unknown";

    public string SoftwareVersion { get; set; } = "unknown";

    public OvertakenPartitions Overtaken { get; } = new();

    /// <summary>The pauses that quotas have imposed on this connection.</summary>
    public ConnectionThrottle Throttle { get; private init; } = new(TimeProvider.System);

    /// <summary>
    /// Counts the requests other than fetches. Responses are sent in order, so a fetch that waits for records must stop
    /// waiting when this grows.
    /// </summary>
    public int WakeCount => Volatile.Read(ref _wakeCount);

    /// <summary>
    /// Calls <paramref name="wake"/> whenever <see cref="WakeCount"/> grows, until the result is disposed. The callback
    /// must be quick.
    /// </summary>
    public WakeRegistration OnWake(Action wake)
    {
        Woken += wake;
        return new WakeRegistration(this, wake);
    }

    /// <summary>The client has authenticated.</summary>
    /// <param name="host">Null for the address of the connection.</param>
    internal void SetPrincipal(Principal principal, string? host = null)
    {
        _principal = principal;
        _host = host ?? RemoteAddress;
    }

    /// <summary>
    /// Ends the wait of this connection's fetches. Called when a request other than a fetch has arrived.
    /// </summary>
    public void WakeUp()
    {
        Interlocked.Increment(ref _wakeCount);
        Woken?.Invoke();
    }

    public readonly struct WakeRegistration(ClientConnection connection, Action wake) : IDisposable
    {
        public void Dispose() => connection.Woken -= wake;
    }
}
