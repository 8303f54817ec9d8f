using System.Net;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Modules;
using Milena.Host.Remote;
using Milena.Operations.Modules.Monitoring;
using Milena.Security;
using Milena.Sql.Modules;
using Milena.WebConsole;
using Milena.Wire;

namespace Milena.Operations.Modules.Consoles;

/// <summary>Serves the console to browsers.</summary>
internal sealed class ConsoleService(NodeContext node, ConsoleSettings settings)
    : OnDemandService(node, ConsoleModule.Port)
{
    private MilenaClient? _client;
    private ConsoleServer? _server;
    private LagRecorder? _lagRecorder;

    public override string Name => "console";

    public ConsoleServer? Server => _server;

    public override IEnumerable<string> Routes => _server?.Routes ?? [];

    /// <summary>
    /// Loads eagerly when startup must validate other clusters' trust stores or log the single sign-on redirect URI.
    /// </summary>
    protected override bool LoadsAtStart => settings.Clusters.Count > 0 || settings.Sso is not null;

    protected override async Task StartServerAsync(IPEndPoint listen)
    {
        var otherClusters = settings.Clusters.Select(file => ConsoleClusters.Of(file, settings, Connect)).ToList();
        SsoOptions? sso = null;
        if (settings.Sso is not null)
        {
            sso = new SsoOptions(
                settings.Sso,
                Node.Http.TokenRules!,
                Node.Http.CallerOf,
                (host, reason) => Node.Http.ReportFailedLogin(host, "OIDC", reason),
                Node.Time);
        }

        _server = await ConsoleServer.BindAsync(listen, Node.Logs, Node.Http.Security, otherClusters, sso);
        if (Node.OwnBroker is not null)
        {
            _lagRecorder = new LagRecorder(Node.CreateClient(MetricsClient.Service), Node.Log);
        }

        if (Node.Http.HasLogins)
        {
            _server.Open(user => CreateClients(user) with { User = user.Principal.Name });
            return;
        }

        var clients = CreateClients(NodeContext.RequesterOf(Name));
        _client = clients.Client;
        _server.Open(clients);
    }

    protected override async Task StopServerAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        if (Interlocked.Exchange(ref _lagRecorder, null) is { } lagRecorder)
        {
            await lagRecorder.DisposeAsync();
        }

        if (_client is not null)
        {
            await _client.DisposeAsync();
        }
    }

    private ClusterClients CreateClients(Requester requester)
    {
        var (transport, address) = Node.Cluster.Reach(requester);
        var registry = FindServiceAddress(RegistryModule.Port, RemoteSettings.RegistryUrl);
        var connect = FindServiceAddress(ConnectModule.Port, RemoteSettings.ConnectUrl);
        var sql = FindServiceAddress(SqlModule.Port, RemoteSettings.SqlUrl);
        var clients = new ClusterClients(Connect(transport, address, settings.IsReadOnly), registry, connect, sql)
        {
            Handler = CreateHandler(requester),
            Masks = settings.Masks?.For(requester.Principal),
            Rules = Node.Cluster.Authorizer is { } authorizer ? (authorizer, requester) : null,
            IsReadOnly = settings.IsReadOnly,
            Lags = _lagRecorder?.History,
        };

        // A node without a broker raises no cluster alerts, so its console runs the health checks itself.
        if (Node.OwnBroker is null || Node.Find<AlertsService>() is not { } alerts)
        {
            return clients;
        }

        return clients with { Judge = alerts.GetHealthAsync };
    }

    /// <summary>Returns the address of the service on this node, or else the configured remote address.</summary>
    private Uri? FindServiceAddress(ServicePort port, string remoteKey) =>
        Node.EndpointOf(port.Key)?.Address ?? Node.Configuration.Remote?.UrlOf(remoteKey);

    private HttpMessageHandler? CreateHandler(Requester requester)
    {
        var localHandler = Node.Http.HandlerFor(requester);
        if (Node.Configuration.Remote is not { } remote)
        {
            return localHandler;
        }

        var addresses = Node.All<IServiceEndpoint>().Select(endpoint => endpoint.Address).OfType<Uri>().ToList();
        return new RoutingHandler(
            addresses, localHandler ?? new BasicLoginHandler(login: null, trusted: null), remote.CreateHandler());
    }

    private MilenaClient Connect(ITransport transport, string brokers, bool isReadOnly) => MilenaClient.Connect(
        isReadOnly ? new ReadOnlyTransport(transport) : transport,
        brokers,
        Node.ClientOptionsOf(Name) with
        {
            AllowTopicCreation = false,
            Producer = new ProducerOptions { UnknownPartitionTimeout = TimeSpan.Zero },
        });

    /// <summary>
    /// Routes by address, so that local tokens go only to this node and remote credentials only to others.
    /// </summary>
    private sealed class RoutingHandler(
        IReadOnlyList<Uri> localAddresses, HttpMessageHandler localHandler, HttpMessageHandler remoteHandler)
        : HttpMessageHandler
    {
        private readonly HttpMessageInvoker _localInvoker = new(localHandler);
        private readonly HttpMessageInvoker _remoteInvoker = new(remoteHandler);

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var isForThisNode = localAddresses.Any(address => address.IsBaseOf(request.RequestUri!));
            var invoker = isForThisNode ? _localInvoker : _remoteInvoker;
            return invoker.SendAsync(request, cancellationToken);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                _localInvoker.Dispose();
                _remoteInvoker.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
