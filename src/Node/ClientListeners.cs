using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Network;
using Milena.Node.Configuration;
using Milena.Remoting.Server;
using Milena.Replication;
using Milena.Security.Auditing;
using Milena.Security.Quotas;
using Milena.Storage;

namespace Milena.Node;

/// <summary>The Kafka listeners of a node, with the limits that its settings, and later its cluster's, put on them.</summary>
internal sealed class ClientListeners : IAsyncDisposable
{
    private readonly List<KafkaListener> _listeners = [];
    private readonly ConfigResolver _configs;
    private ListenerSecurity? _security;

    private ClientListeners(ConfigResolver configs) => _configs = configs;

    /// <summary>The listeners' names and the addresses they really have.</summary>
    public IReadOnlyList<(Listener Listener, int Port)> Bound { get; private set; } = [];

    /// <summary>What the gateway for clients over Akka remoting shares with the listeners. Null until they are bound.</summary>
    public GatewayServices? Gateway { get; private set; }

    /// <summary>Binds all listeners. Clients that connect wait until the listeners are opened.</summary>
    /// <exception cref="StartupException">An address is taken.</exception>
    public static async Task<ClientListeners> BindAsync(
        NodeConfiguration configuration, IRequestDispatcher dispatcher, ConfigResolver configs, MetadataStore metadata, ClientQuotas quotas,
        LoginMechanisms logins, AuditTrail? audit, TimeProvider time, ILoggerFactory logs)
    {
        var listeners = new ClientListeners(configs);
        try
        {
            await listeners.BindAllAsync(configuration, dispatcher, metadata, quotas, logins, audit, time, logs);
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
        Bound.Zip(_listeners, (bound, listener) => (bound.Listener.Name, listener.Connections));

    /// <inheritdoc cref="ListenerSecurity.CertificateEnds"/>
    public IReadOnlyList<(string Listener, DateTimeOffset End)> CertificateEnds => _security?.CertificateEnds ?? [];

    /// <summary>The way in for clients of this process; null until all ports are bound.</summary>
    public InProcessListener? InProcess { get; private set; }

    /// <summary>Whether clients are accepted.</summary>
    public bool IsOpen { get; private set; }

    public void Open()
    {
        _listeners.ForEach(listener => listener.Open());
        InProcess!.Open();
        IsOpen = true;
    }

    /// <summary>Closes all listeners in parallel, because each may wait for its last requests. A second call does nothing.</summary>
    public async ValueTask DisposeAsync()
    {
        InProcess?.Dispose();
        await HangUpAsync();
    }

    /// <summary>Ends the connections over sockets, and takes no more of them.</summary>
    public async Task HangUpAsync()
    {
        IsOpen = false;
        KafkaListener[] open = [.. _listeners];
        _listeners.Clear();
        await Task.WhenAll(open.Select(listener => listener.DisposeAsync().AsTask()));
    }

    private async Task BindAllAsync(
        NodeConfiguration configuration, IRequestDispatcher dispatcher, MetadataStore metadata, ClientQuotas quotas, LoginMechanisms logins,
        AuditTrail? audit, TimeProvider time, ILoggerFactory logs)
    {
        var settings = new NetworkSettings
        {
            MaxRequestBytes = configuration.Kafka.GetInt("socket.request.max.bytes"),
            MaxInFlightRequests = configuration.MaxInFlightRequests,
            MaxInFlightBytes = configuration.MaxInFlightBytes,
            MaxInFlightBytesPerConnection = configuration.MaxInFlightBytesPerConnection,
            // The value is not used for a timer, so long times such as a month work too.
            MaxIdle = TimeSpan.FromMilliseconds(
                Math.Clamp(configuration.Kafka.GetLong("connections.max.idle.ms"), -1, (long)TimeSpan.MaxValue.TotalMilliseconds)),
            Audit = audit,
        };
        if (configuration.Kafka.FindSet("socket.listen.backlog.size") is not null)
        {
            // Use the setting only if it is given: Kafka's default of 50 overflows when many clients connect at once.
            settings = settings with { Backlog = configuration.Kafka.GetInt("socket.listen.backlog.size") };
        }

        var quota = new ConnectionQuota(time, quotas.TryConnect);
        var addresses = new AddressLimits(quota, logs);
        var log = logs.CreateLogger("Milena.Node");
        var security = new ListenerSecurity(_configs, logins, new OpenAddresses(configuration, log), time, log);
        _security = security;
        Change(MetadataImage.Empty);
        metadata.Observe(change => Change(change.Image));
        var budget = new ByteBudget(settings.MaxInFlightBytes);
        var disk = new DiskThreads("milena.fetches", most: 8);
        Gateway = new GatewayServices(
            dispatcher, BrokerEndPoint.ClusterListener, settings, budget, disk.RunAsync, time, logs.CreateLogger("Milena.Remoting.Server"))
        {
            Closed = configuration.Listeners.Any(listener => listener.SecurityProtocol == 0)
                ? null
                : "clients of this node show who they are, which they cannot over Akka remoting: connect to one of its listeners",
        };
        var bound = new List<(Listener, int)>();
        foreach (var listener in configuration.Listeners)
        {
            try
            {
                // As in Kafka, where brokers and clients share a listener, brokers are held to the limits of clients.
                var own = settings with
                {
                    IsForBrokers = configuration.Listeners.Count > 1 && listener.Name == ReplicationSettings.From(_configs).ListenerName
                };
                var running = await KafkaListener.BindAsync(
                    listener.Name, listener.Bind.ToEndPoint(), dispatcher, security.Secure(own, listener), quota, budget, disk.RunAsync, time, logs);
                _listeners.Add(running);
                bound.Add((listener, running.EndPoint.Port));
            }
            catch (System.Net.Sockets.SocketException e)
            {
                throw new StartupException(
                    $"Cannot listen on {listener.Bind}: {e.Message.TrimEnd('.')}. Stop what listens there, or choose another address with --listen.");
            }
        }

        metadata.Observe(change => security.Change(change.Image));
        security.Change(metadata.Current);
        Bound = bound;
        // In-process clients use the inter-broker listener, if there is one: they reach the other nodes there, with this node's own login.
        var shared = BrokerSecurity.ListenerOf(configuration);
        var (stood, port) = bound[Math.Max(0, bound.FindIndex(one => one.Item1 == shared))];
        InProcess = new InProcessListener(
            stood.Name, stood.Advertised.Host, stood.AdvertisedWith(port).Port, dispatcher, disk.RunAsync, logs.CreateLogger("Milena.Network"));

        void Change(MetadataImage image)
        {
            quota.Change(LimitsOf(image));
            _ = addresses.ChangeAsync(_configs.BrokerValue(image, "max.connections.per.ip.overrides") ?? "");
        }
    }

    private ConnectionLimits LimitsOf(MetadataImage image)
    {
        int Number(string name) => int.Parse(_configs.BrokerValue(image, name)!, CultureInfo.InvariantCulture);
        return new ConnectionLimits(Number("max.connections"), Number("max.connections.per.ip"), Number("max.connection.creation.rate"))
            .Within(FileDescriptors.Limit);
    }
}
