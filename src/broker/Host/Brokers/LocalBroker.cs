using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Broker.Groups;
using Milena.Broker.Mirrors;
using Milena.Broker.Producing;
using Milena.Broker.Sharing;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Host.Child;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Host.Ldap;
using Milena.Host.Membership;
using Milena.Host.Metrics;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Mirroring;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Wire;

namespace Milena.Host;

/// <summary>The broker of a node. It exposes its metadata and replicas to modules, and creates its services.</summary>
/// <remarks>
/// Construction has two steps, because modules need the broker's metadata and replicas, while the request handlers need
/// parts of the modules. The constructor runs before the modules are created, and <see cref="CreateServices"/> after.
/// </remarks>
public sealed class LocalBroker : IClusterAccess, IOwnBroker
{
    private readonly NodeBootstrap _bootstrap;
    private readonly NodeTerminator _terminator;
    private readonly TimeProvider _recordTime;
    private readonly ConfigResolver _configs;
    private readonly MetadataService _metadata;
    private readonly ClientSecurity? _security;
    private readonly ILeaderConnector _leaderConnector;
    private readonly BrokerRequests _requests;
    private readonly BrokerLifecycle _lifecycle;
    private readonly LdapDirectory? _ldap;
    private readonly AuditTrail? _audit;
    private readonly SecurityReporter _securityReporter;
    private readonly ClientMetrics? _clientMetrics;
    private readonly NodeCredentials _credentials;
    private readonly ChildSecret? _childSecret;
    private KafkaPortsService? _ports;
    private ProduceDryRun? _dryRun;

    internal LocalBroker(
        NodeBootstrap bootstrap,
        NodeTerminator terminator,
        ILoggerFactory logs,
        TimeProvider time,
        TimeProvider recordTime,
        NodeLinks links)
    {
        var configuration = bootstrap.Configuration;
        var log = logs.CreateLogger(NodeLog.Category);
        _bootstrap = bootstrap;
        _terminator = terminator;
        _recordTime = recordTime;
        _configs = new ConfigResolver(configuration.Kafka, NodeId);
        _metadata = MetadataService.Open(
            bootstrap, links, time, logs.CreateLogger("Milena.Metadata"), terminator, DescribeLogDirsAsync);
        _security = BrokerSecurity.Of(configuration);
        _credentials = new NodeCredentials(configuration, bootstrap.Tls, ListCertificateUses, time);
        _leaderConnector = links.Leaders(new TcpLeaderConnector(NodeId, _security, configuration.Timeouts));
        Replicas = new ReplicaHost(
            NodeId,
            bootstrap.Directories.Logs,
            Metadata,
            _configs,
            new ClusterPartitionController(Controller),
            _leaderConnector,
            time,
            logs.CreateLogger("Milena.Replication"),
            recordTime,
            configuration.Tier?.Open(),
            configuration.Repair,
            bootstrap.Directories.Environment.ExpiryTime)
        {
            IsNodeReachable = broker => new Presence(Cluster.Get(System)).IsReachable(broker),
        };
        _requests = new BrokerRequests(Replicas, _leaderConnector);
        _lifecycle = new BrokerLifecycle(
            NodeId,
            Controller,
            Metadata,
            () => bootstrap.Directories.Logs.Offline,
            Replicas.CordonedIds,
            configuration.Kafka.GetMs("log.dir.failure.timeout.ms"),
            time,
            log,
            terminator.Fail);
        _ldap = LdapDirectory.Of(configuration.Kafka, time, log);
        _audit = configuration.Audit is { } audit ? new AuditTrail(audit.Topic, audit.Events, recordTime) : null;
        _clientMetrics = configuration.HasMetrics ? new ClientMetrics(time) : null;
        Authorizer = NodeAuthorizer.Of(configuration, Metadata, _ldap);
        var logins = LoginMechanisms.ForServices(configuration, Metadata, Authorizer, _ldap, time, log);
        _childSecret = configuration.Part == NodePart.Parent ? new ChildSecret() : null;
        _securityReporter = new SecurityReporter(configuration, Metadata, logins, _ldap?.Groups);
        Http = new NodeHttp(configuration, logins, Authorizer, _audit, time, log, _childSecret);
    }

    public string ClusterId => _bootstrap.Identity.ClusterId;

    /// <summary>The id from the configuration, or the one that the cluster has given.</summary>
    public int NodeId => _bootstrap.Configuration.NodeId;

    public ActorSystem System => _bootstrap.System;

    public IAuthorizer Authorizer { get; }

    /// <summary>The cluster's metadata as this node knows it.</summary>
    public MetadataStore Metadata => _metadata.Store;

    public ControllerClient Controller => _metadata.Controller;

    public QuorumStatus Quorum => _metadata.Status;

    public bool HasLeaderContact => Quorum.HasLeaderContact;

    public bool HasLostQuorum => Replicas.Contact.IsLost;

    /// <summary>Whether the quorum's leader may make this node a voter.</summary>
    public bool CanBecomeVoter => _metadata.CanBecomeVoter;

    /// <summary>Where another cluster calls from that expects one of its nodes here; null if none does.</summary>
    public string? ClaimedFrom => _metadata.ForeignClaim?.Sender.ToString();

    public ReplicaHost Replicas { get; }

    public CoordinatorDirectory Coordinators { get; } = new();

    /// <exception cref="InvalidOperationException">The node's services are not created yet.</exception>
    public ProduceDryRun DryRun => _dryRun ?? throw new InvalidOperationException("The broker has no services yet.");

    public DeadLetterFailures DeadLetterFailures { get; } = new();

    /// <remarks>A slow controller keeps its role for a while, although the others may have elected a new one.</remarks>
    public bool ReportsForCluster => Quorum.Role == QuorumRole.Leader && !HasLostQuorum;

    /// <summary>The listeners and the ports that they are actually bound to.</summary>
    public IReadOnlyList<(Listener Listener, int Port)> Bound => _ports?.Listeners?.Bound ?? [];

    internal NodeHttp Http { get; }

    internal bool IsOpen => _ports?.Listeners is { IsOpen: true };

    internal IEnumerable<string> Directories => _bootstrap.Directories.Logs.All.Select(directory => directory.FullPath);

    /// <summary>The listener for clients in this process.</summary>
    /// <exception cref="InvalidOperationException">The node has ended before it took clients.</exception>
    internal InProcessListener InProcess =>
        _ports?.Listeners?.InProcess
        ?? throw new InvalidOperationException("The node has ended before it took clients.");

    internal BrokerHealth Health => new(
        NodeId,
        () => Metadata.Current,
        () => Quorum,
        Replicas.MinInSyncReplicasOf,
        () => _lifecycle.LeaveAsync(_lifecycle.HandOverTimeout),
        () => _lifecycle.ReturnAsync(_lifecycle.HandOverTimeout));

    private string InProcessAddress => new HostPort(InProcess.Host, InProcess.Port).ToString();

    public SecurityGaps FindSecurityGaps() => _securityReporter.FindGaps();

    public RestartSafety CheckRestartSafety() => Health.SafeToRestart();

    public bool MayHaveTopic(string name) => Metadata.Current.FindTopic(name) is not null;

    public CredentialStatus ReadCredentialStatus() => _credentials.ReadStatus();

    /// <summary>Creates a client transport that reaches this broker in process, and other brokers over TCP.</summary>
    public (ITransport Transport, string Address) Reach(Requester requester)
    {
        var peers = PeerLogin.Of(_bootstrap.Configuration, _security, Authorizer, requester);
        var transport = new InProcessTransport(InProcess, peers.Security)
        {
            Client = requester,
            LocalOnlyReason = peers.LocalOnlyReason,
        };
        return (transport, InProcessAddress);
    }

    /// <summary>Like <see cref="Reach"/>, with the rights of the node itself.</summary>
    internal (ITransport Transport, string Address) ReachAsNode() =>
        (new InProcessTransport(InProcess, _security), InProcessAddress);

    /// <summary>Closes all client connections and stops accepting new ones.</summary>
    internal Task CloseAsync() => _ports?.StopAsync() ?? Task.CompletedTask;

    /// <returns>The services, in start order.</returns>
    internal List<INodeService> CreateServices(NodeContext node)
    {
        var configuration = node.Configuration;
        var kafka = configuration.Kafka;
        var directories = _bootstrap.Directories;
        var mirroring = new MirrorFollowers(Replicas, Metadata, node.Logs);
        var broker = CreateBrokerContext(node, mirroring);

        var coordinators = Coordinators;
        var shares = CreateShareStates(broker, _requests);
        var schemas = node.Find<IRecordSchemas>() ?? new NoRecordSchemas();
        var ports = new KafkaPortsService(
            configuration, broker, _metadata, coordinators, schemas, Authorizer, _ldap, _audit, _requests, node.Time,
            node.Log);
        _ports = ports;
        _dryRun = new ProduceDryRun(broker, schemas);
        var ballast = new Ballast(node.Log);
        Replicas.DiskSpace.Measured += (measured, freeBytes, reserveBytes) =>
            ballast.AdjustWithMetadata(directories, measured, freeBytes, reserveBytes);
        var logDirectories = new LogDirectoriesService(directories, Replicas, _lifecycle, _terminator);
        var membership = new MembershipService(_bootstrap, _metadata, Replicas.Contact, node.Time, _terminator);
        INodeService?[] services =
        [
            logDirectories,
            new ActorSystemService(System, _terminator),
            _metadata,
            _ldap?.Groups,
            ports,
            new HttpPortsService(node.Ports),
            membership,
            new QuorumService(_metadata, membership),
            new ReplicationService(System, Replicas),
            new RegistrationService(_bootstrap, ports, Metadata, _lifecycle, _terminator),
            new PartitionLogsService(_bootstrap, logDirectories, broker, node.Log),
            new ClockComparisonService(_bootstrap, Metadata, node.Time, node.Log),
            CreateTierStoreService(node),
            CreateTierDeletionsService(node),
            new GroupCoordinatorsService(System, kafka, Replicas, Metadata, coordinators, shares),
            new TransactionCoordinatorsService(
                System, kafka, Replicas, Metadata, coordinators, _leaderConnector,
                node.Logs.CreateLogger("Milena.Coordinators")),
            new ShareCoordinatorsService(System, kafka, Replicas, Metadata, coordinators),
            new ReplicasService(_bootstrap, Replicas, Metadata),
            new MirroringService(mirroring),
            new KafkaListenersService(ports, broker, _lifecycle, _terminator),
            // The audit comes before the services that accept clients: services stop in reverse, so it can still write
            // their last events.
            _audit is null ? null : CreateAudit(_audit, node, ports),
            new GatewayService(System, ports),
            new FullDirectoriesService(directories.Logs, _lifecycle, _terminator, node.Log),
            // Last, so that the child stops before the broker hands its partitions over.
            node.Child is { } child ? new ChildSupervisor(node, this, ports, child, _childSecret!) : null,
        ];
        return [.. services.OfType<INodeService>()];
    }

    /// <summary>Call it after <see cref="CreateServices"/>, on a node that has metrics.</summary>
    internal IEnumerable<IMetricsSource> CreateMetrics(TimeProvider time)
    {
        var changes = new Milena.Host.Metrics.PartitionChanges(NodeId, Metadata);
        return
        [
            new TrafficMetrics(Replicas.Traffic, Metadata),
            new ReplicaMetrics(Replicas, Metadata, changes),
            new RequestMetrics(_ports!),
            new IdleMetrics(time),
            new CertificateMetrics(this, time),
            new ControllerMetrics(Metadata, _metadata.Quorum, changes),
            new TierMetrics(Replicas.Tiers, Metadata),
            _clientMetrics!,
        ];
    }

    private IEnumerable<CertificateUse> ListCertificateUses()
    {
        List<CertificateUse?> uses = [.. _ports?.Listeners?.CertificateUses ?? [], Http.CertificateUse];
        if (_security?.Stores is { } stores)
        {
            var showsOwn = BrokerSecurity.ShowsCertificate(_bootstrap.Configuration);
            uses.Add(new CertificateUse("inter-broker", stores, showsOwn, ChecksPeers: true));
        }

        uses.Add(_ldap?.CertificateUse);
        return uses.OfType<CertificateUse>();
    }

    private async Task<DescribeLogDirsResponse?> DescribeLogDirsAsync(int brokerId)
    {
        var request = new DescribeLogDirsRequest { Topics = null };
        try
        {
            return await _requests.RequestAsync(brokerId, request, TimeSpan.FromSeconds(5), CancellationToken.None);
        }
        catch (Exception e) when (BrokerRequests.IsNoResponse(e))
        {
            // The balancer logs which brokers do not respond.
            return null;
        }
    }

    private TierStoreService? CreateTierStoreService(NodeContext node)
    {
        if (node.Configuration.Tier is not { } tier || Replicas.Tiers is not { } tiers)
        {
            return null;
        }

        var directories = _bootstrap.Directories;
        return new TierStoreService(
            directories.Environment.Disk, directories.Metadata.FullPath, tier.Place, Replicas.Logs, tiers, node.Log);
    }

    private TierDeletionsService? CreateTierDeletionsService(NodeContext node)
    {
        if (Replicas.Tiers is not { } tiers)
        {
            return null;
        }

        var directories = _bootstrap.Directories;
        return new TierDeletionsService(directories.Environment.Disk, directories.Metadata.FullPath, tiers, node.Log);
    }

    private BrokerContext CreateBrokerContext(NodeContext node, MirrorFollowers mirroring)
    {
        var kafka = node.Configuration.Kafka;
        return new(NodeId, ClusterId, kafka, _configs, Metadata, Controller, Replicas, _recordTime, node.Logs)
        {
            Report = node.Find<INodeReports>() is { } reports ? reports.WriteAsync : null,
            UserGroups = _ldap?.Groups,
            ReportAccess = NodeAuthorizer.IsEnabled(kafka) ? _securityReporter.ReportAccess : null,
            TryCatchUpAsync = new MetadataCatchUp(Controller, node.Time).TryAsync,
            LogLevels = (node.Logs as StandardErrorLogs)?.Levels,
            ClientMetrics = _clientMetrics,
            MirrorSupervisors = node.Find<IMirrorSupervisors>(),
            DeadLetterFailures = DeadLetterFailures,
            MirrorProgress = mirroring,
            SourceOffsets = node.Find<ISourceOffsets>(),
            ListenersError = (image, listenerName) => _ports!.Listeners!.Validate(image, listenerName),
        };
    }

    private ShareStates CreateShareStates(BrokerContext broker, BrokerRequests requests)
    {
        var autoCreation = new TopicAutoCreation(broker);
        return new ShareStates(NodeId, Metadata, Coordinators, requests, async () =>
        {
            var errorByTopic = await autoCreation.CreateAsync([Model.TopicNames.ShareGroupState]);
            return errorByTopic[Model.TopicNames.ShareGroupState];
        });
    }

    /// <summary>A separate method, so that the client assembly is loaded only if auditing is on.</summary>
    private static AuditService CreateAudit(AuditTrail audit, NodeContext node, KafkaPortsService ports) =>
        AuditService.Create(audit, node, after: KafkaListenersService.ServiceName, ports.CloseClientConnectionsAsync);

    /// <summary>Used without the schema module. Rejects all records for topics that require a schema.</summary>
    private sealed class NoRecordSchemas : IRecordSchemas
    {
        private const string Missing = "This node was built without the module for schemas.";

        public string? FindProblem(
            SchemaRequirement demand, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater)
        {
            mayPassLater = false;
            return Missing;
        }

        public Task<string?> RefreshAsync(CancellationToken cancellation) => Task.FromResult<string?>(Missing);
    }
}
