using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Network;
using Milena.Host.Configuration;
using Milena.Platform;
using Milena.Remoting.Server;
using Milena.Replication;
using Milena.Security.Auditing;
using Milena.Security.Quotas;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// Manages a node's Kafka listeners and connection limits. They start from the static configuration, and then follow
/// the broker's dynamic configuration.
/// </summary>
internal sealed class ClientListeners : IAsyncDisposable
{
    private const short PlaintextProtocol = 0;

    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    private readonly NodeConfiguration _configuration;
    private readonly IRequestDispatcher _dispatcher;
    private readonly ConfigResolver _configs;
    private readonly MetadataStore _metadata;
    private readonly LoginMechanisms _logins;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _logs;
    private readonly ILogger _log;
    private readonly NetworkSettings _settings;
    private readonly ConnectionQuota _quota;
    private readonly ByteBudget _budget;
    private readonly DiskThreads _disk = new("milena.fetches", max: 8);
    private readonly ListenerSecurity _security;
    private readonly DesiredListeners _desired;
    private readonly Lock _closeGate = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    /// <summary>Needs no lock: startup, <see cref="_reconcileLoop"/> and shutdown never overlap.</summary>
    private volatile ImmutableList<Running> _running = [];
    private Task _reconcileLoop = Task.CompletedTask;
    private Task? _closing;

    private ClientListeners(
        NodeConfiguration configuration,
        IRequestDispatcher dispatcher,
        ConfigResolver configs,
        MetadataStore metadata,
        ClientQuotas quotas,
        LoginMechanisms logins,
        AuditTrail? audit,
        TimeProvider time,
        ILoggerFactory logs)
    {
        _configuration = configuration;
        _dispatcher = dispatcher;
        _configs = configs;
        _metadata = metadata;
        _logins = logins;
        _time = time;
        _logs = logs;
        _log = logs.CreateLogger(NodeLog.Category);
        _settings = CreateNetworkSettings(configuration, audit);
        _quota = new ConnectionQuota(time, quotas.TryConnect);
        _budget = new ByteBudget(_settings.MaxInFlightBytes);
        _security = CreateSecurity(_log);
        _desired = new DesiredListeners(configuration);
        Gateway = new GatewayServices(
            dispatcher, BrokerEndPoint.ClusterListener, _settings, _budget, _disk.RunAsync, time,
            logs.CreateLogger("Milena.Remoting.Server"))
        {
            Closed = FindGatewayRejection,
        };
    }

    /// <summary>A listener with its bound socket.</summary>
    /// <param name="Port">The port that is actually bound.</param>
    private sealed record Running(Listener Listener, int Port, KafkaListener Socket, NetworkSettings Settings)
    {
        /// <summary>Whether the socket can be reused for a listener: only the advertised address may differ.</summary>
        public bool CanServe(Listener wanted) => wanted with { Advertised = Listener.Advertised } == Listener;

        public BrokerEndPoint ToAdvertisedEndPoint() =>
            new(Listener.Name, Listener.Advertised.Host, Listener.AdvertisedWith(Port).Port, Listener.SecurityProtocol);
    }

    /// <summary>The listeners' names and the addresses they really have.</summary>
    public IReadOnlyList<(Listener Listener, int Port)> Bound =>
        [.. _running.Select(running => (running.Listener, running.Port))];

    /// <summary>The services that the listeners share with the gateway for Akka remoting clients.</summary>
    public GatewayServices Gateway { get; }

    /// <summary>
    /// Binds the listeners of the configuration. Clients that connect wait until the listeners are opened.
    /// </summary>
    /// <exception cref="StartupException">An address is taken.</exception>
    public static async Task<ClientListeners> BindAsync(
        NodeConfiguration configuration,
        IRequestDispatcher dispatcher,
        ConfigResolver configs,
        MetadataStore metadata,
        ClientQuotas quotas,
        LoginMechanisms logins,
        AuditTrail? audit,
        TimeProvider time,
        ILoggerFactory logs)
    {
        var listeners =
            new ClientListeners(configuration, dispatcher, configs, metadata, quotas, logins, audit, time, logs);
        try
        {
            await listeners.BindAllAsync();
            return listeners;
        }
        catch
        {
            await listeners.DisposeAsync();
            throw;
        }
    }

    /// <summary>How many connections each listener has.</summary>
    public IEnumerable<(string Listener, int Count)> Connections =>
        _running.Select(running => (running.Listener.Name, running.Socket.Connections));

    /// <inheritdoc cref="ListenerSecurity.CertificateUses"/>
    public IReadOnlyList<CertificateUse> CertificateUses => _security.CertificateUses;

    public ConnectionQuota ConnectionQuota => _quota;

    /// <summary>Whether clients may connect over Akka remoting with TLS.</summary>
    public bool HasRemotingListener => _configuration.RemotingListener is not null;

    /// <summary>The listener for clients in this process; null until all ports are bound.</summary>
    public InProcessListener? InProcess { get; private set; }

    /// <summary>Whether clients are accepted.</summary>
    public bool IsOpen { get; private set; }

    /// <returns>The TLS and logins for clients over Akka remoting; null while their listener is closed.</returns>
    public NetworkSettings? FindRemotingSettings() =>
        _running.Find(running => running.Listener.Name == _configuration.RemotingListener)?.Settings;

    /// <summary>
    /// Accepts clients, and follows the cluster's settings from now on. Call it when the node's metadata is current.
    /// </summary>
    /// <param name="advertise">Gets the addresses for clients whenever they may have changed.</param>
    /// <exception cref="StartupException">The cluster's settings give a listener the node's first login.</exception>
    public async Task OpenAsync(Action<IReadOnlyList<BrokerEndPoint>> advertise)
    {
        // Apply the dynamic settings before opening, so that a listener that the operator has removed never accepts a
        // client. A failure can be ignored here, because the loop below retries and logs it.
        await ReconcileListenersAsync();
        _running.ForEach(running => running.Socket.Open());
        InProcess!.Open();
        IsOpen = true;
        _changes.Writer.TryWrite(true);
        _reconcileLoop = SupervisedLoop.Restarts(ScheduleRetry)
            .WithBackoff(MinBackoff, MaxBackoff, _time)
            .Start(RunReconcileLoopAsync, _stopping.Token);

        async Task RunReconcileLoopAsync()
        {
            await foreach (var _ in _changes.Reader.ReadAllAsync(_stopping.Token))
            {
                var failure = await ReconcileListenersAsync();
                advertise([.. _running.Select(running => running.ToAdvertisedEndPoint())]);
                if (failure is not null)
                {
                    throw failure;
                }
            }
        }

        void ScheduleRetry(Exception error, TimeSpan pause)
        {
            _changes.Writer.TryWrite(true);
            NodeLog.ListenersNotChanged(_log, pause, error.Message);
        }
    }

    /// <summary>
    /// Opens a port on 127.0.0.1 that stands in for <see cref="InProcess"/>, for the node's child process. The caller
    /// closes it.
    /// </summary>
    /// <remarks>As in the same process, the limits on the number of connections do not apply.</remarks>
    public async Task<KafkaListener> OpenPrivateListenerAsync(LoginSettings login)
    {
        var listener = await KafkaListener.BindAsync(
            _desired.Fixed.Name, new IPEndPoint(IPAddress.Loopback, port: 0), _dispatcher,
            _settings with { Login = login }, new ConnectionQuota(_time), _budget, _disk.RunAsync, _time, _logs);
        listener.Open();
        return listener;
    }

    /// <summary>
    /// Checks whether the listener settings in an image could be applied, without applying them.
    /// </summary>
    /// <param name="requestListener">The listener that received the request. The change must not close it.</param>
    /// <returns>An error message, or null if the settings are valid.</returns>
    public string? Validate(MetadataImage image, string requestListener)
    {
        try
        {
            var desired = _desired.ReadFrom(image);
            var running = _running;
            var fixedListener = _desired.Fixed;
            if (!desired.Contains(fixedListener))
            {
                return $"Brokers and this node's services use the listener {fixedListener.Name}://{fixedListener.Bind} ({fixedListener.Protocol}, advertised as {fixedListener.Advertised}). "
                    + "Keep it as it is, or change it in the configuration and restart.";
            }

            if (_desired.FindLateLogin(desired, image, _security) is { } lateLogin)
            {
                return lateLogin;
            }

            var closing = running.FindAll(active => !desired.Any(active.CanServe));
            if (closing.Exists(active => active.Listener.Name == requestListener))
            {
                return $"The change would close the listener {requestListener} before it responds. Ask at another listener.";
            }

            var security = CreateSecurity(NullLogger.Instance);
            foreach (var added in desired.Where(listener => !running.Exists(active => active.CanServe(listener))))
            {
                security.Secure(_settings, added, image);
                var reusesFreedPort = closing.Exists(active => active.Port == added.Bind.Port);
                if (!reusesFreedPort)
                {
                    VerifyCanBind(added);
                }
            }

            return null;
        }
        catch (StartupException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// Closes all listeners in parallel, because each may wait for its last requests. A second call does nothing.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        InProcess?.Dispose();
        await CloseSocketsAsync();
    }

    /// <summary>Closes all network listeners and their connections. The in-process listener stays open.</summary>
    public Task CloseSocketsAsync()
    {
        lock (_closeGate)
        {
            IsOpen = false;
            _closing ??= CloseAllAsync();
            return _closing;
        }

        async Task CloseAllAsync()
        {
            _stopping.Cancel();
            await _reconcileLoop;
            _stopping.Dispose();
            await Task.WhenAll(_running.Select(running => running.Socket.DisposeAsync().AsTask()));
        }
    }

    /// <summary>
    /// Without TLS, Akka remoting has no authentication, so the gateway is open only while a plaintext listener is.
    /// </summary>
    private string? FindGatewayRejection()
    {
        if (_running.Exists(running => running.Listener.SecurityProtocol == PlaintextProtocol))
        {
            return null;
        }

        return "clients of this node show who they are, which they cannot over Akka remoting without TLS: "
            + "connect to one of its listeners";
    }

    private static NetworkSettings CreateNetworkSettings(NodeConfiguration configuration, AuditTrail? audit)
    {
        var settings = new NetworkSettings
        {
            MaxRequestBytes = configuration.Kafka.GetInt("socket.request.max.bytes"),
            MaxInFlightRequests = configuration.Limits.MaxInFlightRequests,
            MaxInFlightBytes = configuration.Limits.MaxInFlightBytes,
            MaxInFlightBytesPerConnection = configuration.Limits.MaxInFlightBytesPerConnection,
            UsesPortableSockets = configuration.UsesPortableSockets,
            // The value never goes into a timer, so it is limited only by the range of TimeSpan.
            MaxIdle = TimeSpan.FromMilliseconds(
                Math.Clamp(
                    configuration.Kafka.GetLong("connections.max.idle.ms"),
                    -1,
                    (long)TimeSpan.MaxValue.TotalMilliseconds)),
            Audit = audit,
        };
        if (configuration.Kafka.FindSet("socket.listen.backlog.size") is not null)
        {
            // Use the setting only if it is given: Kafka's default of 50 overflows when many clients connect at once.
            settings = settings with { Backlog = configuration.Kafka.GetInt("socket.listen.backlog.size") };
        }

        return settings;
    }

    /// <exception cref="StartupException">The listener's address cannot be bound.</exception>
    private static void VerifyCanBind(Listener listener)
    {
        try
        {
            ListeningSockets.Bind(listener.Bind.ToEndPoint()).Dispose();
        }
        catch (SocketException e)
        {
            throw CreateBindError(listener, e, "in listeners");
        }
    }

    private static StartupException CreateBindError(Listener listener, SocketException cause, string remedy) =>
        new($"Cannot listen on {listener.Bind}: {cause.Message.TrimEnd('.')}. "
            + $"Stop what listens there, or choose another address {remedy}.",
            cause);

    private ListenerSecurity CreateSecurity(ILogger log) =>
        new(_configs, _logins, new OpenAddresses(_configuration, log), _time, log);

    private async Task BindAllAsync()
    {
        var addresses = new AddressLimits(_quota, _logs);
        ApplyConnectionLimits(MetadataImage.Empty);
        _metadata.Observe(change => ApplyConnectionLimits(change.Image));
        foreach (var listener in _configuration.Listeners)
        {
            await BindListenerAsync(listener, MetadataImage.Empty, "with --listen");
        }

        _metadata.Observe(change =>
        {
            _security.Change(change.Image);
            if (change.ChangedConfigs.Contains(ConfigResource.Broker(_configuration.NodeId)))
            {
                _changes.Writer.TryWrite(true);
            }
        });
        _security.Change(_metadata.Current);
        // In-process clients use the inter-broker listener, if there is one: they reach the other nodes there, with
        // this node's own login.
        var (fixedListener, port, _, _) = _running.First(running => running.Listener == _desired.Fixed);
        InProcess = new InProcessListener(
            fixedListener.Name,
            fixedListener.Advertised.Host,
            fixedListener.AdvertisedWith(port).Port,
            _dispatcher,
            _disk.RunAsync,
            _logs.CreateLogger("Milena.Network"));

        void ApplyConnectionLimits(MetadataImage image)
        {
            _quota.Change(ReadConnectionLimits(image));
            _ = addresses.ChangeAsync(_configs.BrokerValue(image, "max.connections.per.ip.overrides") ?? "");
        }
    }

    /// <param name="remedy">The part of the error message that says where to configure another address.</param>
    /// <exception cref="StartupException">The address is taken, or the listener's settings cannot be used.</exception>
    private async Task<Running> BindListenerAsync(Listener listener, MetadataImage image, string remedy)
    {
        try
        {
            // As in Kafka, where brokers and clients share a listener, brokers are held to the limits of clients.
            var settings = _settings with
            {
                IsForBrokers = _configuration.Listeners.Count > 1
                    && listener.Name == ReplicationSettings.From(_configs).ListenerName
            };
            var address = listener.Bind.ToEndPoint();
            var secured = _security.Secure(settings, listener, image);
            var socket = await KafkaListener.BindAsync(
                listener.Name, address, _dispatcher, secured, _quota, _budget, _disk.RunAsync, _time, _logs);
            var running = new Running(listener, socket.EndPoint.Port, socket, secured);
            _running = _running.Add(running);
            return running;
        }
        catch (SocketException e)
        {
            throw CreateBindError(listener, e, remedy);
        }
    }

    /// <summary>Closes and binds listeners as the current settings say, as far as that is possible.</summary>
    /// <returns>The first error, or null if all settings were applied.</returns>
    /// <inheritdoc cref="OpenAsync" path="/exception"/>
    private async Task<StartupException?> ReconcileListenersAsync()
    {
        var image = _metadata.Current;
        List<Listener> desired;
        try
        {
            desired =
            [
                _desired.Fixed,
                .. _desired.ReadFrom(image).Where(listener => listener.Name != _desired.Fixed.Name),
            ];
        }
        catch (StartupException e)
        {
            return e;
        }

        // Checked before binding, because a listener whose port is taken would otherwise open later.
        if (_desired.FindLateLogin(desired, image, _security) is { } lateLogin)
        {
            throw new StartupException(lateLogin);
        }

        foreach (var removed in _running.Where(running => !desired.Exists(running.CanServe)))
        {
            _running = _running.Remove(removed);
            _security.Forget(removed.Listener);
            await removed.Socket.DisposeAsync();
            NodeLog.ListenerChanged(
                _log, removed.Listener.Name, "it is closed, as the cluster's settings for this broker say");
        }

        _running = _running.ConvertAll(running => running with { Listener = desired.First(running.CanServe) });
        StartupException? failure = null;
        foreach (var listener in desired.Except(_running.Select(running => running.Listener)))
        {
            try
            {
                var added = await BindListenerAsync(listener, image, "in listeners");
                if (IsOpen)
                {
                    added.Socket.Open();
                }

                NodeLog.ListenerChanged(
                    _log,
                    listener.Name,
                    $"it listens on {listener.Bind with { Port = added.Port }} with {listener.Protocol}");
            }
            catch (StartupException e)
            {
                _security.Forget(listener);
                failure ??= e;
            }
        }

        // The settings for TLS may have changed while a listener was bound.
        _security.Change(_metadata.Current);
        return failure;
    }

    private ConnectionLimits ReadConnectionLimits(MetadataImage image)
    {
        int ReadInt(string name) => int.Parse(_configs.BrokerValue(image, name)!, CultureInfo.InvariantCulture);
        return new ConnectionLimits(
            ReadInt("max.connections"), ReadInt("max.connections.per.ip"), ReadInt("max.connection.creation.rate"))
            .Within(FileDescriptors.Limit);
    }
}
