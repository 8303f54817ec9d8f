using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Remoting;
using Milena.Remoting.Server;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.Client.Tests.Gateways;

/// <summary>
/// Hosts a gateway with test-supplied request handlers in its own actor system, and connects to it over loopback.
/// </summary>
internal sealed class GatewayInTest : IAsyncDisposable
{
    private readonly RemotingTransport _transport;

    /// <param name="gateway">The actor to start at the gateway's address, or null to start none.</param>
    public GatewayInTest(Props? gateway, SessionSettings? client = null)
    {
        System = ActorSystem.Create(
            "milena", QuietSystem.With("akka.actor.provider = remote").WithFallback(SessionSerializer.Settings));
        Gateway = gateway is null ? ActorRefs.Nobody : System.ActorOf(gateway, SessionSettings.GatewayName);
        _transport = new RemotingTransport(settings: client ?? LongTimeouts);
    }

    /// <summary>Client timeouts that are long enough to survive a stalled test machine.</summary>
    public static SessionSettings LongTimeouts { get; } = new()
    {
        OpenTimeout = Wait.Timeout,
        MaxSilence = Wait.Timeout,
    };

    public ActorSystem System { get; }

    public IActorRef Gateway { get; }

    public int Port => ((ExtendedActorSystem)System).Provider.DefaultAddress.Port!.Value;

    public static GatewayInTest With(
        Func<RequestContext, IRequestMessage, ValueTask<IResponseMessage?>> handle,
        Func<GatewayServices, GatewayServices>? change = null,
        SessionSettings? client = null) =>
        new(CreateProps(handle, change), client);

    public static Props CreateProps(
        Func<RequestContext, IRequestMessage, ValueTask<IResponseMessage?>> handle,
        Func<GatewayServices, GatewayServices>? change = null)
    {
        var services = new GatewayServices(
            new Dispatcher(handle), "CLUSTER", new NetworkSettings { MaxRequestBytes = 1_000_000 },
            new ByteBudget(64 << 20), Task.Run,
            TimeProvider.System, NullLogger.Instance);
        return GatewayActor.Props(change is null ? services : change(services));
    }

    public Task<IBrokerConnection> ConnectAsync(string host = "127.0.0.1") =>
        _transport.ConnectAsync(host, Port, "test", Wait.Timeout, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await _transport.DisposeAsync();
        await System.Terminate();
    }

    private sealed class Dispatcher(Func<RequestContext, IRequestMessage, ValueTask<IResponseMessage?>> handle)
        : IRequestDispatcher
    {
        public bool Serves(short apiKey, short apiVersion) =>
            ApiCatalog.Find(apiKey) is { } api && apiVersion >= api.MinVersion && apiVersion <= api.MaxVersion;

        public bool MayOverlap(short earlierApiKey, short laterApiKey) => false;

        public ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request) =>
            request is ApiVersionsRequest
                ? ValueTask.FromResult<IResponseMessage?>(
                    new ApiVersionsResponse
                    {
                        ApiKeys =
                        [
                            .. ApiCatalog.All.Select(
                                api => new ApiVersionsResponse.ApiVersion
                                {
                                    ApiKey = api.Key,
                                    MinVersion = api.MinVersion,
                                    MaxVersion = api.MaxVersion,
                                })
                        ]
                    })
                : handle(context, request);

        public IResponseMessage UnsupportedApiVersions() =>
            new ApiVersionsResponse { ErrorCode = ErrorCode.UnsupportedVersion };
    }
}
