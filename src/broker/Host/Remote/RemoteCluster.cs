using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Model;
using Milena.Platform;
using Milena.Security;
using Milena.Wire;

namespace Milena.Host.Remote;

/// <summary>
/// Gives a node without the broker role access to a Milena or Kafka cluster over TCP. Without an authorizer, all
/// services and their users share the node's login.
/// </summary>
internal sealed partial class RemoteCluster : IClusterAccess, INodeService
{
    private const int NoSlot = -1;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly RemoteSettings _settings;
    private readonly RemoteSecurity _security;
    private readonly PinnedTransport _transport;
    private readonly NodeTerminator _terminator;
    private readonly MilenaClient _client;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Lazy<ServiceDirectory> _directory;
    private readonly Lazy<ActorSystem> _system;
    private Task _watching = Task.CompletedTask;
    private volatile string? _lastError;
    private volatile int _identitySlot = NoSlot;

    public RemoteCluster(
        NodeConfiguration configuration,
        RemoteSettings settings,
        NodeTerminator terminator,
        ILoggerFactory logs,
        TimeProvider time)
    {
        _settings = settings;
        _terminator = terminator;
        _time = time;
        _log = logs.CreateLogger(NodeLog.Category);
        _security = new RemoteSecurity(configuration, settings, time, _log);
        _transport = new PinnedTransport(new TcpTransport(settings.Security));
        _client = MilenaClient.Connect(
            _transport, settings.Servers, new ClientOptions { ClientId = "milena-node", CallTimeout = CheckTimeout });
        _directory = new(() => ServiceDirectory.Open(configuration.FirstDirectory));
        _system = new(() => AkkaSettings.CreateLocalSystem(configuration, logs));
    }

    public string Name => "cluster";

    public string? Problem => _lastError is null ? null : $"It cannot reach the cluster at {_settings.Servers}";

    /// <summary>Empty until the start.</summary>
    public string ClusterId { get; private set; } = "";

    /// <inheritdoc cref="NodeContext.IdentitySlot"/>
    public int? IdentitySlot => _identitySlot == NoSlot ? null : _identitySlot;

    public int NodeId => _directory.Value.NodeId;

    /// <summary>Whether any service has opened the data directory.</summary>
    public bool HasDirectory => _directory.IsValueCreated;

    public ActorSystem System => _system.Value;

    public IAuthorizer? Authorizer => _security.Authorizer;

    public NodeHttp Http => _security.Http;

    public bool ReportsForCluster => true;

    public bool MayHaveTopic(string name) => true;

    public (ITransport Transport, string Address) Reach(Requester requester)
    {
        if (Authorizer is null)
        {
            return (_transport, _settings.Servers);
        }

        // A service needs no host in its login: it connects from this node, whose address the brokers see.
        var isService = requester.Principal.Type == Principal.ServiceType;
        var login = isService ? requester.Principal.ToString() : requester.ToString();
        return (_transport.Pin(new TcpTransport(_settings.Security.As(login))), _settings.Servers);
    }

    /// <returns>The host's own services, in start order.</returns>
    public List<INodeService> CreateServices(NodeContext node) =>
        [new HttpPortsService(node.Ports), this, .. _security.CreateServices(node, Name)];

    /// <summary>Waits for the cluster without a limit, because its nodes may start later than this one.</summary>
    public async Task StartAsync(CancellationToken stopping)
    {
        while (await ProbeClusterAsync(stopping) is { } error)
        {
            if (error.Code is ErrorCode.SaslAuthenticationFailed or ErrorCode.UnsupportedSaslMechanism)
            {
                throw new StartupException(
                    $"The cluster at {_settings.Servers} refuses this node's credentials: {error.Message} Check --client-config.");
            }

            if (error.Code == ErrorCode.SecurityDisabled)
            {
                throw new StartupException(
                    $"This node has authorizer.class.name, and cannot apply the ACLs of the cluster at {_settings.Servers}. {error.Message}");
            }

            await Task.Delay(CheckInterval, _time, stopping);
        }

        _watching = SupervisedLoop.Restarts((error, _) => IsUnreachable(_log, _settings.Servers, error.Message))
            .Start(MonitorConnectivityAsync, _stopping.Token);
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _watching;
        await _client.DisposeAsync();
        if (_system.IsValueCreated)
        {
            await _system.Value.Terminate();
        }

        if (_directory.IsValueCreated)
        {
            _directory.Value.Dispose();
        }

        _stopping.Dispose();
    }

    private async Task MonitorConnectivityAsync()
    {
        while (true)
        {
            await Task.Delay(CheckInterval, _time, _stopping.Token);
            await ProbeClusterAsync(_stopping.Token);
        }
    }

    /// <returns>Null if the cluster responds.</returns>
    private async Task<ClientException?> ProbeClusterAsync(CancellationToken cancellation)
    {
        try
        {
            var needsOperations = Authorizer is not null || _security.SharedLogin is not null;
            var cluster = await _client.Admin.DescribeClusterAsync(
                includeAuthorizedOperations: needsOperations, cancellation: cancellation);
            ClusterId = cluster.Id ?? "";
            if (_security.Authorizer is { } authorizer)
            {
                await authorizer.RefreshAsync(_client.Admin, cluster, cancellation);
            }

            if (_security.SharedLogin is { } sharedLogin
                && await sharedLogin.BypassesAclsAsync(_client.Admin, cluster, cancellation))
            {
                _terminator.FailAsMisconfigured(SharedLoginCheck.ErrorMessage);
            }

            await LearnIdentitySlotAsync(cancellation);
            if (_lastError is not null)
            {
                IsReachable(_log, _settings.Servers);
            }

            _lastError = null;
            return null;
        }
        catch (ClientException e)
        {
            if (_lastError != e.Message)
            {
                IsUnreachable(_log, _settings.Servers, e.Message);
            }

            _lastError = e.Message;
            EndNodeIfClusterIsReplaced();
            return e;
        }
    }

    /// <summary>
    /// Call this only while the cluster does not respond. One address can pass to another cluster while the other
    /// brokers still serve this node.
    /// </summary>
    private void EndNodeIfClusterIsReplaced()
    {
        if (_transport.FindRejectionOfAll(_settings.Servers.Split(',')) is { } reason)
        {
            _terminator.Fail($"{reason} Start the node again to use the new cluster.");
        }
    }

    private async Task LearnIdentitySlotAsync(CancellationToken cancellation)
    {
        if (IdentitySlot is null)
        {
            _identitySlot = await _client.Admin.FindIdentitySlotAsync(cancellation) ?? NoSlot;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node cannot reach the cluster at {Servers}, and keeps trying: {Reason}")]
    private static partial void IsUnreachable(ILogger log, string servers, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "This node has reached the cluster at {Servers}")]
    private static partial void IsReachable(ILogger log, string servers);
}
