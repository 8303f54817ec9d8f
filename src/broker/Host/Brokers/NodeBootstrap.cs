using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Internal;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Host.Recovery;
using Milena.Host.Services;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// The resources that a node needs before its services can start: the inter-node ports, the identity of its cluster,
/// and its data directories.
/// </summary>
/// <remarks>
/// The node's services release these resources. <see cref="DisposeAsync"/> is for a node that fails before it has
/// services.
/// </remarks>
/// <param name="WasEmpty">True if the node's directories held no data at startup.</param>
internal sealed record NodeBootstrap(
    NodeConfiguration Configuration,
    ActorSystem System,
    TcpQuorumTransport Transport,
    LocalNodeIdentity Self,
    ClusterIdentity Identity,
    DataDirectories Directories,
    bool WasEmpty) : IAsyncDisposable
{
    /// <summary>Null where nodes talk to each other in clear text, and on most sole nodes.</summary>
    public ClusterTls? Tls { get; init; }

    public required AddressClaims Claims { get; init; }

    /// <summary>How long the actor system may take to end. Akka waits for nodes that do not respond.</summary>
    public static readonly TimeSpan SystemTimeout = TimeSpan.FromSeconds(8);

    /// <param name="recordTime">
    /// As in
    /// <see cref="MilenaNode.StartAsync(NodeConfiguration, ILoggerFactory, TimeProvider, TimeProvider, NodeLinks, CancellationToken)"/>.
    /// </param>
    /// <param name="stopping">Ends the wait for other nodes.</param>
    /// <exception cref="StartupException">
    /// A port is in use, or a directory cannot be used. The message tells the operator what to do.
    /// </exception>
    public static async Task<NodeBootstrap> RunAsync(
        NodeConfiguration configuration,
        ILoggerFactory logs,
        TimeProvider time,
        TimeProvider recordTime,
        CancellationToken stopping)
    {
        var logger = logs.CreateLogger(NodeLog.Category);
        RequireUsableData(configuration);
        var backups = new IdentityBackups(PhysicalDisk.Instance, DataDirectories.AllPathsOf(configuration), logger);
        backups.Restore();
        var knownClusterId = DataDirectories.CheckClusterId(configuration, PhysicalDisk.Instance);
        if (configuration.NodeId == NodeIdDecision.NoId
            && DataDirectories.FindOwner(configuration, PhysicalDisk.Instance) is { } owner)
        {
            configuration = configuration.WithNodeId(owner.NodeId);
        }

        IdleSettings.Log(configuration, logger);
        new OpenAddresses(configuration, logger).CheckNonKafkaAddresses();
        PrivateDirectories.Protect(configuration, logger);
        var login = ClusterLogin.Of(configuration, time, logger);
        // A sole node's listener has the same certificates, which need no second alert.
        var tls = configuration.ClusterTls || configuration.HasSeeds ? login?.Tls : null;
        var transport = MetadataService.Bind(configuration, login, time, logger);
        var claims = new AddressClaims(transport, configuration, time);
        if (knownClusterId is null)
        {
            claims.Listen();
        }

        var system = await CreateSystemAsync(configuration, login, transport, logs);
        try
        {
            using var locks = DirectoryLocks.Take(DataDirectories.AllPathsOf(configuration));
            var quorumHost = (configuration.QuorumListen ?? configuration.ClusterListen).Host;
            var quorumEndpoint = new QuorumEndpoint(VoterList.EndpointName, quorumHost, (ushort)transport.Port);
            var self = new LocalNodeIdentity(configuration.NodeId, quorumEndpoint, new ExpiryClock(time, logger));
            system.ActorOf(HandshakeActor.Props(self), HandshakeActor.Name);
            var bootstrap = new ClusterBootstrap(
                system, configuration, self, claims, DataDirectories.MetadataPathOf(configuration), knownClusterId,
                PhysicalDisk.Instance, time, logger);
            var identity = await bootstrap.FindAsync(stopping);
            configuration = configuration.WithNodeId(identity.NodeId);

            // A test's clock is the same for all nodes, and jumps on purpose.
            var expiryTime = recordTime == time ? self.Clock : recordTime;
            var directories =
                DataDirectories.Open(configuration, identity.ClusterId, locks, logs, recordTime, expiryTime);
            backups.Save();
            return new NodeBootstrap(
                configuration, system, transport, self, identity, directories, knownClusterId is null)
            { Tls = tls, Claims = claims };
        }
        catch (Exception e)
        {
            await StopTransportAndSystemAsync(system, transport);
            if (e.IsDiskError())
            {
                throw DataDirectories.Unusable(configuration, e);
            }

            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopTransportAndSystemAsync(System, Transport);
        Directories.Dispose();
    }

    private static void RequireUsableData(NodeConfiguration configuration)
    {
        var directory = DataDirectories.MetadataPathOf(configuration);
        try
        {
            new RecoveryFiles(PhysicalDisk.Instance, directory).RequireNonePending();
            new FenceFile(PhysicalDisk.Instance, directory).RequireAbsent();
        }
        catch (Exception e) when (e.IsDiskError())
        {
            throw DataDirectories.Unusable(configuration, e);
        }
    }

    private static async Task StopTransportAndSystemAsync(ActorSystem system, TcpQuorumTransport transport)
    {
        await transport.DisposeAsync();
        await Task.WhenAny(system.Terminate(), Task.Delay(SystemTimeout));
    }

    /// <param name="transport">Disposed if the actor system cannot be created.</param>
    private static async Task<ActorSystem> CreateSystemAsync(
        NodeConfiguration configuration, ClusterLogin? login, TcpQuorumTransport transport, ILoggerFactory logs)
    {
        try
        {
            var settings = AkkaSettings.Of(configuration);
            var setup = BootstrapSetup.Create().WithConfig(settings).And(new NodeLogsSetup(logs));
            if (login is not null)
            {
                setup = setup.And(new NodeTransportSetup(login));
            }

            // ActorSystem.Create would first load 4 MB of XML libraries to read an App.config, and then ignore it.
            var system = new ActorSystemImpl(NodeAddress.SystemName, settings, setup);
            system.Start();
            return system;
        }
        catch (Exception e)
        {
            await transport.DisposeAsync();
            if (FindSocketError(e) is { } socketError)
            {
                throw new StartupException(
                    $"Cannot listen for other nodes on {configuration.ClusterListen}: {socketError.Message.TrimEnd('.')}. Stop what listens there, "
                        + "or choose another address with --cluster-listen.",
                    socketError);
            }

            throw;
        }
    }

    /// <summary>Finds a socket error, which Akka wraps several times in exceptions of different types.</summary>
    private static SocketException? FindSocketError(Exception? error)
    {
        for (var cause = error; cause is not null; cause = cause.InnerException)
        {
            if (cause is SocketException socketError)
            {
                return socketError;
            }
        }

        return null;
    }
}
