using System.Collections.Immutable;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Host.Recovery;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Host.Services;

/// <summary>
/// This node's part in the cluster's metadata: a replica of its log, the image, snapshots, and the controller while
/// this node leads the quorum.
/// </summary>
/// <remarks>
/// The log is opened before any service starts; the node joins the quorum later, with <see cref="QuorumService"/>.
/// </remarks>
internal sealed class MetadataService : INodeService, IMetadataLogListener
{
    public const string ServiceName = "metadata";
    public const string NoLeaderContactMessage = "It hears from no leader of the metadata quorum";

    /// <summary>The number of metadata log segments that stay open even when file descriptors run out.</summary>
    /// <remarks>A single failed append or read would take this node out of the quorum.</remarks>
    private const int OpenSegments = 8;

    private readonly NodeBootstrap _node;
    private readonly ReplicatedMetadataLog _log;
    private readonly SnapshotGenerator _snapshots;
    private readonly LogScrubber _scrubber;
    private readonly ILogger _logger;
    private readonly NodeTerminator _terminator;
    private readonly TimeProvider _time;
    private readonly FenceFile _fence;
    private readonly SecondClusterGuard _guard;
    private readonly Func<int, Task<DescribeLogDirsResponse?>> _describeLogDirs;
    private Action _becameLeader = () => { };

    private MetadataService(
        NodeBootstrap node,
        ReplicatedMetadataLog log,
        LogScrubber scrubber,
        LogEnvironment environment,
        ILogger logger,
        NodeTerminator terminator,
        Func<int, Task<DescribeLogDirsResponse?>> describeLogDirs)
    {
        _describeLogDirs = describeLogDirs;
        _node = node;
        _log = log;
        _scrubber = scrubber;
        _logger = logger;
        _terminator = terminator;
        _time = environment.Clock;
        _fence = new FenceFile(PhysicalDisk.Instance, node.Directories.Metadata.FullPath);
        _guard = new SecondClusterGuard(
            node.Identity, node.WasEmpty, reason => _fence.FenceNode(reason, terminator), _time, logger)
        {
            ConfiguredClusterId = node.Configuration.NewCluster.Id,
        };
        Controller = new ControllerClient { Timeouts = node.Configuration.Timeouts };
        Eligibility = new VoterEligibility(
            PhysicalDisk.Instance, node.Directories.Metadata.FullPath, node.Configuration.Kafka);
        IdleSettings.Watch(Store, node.Configuration.NodeId, logger);
        _snapshots = new SnapshotGenerator(
            log, () => Store.Current, MetadataLogSettings.From(node.Configuration.Kafka), environment.Clock, logger);
    }

    public string Name => ServiceName;

    /// <summary>Needs the actor system, because the controller is an actor.</summary>
    public IReadOnlyList<string> After => [ActorSystemService.ServiceName];

    public string? Problem =>
        Status.HasLeaderContact ? null : _node.Configuration.Wait.Reason ?? NoLeaderContactMessage;

    public MetadataStore Store { get; } = new();

    public ControllerClient Controller { get; }

    public ReplicatedMetadataLog Quorum => _log;

    public QuorumStatus Status => _log.Status;

    public VoterEligibility Eligibility { get; }

    /// <inheritdoc cref="SecondClusterGuard.ForeignClaim"/>
    public AddressClaim? ForeignClaim => _guard.ForeignClaim;

    public bool CanBecomeVoter =>
        Eligibility.CanBecomeVoter(Status, Store.Current, new(_node.Configuration.NodeId, _node.Identity.DirectoryId));

    /// <summary>
    /// Binds the quorum's port. An explicitly configured port must be free. If the default port is in use, a standalone
    /// node falls back to any free port.
    /// </summary>
    /// <param name="login">Null for a port that is open to all.</param>
    /// <exception cref="StartupException">The port is taken.</exception>
    public static TcpQuorumTransport Bind(
        NodeConfiguration configuration, ClusterLogin? login, TimeProvider time, ILogger logger)
    {
        var isDefaultAddress = configuration.ClusterListen is ("127.0.0.1", 4053);
        var clusterAddress = configuration.ClusterListen with { IsDefaultHost = isDefaultAddress };
        StreamFactory? secure = login is null ? null : login.SecureQuorumAsync;
        var defaultPort = clusterAddress.Port == 0 ? 0 : clusterAddress.Port + 1;
        var address = configuration.QuorumListen ?? clusterAddress with { Port = defaultPort };
        try
        {
            return TcpQuorumTransport.Bind(address.ToEndPoint(), time, secure, logger);
        }
        catch (SocketException e)
        {
            var needsThisPort = configuration.QuorumListen is not null || configuration.Join.Count > 0;
            if (needsThisPort || e.SocketErrorCode == SocketError.AddressNotAvailable)
            {
                throw new StartupException(
                    $"The metadata quorum cannot listen on {address}: {e.Message.TrimEnd('.')}. Choose another address with --quorum-listen, "
                        + "or with --cluster-listen, whose host it takes.",
                    e);
            }

            var transport = TcpQuorumTransport.Bind((address with { Port = 0 }).ToEndPoint(), time, secure, logger);
            MembershipLog.QuorumPortTaken(logger, address.Port, transport.Port);
            return transport;
        }
    }

    /// <param name="terminator">Notified when the metadata replica fails.</param>
    /// <param name="describeLogDirs">See <see cref="ControllerContext.DescribeLogDirsAsync"/>.</param>
    /// <exception cref="StartupException">The log cannot be read.</exception>
    public static MetadataService Open(
        NodeBootstrap node, NodeLinks links, TimeProvider time, ILogger logger, NodeTerminator terminator,
        Func<int, Task<DescribeLogDirsResponse?>> describeLogDirs)
    {
        // The quorum's timeouts use the network clock, so they are unaffected when a test advances the record clock.
        var environment =
            node.Directories.Environment with { Clock = time, Disk = PhysicalDisk.WithOwnDescriptors(OpenSegments) };
        var configuration = node.Configuration;
        var identity = node.Identity;
        var directories = node.Directories;
        try
        {
            // Always recover the metadata log. The clean-shutdown marker stays until the partition logs are written,
            // but the metadata log is written earlier, so the marker says nothing about it. The log is read
            // completely anyway.
            var log = QuorumLog.Open(
                directories.Metadata.FullPath,
                wasCleanShutdown: false,
                environment,
                MetadataLogSettings.From(configuration.Kafka));
            try
            {
                log.CheckRecords();
            }
            catch
            {
                log.Dispose();
                throw;
            }

            var self = new QuorumIdentity(
                identity.ClusterId, new ReplicaKey(configuration.NodeId, identity.DirectoryId), [node.Self.Quorum]);
            var quorum = new QuorumConfiguration(
                self, identity.FirstVoters, identity.Bootstrap, QuorumSettings.From(configuration.Timeouts));
            var transport = links.Quorum(node.Transport);
            var replicatedLog = ReplicatedMetadataLog.Open(quorum, log, transport, environment, new Random());
            var scrubber = MetadataScrubber.Create(replicatedLog, log, configuration.Repair.Scrub, environment);
            return new MetadataService(node, replicatedLog, scrubber, environment, logger, terminator, describeLogDirs);
        }
        catch (Exception e) when (e is InvalidDataException or MetadataDamagedException)
        {
            throw new StartupException(e.Message);
        }
    }

    /// <summary>
    /// Lets handshakes report the known quorum leader and this node's eligibility as a voter, and enables the
    /// allocation of ids for other nodes.
    /// </summary>
    public Task StartAsync(CancellationToken stopping)
    {
        _node.Self.Knows(() => Status, () => CanBecomeVoter, Controller);
        return Task.CompletedTask;
    }

    /// <param name="becameLeader">Called whenever this node becomes the quorum's leader.</param>
    public void JoinQuorum(Action becameLeader)
    {
        _becameLeader = becameLeader;
        _node.Claims.Received += _guard.CheckClaim;
        _log.Start(this);
        _scrubber.Start();
        StartProber();
    }

    /// <summary>The actor needs no stop, because it ends with the actor system.</summary>
    private void StartProber()
    {
        var formerVoters = new RecoveryFiles(PhysicalDisk.Instance, _node.Directories.Metadata.FullPath)
            .ReadFormerVoters();
        var dependencies = new QuorumProber.Dependencies(
            _log, Store, _node.Identity.Bootstrap, formerVoters, _node.Configuration, _time, _logger);
        _node.System.ActorOf(QuorumProber.Props(dependencies), "quorum-prober");
    }

    public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
    {
        Store.Apply(records, lastOffset, epoch, isSnapshot);
        Controller.Controller?.Tell(new ControllerActor.Applied(Store.Current), ActorRefs.NoSender);
        _snapshots.Check();
    }

    /// <summary>
    /// Quorum traffic is enough: Akka admits a restarted node only while it reaches all members, and the broker must not
    /// wait for that.
    /// </summary>
    private bool IsBrokerPresent(BrokerRegistration broker) =>
        Status.HasContactWith(broker.Id, _node.Configuration.Timeouts.QuorumFetch)
        || new Presence(Cluster.Get(_node.System)).IsHeardDirectly(broker);

    public void BecameLeader(int epoch)
    {
        var context = new ControllerContext(_node.Configuration.Kafka, Random.Shared, () => Uuid.New(Random.Shared))
        {
            IsReachable = broker => new Presence(Cluster.Get(_node.System)).IsReachable(broker),
            IsPresent = IsBrokerPresent,
            DescribeLogDirsAsync = _describeLogDirs,
            IsVoter = id => Status.Voters.Find(id) is not null,
            InitialFeatures = _node.Configuration.NewCluster.Features,
            InitialUser = _node.Configuration.NewCluster.User,
            ServiceTopics = GetServiceTopics(_node.Configuration),
            Logger = _logger,
            Settled = Controller.Settled,
        };
        var props = ControllerActor.Props(_log, Store.Current, context, _node.Identity.ClusterId, epoch)
            .WithDispatcher("milena.controller-dispatcher");
        Controller.Controller = _node.System.ActorOf(props, $"controller-{epoch}");
        MembershipLog.Controller(_logger, epoch);
        _becameLeader();
    }

    private static List<string> GetServiceTopics(NodeConfiguration configuration)
    {
        var topics = configuration.Modules.SelectMany(module => module.StateTopics(configuration));
        return [.. topics.Append(configuration.Audit?.Topic).OfType<string>()];
    }

    public void LostLeadership(Exception? cause)
    {
        if (Controller.Controller is { } controller)
        {
            Controller.Controller = null;
            _node.System.Stop(controller);
        }

        if (cause is FormerMemberException)
        {
            _fence.FenceNode(
                $"{cause.Message} Its data is unchanged. To rejoin, empty its data directories. To keep its records, "
                    + "read them with 'milena log' first.",
                _terminator);
        }
        else if (MetadataDamagedException.IsCauseOf(cause))
        {
            // Restart, because opening the metadata files repairs them.
            _terminator.RequestRestart($"Its metadata files are damaged: {cause!.Message}");
        }
        else if (cause is not null)
        {
            _terminator.Fail($"The metadata log failed: {cause.Message}", cause);
        }
    }

    public async Task KillAsync()
    {
        _scrubber.Dispose();
        await _snapshots.DisposeAsync();
        await _log.AbandonAsync();
    }

    public async Task StopAsync()
    {
        _scrubber.Dispose();
        await _snapshots.DisposeAsync();
        if (_log.Failure is MetadataDamagedException)
        {
            SaveImageAsSnapshot();
        }

        await _log.DisposeAsync();
    }

    /// <summary>
    /// Writes the in-memory image, which is still intact, as a snapshot. The snapshot replaces the damaged records even
    /// if no other voter has a copy of them.
    /// </summary>
    private void SaveImageAsSnapshot()
    {
        try
        {
            _log.WriteSnapshot(Store.Current);
        }
        catch (Exception e) when (e.IsDiskError())
        {
            MembershipLog.ImageNotSaved(_logger, e.Message);
        }
    }
}
