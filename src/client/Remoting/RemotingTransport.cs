using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Milena.Wire;

namespace Milena.Remoting;

/// <summary>
/// Reaches the nodes of a Milena cluster over Akka remoting. All requests to a node share one connection, since
/// responses may arrive out of order and no request blocks another.
/// </summary>
/// <remarks>
/// Without TLS, nodes open their own connection to the client, so the client's address must be reachable from them: in
/// the same network, without NAT.
/// </remarks>
public sealed class RemotingTransport : ITransport
{
    /// <summary>The name that the actor systems of nodes have by default.</summary>
    public const string DefaultSystemName = "milena";

    private const string ClientSystemName = "milena-client";

    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromSeconds(5);

    private readonly string _systemName;
    private readonly SessionSettings _settings;
    private readonly ActorSystem? _applicationSystem;
    private readonly ClientSecurity? _security;
    private readonly Dictionary<IPAddress, Task<ActorSystem>> _ownedSystems = [];
    private readonly Lock _lock = new();
    private bool _isDisposed;

    /// <summary>
    /// Creates a transport with its own actor system, which starts with the first connection and stops on disposal.
    /// </summary>
    /// <param name="systemName">The name of the nodes' actor system.</param>
    public RemotingTransport(string systemName = DefaultSystemName, SessionSettings? settings = null)
    {
        _systemName = systemName;
        _settings = settings ?? new SessionSettings();
    }

    /// <summary>
    /// Works with the application's actor system, which it leaves running. Its configuration needs Akka.Remote and
    /// <see cref="SessionSerializer.Settings"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The actor system lacks one of them.</exception>
    public RemotingTransport(
        ActorSystem system, string systemName = DefaultSystemName, SessionSettings? settings = null)
        : this(systemName, settings)
    {
        if (system.Serialization.FindSerializerForType(typeof(Piece)) is not SessionSerializer)
        {
            throw new ArgumentException(
                $"The configuration of the actor system lacks {nameof(SessionSerializer)}.{nameof(SessionSerializer.Settings)}.",
                nameof(system));
        }

        if (((ExtendedActorSystem)system).Provider.DefaultAddress.HasLocalScope)
        {
            throw new ArgumentException(
                "The actor system cannot be reached by others: its configuration needs akka.actor.provider = remote or cluster.",
                nameof(system));
        }

        _applicationSystem = system;
    }

    private RemotingTransport(ClientSecurity security, string systemName, SessionSettings? settings)
        : this(systemName, settings) => _security = security;

    /// <inheritdoc/>
    public bool RespondsInOrder => false;

    /// <summary>
    /// Creates a transport to nodes with <c>milena.cluster-tls</c>. It has its own actor system, which opens no port.
    /// </summary>
    /// <param name="security">
    /// As for the listener that <c>milena.remoting-listener</c> names. Without <see cref="SecurityOptions.Tls"/>, the
    /// system's trust store is used.
    /// </param>
    /// <exception cref="FormatException">A store of certificates cannot be read. The message names it.</exception>
    public static RemotingTransport WithTls(
        SecurityOptions security, string systemName = DefaultSystemName, SessionSettings? settings = null) =>
        new(new ClientSecurity(security with { Tls = security.Tls ?? new TlsOptions() }), systemName, settings);

    Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        ConnectAsync(host, port, clientId, timeout, cancellation);

    /// <inheritdoc cref="ITransport.ConnectAsync"/>
    internal async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        if (_security is not null)
        {
            return await ConnectWithTlsAsync(host, port, clientId, timeout, cancellation).ConfigureAwait(false);
        }

        var addresses = await ResolveHostAsync(host, cancellation).ConfigureAwait(false);
        var system = _applicationSystem;
        if (system is null)
        {
            var localAddress = FindLocalAddress(addresses[0], port);
            system = await GetOrCreateSystemAsync(localAddress).WaitAsync(timeout, cancellation).ConfigureAwait(false);
        }

        // A node responds only under the host name that it is configured with, which is rarely "localhost". So try
        // loopback IP addresses first.
        var ipAddresses = addresses.Select(address => address.ToString());
        var names = IPAddress.IsLoopback(addresses[0]) ? ipAddresses.Append(host) : ipAddresses.Prepend(host);
        var candidates = names
            .Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(name => new Address("akka.tcp", _systemName, name, port))
            .ToList();
        return await RemotingConnection
            .OpenAsync(system, candidates, clientId, _settings, security: null, timeout, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>Terminates the transport's own actor systems. Dispose all connections first.</summary>
    public async ValueTask DisposeAsync()
    {
        Task<ActorSystem>[] ownedSystems;
        lock (_lock)
        {
            _isDisposed = true;
            ownedSystems = [.. _ownedSystems.Values];
            _ownedSystems.Clear();
        }

        foreach (var startup in ownedSystems)
        {
            try
            {
                var system = await startup.ConfigureAwait(false);
                await system.Terminate().WaitAsync(TerminationTimeout).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or TimeoutException)
            {
                // The system never started, or finishes terminating in the background. It holds nothing that another
                // system needs.
            }
        }
    }

    /// <summary>A secured node responds under any name, so there is only one address to try.</summary>
    private async Task<IBrokerConnection> ConnectWithTlsAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        var system = await GetOrCreateSystemAsync(IPAddress.None).WaitAsync(timeout, cancellation)
            .ConfigureAwait(false);
        var isBareIPv6 = host.Contains(':', StringComparison.Ordinal) && !host.StartsWith('[');
        var address = new Address(TlsTransport.Protocol, _systemName, isBareIPv6 ? $"[{host}]" : host, port);
        return await RemotingConnection
            .OpenAsync(system, [address], clientId, _settings, _security, timeout, cancellation)
            .ConfigureAwait(false);
    }

    private static async Task<IPAddress[]> ResolveHostAsync(string host, CancellationToken cancellation)
    {
        try
        {
            var addresses =
                await Dns.GetHostAddressesAsync(host, AddressFamily.InterNetwork, cancellation).ConfigureAwait(false);
            if (addresses.Length == 0)
            {
                throw new IOException($"'{host}' has no IPv4 address, which Akka remoting needs.");
            }

            return addresses;
        }
        catch (SocketException e)
        {
            throw new IOException($"'{host}' has no IPv4 address, which Akka remoting needs: {e.Message}.", e);
        }
    }

    /// <summary>The local address from which this machine would reach the remote one. No packet is sent.</summary>
    private static IPAddress FindLocalAddress(IPAddress remote, int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Connect(remote, port);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException e)
        {
            throw new IOException($"No way leads to {remote}: {e.Message}.", e);
        }
    }

    /// <summary>
    /// Returns the actor system for a local address. Each local address needs its own system, because nodes connect
    /// back to the address that the system was created with. Usually there is only one.
    /// </summary>
    /// <param name="local"><see cref="IPAddress.None"/> with TLS, where nodes do not connect back.</param>
    private Task<ActorSystem> GetOrCreateSystemAsync(IPAddress local)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_ownedSystems.TryGetValue(local, out var startup) || startup.IsFaulted)
            {
                startup = Task.Run(() => _security is null ? CreateActorSystem(local) : CreateTlsSystem(_security));
                _ownedSystems[local] = startup;
            }

            return startup;
        }
    }

    private static Config CreateConfig(string transportSettings) => ConfigurationFactory.ParseString(transportSettings)
        .WithFallback(ConfigurationFactory.ParseString(ClientSettings))
        .WithFallback(ConfigurationFactory.ParseString(SessionSerializer.Settings));

    private static ActorSystem CreateTlsSystem(ClientSecurity security)
    {
        var setup = BootstrapSetup.Create().WithConfig(CreateConfig(ClientTlsTransport.Settings));
        return ActorSystem.Create(ClientSystemName, setup.And(new ClientTlsSetup(security)));
    }

    private static ActorSystem CreateActorSystem(IPAddress local)
    {
        try
        {
            return ActorSystem.Create(ClientSystemName, CreateConfig(ClientTcpTransport.CreateSettings(local)));
        }
        catch (Exception e)
            when (e is SocketException or Akka.Remote.Transport.InvalidAssociationException or ConfigurationException
                || e.GetBaseException() is SocketException)
        {
            throw new IOException(
                $"This machine accepts no connections on {local}, which nodes need to respond: {e.Message}", e);
        }
    }

    private const string ClientSettings = """
        akka {
          # What goes wrong is reported by exceptions.
          loggers = []
          loglevel = OFF
          stdout-loglevel = OFF
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
          actor.provider = remote
          # The client is disposed by its application.
          coordinated-shutdown.run-by-clr-shutdown-hook = off
          scheduler.tick-duration = 50ms
          remote {
            log-remote-lifecycle-events = off
            # A node that was away may be back at once.
            retry-gate-closed-for = 100ms
            # As on nodes: each side writes over the connection that it opened itself.
            use-passive-connections = off
            dot-netty.tcp.connection-timeout = 5s
          }
        }
        """;
}
