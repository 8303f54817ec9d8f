using System.Net;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Client;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Mirroring;
using Milena.Network;
using Milena.Node.Configuration;
using Milena.Node.Health;
using Milena.Node.Ldap;
using Milena.Node.Metrics;
using Milena.Node.Mirrors;
using Milena.Node.Services;
using Milena.Operations.Mirrors.Services;
using Milena.Replication;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Settings;
using Milena.Storage;
using Milena.Wire;

namespace Milena.Node;

/// <summary>One running node: a list of services on the cluster that it has found.</summary>
public sealed class MilenaNode : IAsyncDisposable
{
    private readonly NodeBootstrap _bootstrap;
    private readonly NodeEnding _ending = new();
    private readonly ClientSecurity? _brokerSecurity;
    private readonly bool _hasRules;
    private readonly ILogger _logger;
    private readonly ServiceList _services;
    private readonly MetadataService _metadata;
    private readonly ReplicaHost _replicas;
    private readonly BrokerLifecycle _lifecycle;
    private readonly KafkaPortsService _ports;
    private readonly RegistryService _registry;
    private readonly RestService _rest;
    private readonly ConnectService _connect;
    private readonly SqlService _sql;
    private readonly ConsoleService _console;
    private readonly AlertsService _alerts;
    private readonly NodeReporter _reporter;
    private readonly MetricsService? _metrics;
    private readonly TierStoreService? _tierStore;

    private MilenaNode(NodeBootstrap bootstrap, ILoggerFactory logs, TimeProvider time, TimeProvider recordTime, NodeLinks links)
    {
        var (configuration, system, directories) = (bootstrap.Configuration, bootstrap.System, bootstrap.Directories);
        var configs = new ConfigResolver(configuration.Kafka, configuration.NodeId);
        var coordinators = new CoordinatorDirectory();
        (_bootstrap, _logger) = (bootstrap, logs.CreateLogger("Milena.Node"));
        _metadata = MetadataService.Open(bootstrap, links, time, logs.CreateLogger("Milena.Metadata"), _ending);
        _brokerSecurity = BrokerSecurity.Of(configuration);
        var leaders = links.Leaders(new TcpLeaderConnector(configuration.NodeId, _brokerSecurity, configuration.Timeouts));
        _replicas = new ReplicaHost(
            configuration.NodeId,
            directories.Logs,
            _metadata.Store,
            configs,
            new ClusterPartitionController(_metadata.Controller),
            leaders,
            time,
            logs.CreateLogger("Milena.Replication"),
            recordTime,
            configuration.Tier?.Open(),
            configuration.Repair);
        _lifecycle = new BrokerLifecycle(
            configuration.NodeId,
            _metadata.Controller,
            _metadata.Store,
            () => directories.Logs.Offline,
            _replicas.CordonedIds,
            configuration.Kafka.GetMs("log.dir.failure.timeout.ms"),
            time,
            _logger,
            _ending.Fail);
        _tierStore = configuration.Tier is { } tier
            ? new TierStoreService(directories.Environment.Disk, directories.Metadata.FullPath, tier.Place, _metadata.Store, _logger)
            : null;
        var ldap = LdapSettings.Read(configuration.Kafka, time) is { } directory ? new LdapDirectory(directory, time, _logger) : null;
        var pushed = configuration.MetricsListen is null && !configuration.Telemetry.Metrics ? null : new ClientMetrics(time);
        var schemas = new SchemasService(
            () => CreateServiceClient(new ClientOptions { ClientId = "schema-registry", AllowTopicCreation = false, Logs = logs }),
            new() { SearchesContexts = configuration.RegistrySearchesContexts },
            _metadata.Store,
            logs);
        var mirrors = new MirrorsService(
            _metadata.Store,
            _metadata.Controller,
            () => _metadata.Status.Role == QuorumRole.Leader,
            () => CreateServiceClient(new ClientOptions { ClientId = MirrorRights.ServiceName, AllowTopicCreation = false, Logs = logs }),
            () =>
            [
                new SchemaCopier(schemas.Sources),
                new ConnectorCopier(() => _connect!.OpenAs(Principal.Service(MirrorRights.ServiceName))),
                new StatementCopier(configuration.Sql, schemas.Open),
            ],
            time,
            logs.CreateLogger("Milena.Mirrors"));
        var mirroring = new MirrorFollowers(_replicas, _metadata.Store, logs);
        var broker = new BrokerContext(
            configuration.NodeId, ClusterId, configuration.Kafka, configs, _metadata.Store, _metadata.Controller, _replicas, recordTime, logs)
        {
            Report = name => _reporter!.WriteAsync(name),
            UserGroups = ldap?.Groups,
            LeftTierStore = () => _tierStore?.Left,
            TryCatchUpAsync = new MetadataCatchUp(_metadata.Controller, time).TryAsync,
            LogLevels = (logs as StandardErrorLogs)?.Levels,
            ClientMetrics = pushed,
            MirrorStewards = mirrors,
            MirrorProgress = mirroring,
            SourceOffsets = mirrors,
            ListenersRefusal = (image, askedAt) => _ports!.Listeners!.Refusal(image, askedAt),
        };

        var logDirectories = new LogDirectoriesService(directories, _replicas, _lifecycle, _ending);
        var requests = new BrokerRequests(_replicas, leaders);
        var topics = new TopicAutoCreation(broker);
        var shares = new ShareStates(
            configuration.NodeId,
            _metadata.Store,
            coordinators,
            requests,
            async () => (await topics.CreateAsync([Model.TopicNames.ShareGroupState]))[Model.TopicNames.ShareGroupState]);
        var audit = configuration.AuditTopic is { } auditTopic ? new AuditTrail(auditTopic, configuration.AuditEvents, recordTime) : null;
        var authorizer = NodeAuthorizer.Of(configuration.Kafka, _metadata.Store, configuration.AuditTopic, broker.UserGroups);
        _hasRules = authorizer != AllowEverything.Instance;
        _ports = new KafkaPortsService(
            configuration, broker, _metadata, coordinators, new RecordSchemas(schemas.Open), authorizer, ldap, audit, requests, time, _logger);
        var httpLogins = new LoginMechanisms(_metadata.Store, authorizer, time, _logger)
        {
            Brokers = BrokerSecurity.PlainLoginOf(configuration),
            Directory = ldap,
            Settings = configuration.Kafka,
        };
        var http = new NodeHttp(configuration, httpLogins, authorizer, audit, time, _logger);
        var membership = new MembershipService(bootstrap, _metadata, _replicas.Contact, time, _ending);
        var registryPort = new HttpPort(configuration.RegistryListen, "schema registry", "--registry-listen", _logger);
        var restPort = new HttpPort(configuration.RestListen, "REST proxy", "--rest-listen", _logger);
        var connectPort = new HttpPort(configuration.ConnectListen, "connectors", "--connect-listen", _logger);
        var sqlPort = new HttpPort(configuration.SqlListen, "SQL server", "--sql-listen", _logger);
        var postgresPort = new HttpPort(configuration.PostgresListen, "PostgreSQL listener", "--postgres-listen", _logger);
        var consolePort = new HttpPort(configuration.ConsoleListen, "console", "--console-listen", _logger);
        _registry = new RegistryService(registryPort, schemas, http, logs);
        _rest = new RestService(
            restPort,
            configuration.Rest,
            () => CreateServiceClient(new ClientOptions { ClientId = "rest-proxy", Logs = logs }),
            user => CreateClientOf(user, new ClientOptions { ClientId = "rest-proxy", Logs = logs }),
            schemas,
            http,
            logs);
        _connect = new ConnectService(
            connectPort, configuration,
            () => CreateServiceClient(new ClientOptions { ClientId = "connect", Logs = logs }), schemas, http, system, time, logs);
        _sql = new SqlService(
            sqlPort,
            postgresPort,
            configuration.NodeId,
            SettingDefinition.SplitList(configuration.DataDirectory)[0],
            configuration.Sql,
            _connect,
            () => CreateServiceClient(new ClientOptions { ClientId = "sql", AllowTopicCreation = false, Logs = logs }),
            schemas,
            http,
            logs);
        var work = new WorkService(_connect, _sql, _metadata.Store, http);
        _reporter = new NodeReporter(
            () => [.. _ports.Listeners?.CertificateEnds ?? [], .. bootstrap.Tls is { } tls ? new[] { ("cluster", tls.CertificateEnd) } : []],
            _replicas,
            work.Reader,
            configuration.Alerts.Limits);
        _alerts = new AlertsService(
            configuration.Alerts,
            configuration.NodeId,
            ClusterId,
            () => _metadata.Status,
            // Alerts need the same rights as metrics.
            () => CreateServiceClient(new ClientOptions { ClientId = "metrics", AllowTopicCreation = false, Logs = logs }),
            time,
            _logger);
        _console = new ConsoleService(
            consolePort,
            _registry,
            _connect,
            _sql,
            configuration.Console,
            user => (CarrierOf(user), new HostPort(InProcess.Host, InProcess.Port).ToString()),
            authorizer,
            http,
            _alerts.JudgeAsync,
            logs);
        _metrics = pushed is null ? null : new MetricsService(
            configuration.NodeId,
            _replicas,
            _metadata.Store,
            _metadata.Quorum,
            _ports,
            bootstrap.Tls,
            _registry,
            work.Reader,
            _alerts,
            pushed,
            () => CreateServiceClient(new ClientOptions { ClientId = "metrics", AllowTopicCreation = false, Logs = logs }),
            time);
        _services = new ServiceList(
        [
            logDirectories,
            new ActorSystemService(system, _ending),
            _metadata,
            .. ldap?.Groups is { } groups ? new[] { groups } : [],
            _ports,
            new HttpPortsService([registryPort, restPort, connectPort, sqlPort, postgresPort, consolePort]),
            membership,
            new QuorumService(_metadata, membership),
            new ReplicationService(system, _replicas),
            new RegistrationService(bootstrap, _ports, _metadata.Store, _lifecycle, _ending),
            new PartitionLogsService(bootstrap, logDirectories, broker, _logger),
            new GroupCoordinatorsService(system, configuration.Kafka, _replicas, _metadata.Store, coordinators, shares),
            new TransactionCoordinatorsService(system, configuration.Kafka, _replicas, _metadata.Store, coordinators, leaders),
            new ShareCoordinatorsService(system, configuration.Kafka, _replicas, _metadata.Store, coordinators),
            new ReplicasService(bootstrap, _replicas, _metadata.Store),
            new MirroringService(mirroring),
            new KafkaListenersService(_ports, broker, _lifecycle, _ending),
            .. _tierStore is null ? [] : new[] { _tierStore },
            // The audit comes before the services that accept clients: services stop in reverse, so it can still write their last events.
            .. audit is null ? [] : new[]
            {
                new AuditService(
                    audit,
                    ClusterId,
                    () => CreateServiceClient(new ClientOptions { ClientId = AuditTrail.Writer.Name, AllowTopicCreation = false, Logs = logs }),
                    _ports.HangUpAsync,
                    time,
                    _logger)
            },
            new GatewayService(system, _ports),
            schemas,
            _registry,
            _rest,
            _connect,
            _sql,
            work,
            mirrors,
            _alerts,
            _console,
            .. _metrics is null ? [] : new[] { _metrics },
        ],
        time,
        _logger);
    }

    /// <summary>The listeners' names and the addresses they really have.</summary>
    public IReadOnlyList<(Listener Listener, int Port)> Bound => _ports.Listeners?.Bound ?? [];

    /// <summary>Where the schema registry is served; null where it is not.</summary>
    public Uri? RegistryAddress => _registry.Server?.Address;

    /// <summary>Where the REST proxy is served; null where it is not.</summary>
    public Uri? RestAddress => _rest.Server?.Address;

    /// <summary>Where connectors are managed; null where there are none.</summary>
    public Uri? ConnectAddress => _connect.Server?.Address;

    /// <summary>Where SQL is served; null where it is not.</summary>
    public Uri? SqlAddress => _sql.Server?.Address;

    /// <summary>Where SQL is served in PostgreSQL's protocol; null where it is not.</summary>
    public System.Net.IPEndPoint? PostgresAddress => _sql.PostgresAddress;

    /// <summary>Where the console is served; null where it is not.</summary>
    public Uri? ConsoleAddress => _console.Server?.Address;

    /// <summary>The routes of each HTTP service, for tests that check all of them.</summary>
    internal IEnumerable<(string Service, string Route)> Routes =>
    [
        .. (_registry.Server?.Routes ?? []).Select(route => ("registry", route)),
        .. (_rest.Server?.Routes ?? []).Select(route => ("rest", route)),
        .. (_connect.Server?.Routes ?? []).Select(route => ("connect", route)),
        .. (_sql.Server?.Routes ?? []).Select(route => ("sql", route)),
        .. (_console.Server?.Routes ?? []).Select(route => ("console", route)),
    ];

    /// <summary>Completes when this node has to end, with the reason.</summary>
    public Task<NodeEnd> Ended => _ending.Ended;

    /// <summary>The id from the configuration, or the one that the cluster has given.</summary>
    public int NodeId => _bootstrap.Configuration.NodeId;

    public string ClusterId => _bootstrap.Identity.ClusterId;

    public string DataDirectory => string.Join(", ", _bootstrap.Directories.Logs.All.Select(directory => directory.FullPath));

    /// <summary>The state of this node as its health endpoints report it.</summary>
    public NodeHealth Health => new(
        _bootstrap.Configuration.NodeId,
        () => _services.Problems,
        () => _metadata.Store.Current,
        () => _metadata.Status,
        _replicas.MinInSyncReplicasOf,
        () => _lifecycle.LeaveAsync(_lifecycle.HandOverTimeout),
        () => _lifecycle.ReturnAsync(_lifecycle.HandOverTimeout))
    {
        JudgeAsync = _alerts.JudgeAsync,
    };

    /// <summary>The metrics of this node; null where they are not served.</summary>
    internal MetricsPage? Metrics => _metrics?.Page;

    /// <summary>The listener for clients in this process.</summary>
    /// <exception cref="InvalidOperationException">The node has ended before it took clients.</exception>
    internal InProcessListener InProcess =>
        _ports.Listeners?.InProcess ?? throw new InvalidOperationException("The node has ended before it took clients.");

    /// <summary>The cluster's metadata as this node knows it.</summary>
    internal MetadataStore Metadata => _metadata.Store;

    /// <summary>The node's actor system; for tests that do to it what other nodes do.</summary>
    internal ActorSystem System => _bootstrap.System;

    /// <summary>The node's replicas, for tests that inspect their contents.</summary>
    internal ReplicaHost Replicas => _replicas;

    /// <param name="stopping">Ends the wait for other nodes.</param>
    /// <returns>The node, ready for clients; or one that ended by itself before it was, which <see cref="Ended"/> tells.</returns>
    /// <exception cref="StartupException">A port is taken, or the data directory cannot be used: one line that says what to do.</exception>
    /// <exception cref="OperationCanceledException">It was stopped before it was ready.</exception>
    public static Task<MilenaNode> StartAsync(NodeConfiguration configuration, ILoggerFactory logs, TimeProvider time, CancellationToken stopping) =>
        StartAsync(configuration, logs, time, time, NodeLinks.Direct, stopping);

    /// <inheritdoc cref="StartAsync(NodeConfiguration, ILoggerFactory, TimeProvider, CancellationToken)"/>
    /// <param name="time">The clock for traffic between nodes, and for client sockets.</param>
    /// <param name="recordTime">
    /// The clock by which records and groups age: timestamps, retention, sessions, the expiry of offsets and producers, and request waits. It differs
    /// from <paramref name="time"/> only in tests.
    /// </param>
    internal static async Task<MilenaNode> StartAsync(
        NodeConfiguration configuration, ILoggerFactory logs, TimeProvider time, TimeProvider recordTime, NodeLinks links, CancellationToken stopping)
    {
        var bootstrap = await NodeBootstrap.RunAsync(configuration, logs, time, recordTime, stopping);
        var node = await ComposeAsync(bootstrap, logs, time, recordTime, links);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stopping, node._ending.Token);
        try
        {
            await node._services.StartAsync(either.Token);
        }
        catch (Exception e) when (node.HasEndedBefore(e) && !stopping.IsCancellationRequested)
        {
            return node;
        }

        if (bootstrap.WasEmpty)
        {
            NodeLog.BeganWithNothing(node._logger, configuration.DataDirectory, node.ClusterId);
        }

        return node;
    }

    /// <summary>A client that talks to this node without a socket, and to the other brokers over TCP. Dispose it before the node.</summary>
    /// <exception cref="InvalidOperationException">The node has ended before it took clients.</exception>
    public MilenaClient CreateClient(ClientOptions? options = null) =>
        MilenaClient.Connect(new InProcessCarrier(InProcess, _brokerSecurity), new HostPort(InProcess.Host, InProcess.Port).ToString(), options);

    /// <summary>A client of a service that runs on this node; its principal has the name of the client id.</summary>
    private MilenaClient CreateServiceClient(ClientOptions options) =>
        CreateClientOf(new Requester(NodeAuthorizer.ServiceOf(options.ClientId), IPAddress.Loopback.ToString()), options);

    /// <summary>A client with the rights of a service, or of a user that has logged in over HTTP.</summary>
    private MilenaClient CreateClientOf(Requester requester, ClientOptions options) =>
        MilenaClient.Connect(CarrierOf(requester), new HostPort(InProcess.Host, InProcess.Port).ToString(), options);

    private InProcessCarrier CarrierOf(Requester requester) =>
        // A service needs no host in its login: it connects from this node, whose address other brokers see.
        new InProcessCarrier(
            InProcess, _brokerSecurity?.As(requester.Principal.Type == Principal.ServiceType ? requester.Principal.ToString() : requester.ToString()))
        {
            Client = requester,
            // The client must stay on this node if other brokers would give it this node's rights.
            StaysBecause = _hasRules && requester.Principal.Type != Principal.ServiceType && _brokerSecurity is not { SpeaksForOthers: true }
                ? "this node cannot act for its users at other brokers, since these do not let it log in by SCRAM or PLAIN"
                : null,
        };

    /// <summary>Ends the node as a kill of its process would: nothing is handed over, told to others, or marked as closed.</summary>
    internal async Task KillAsync()
    {
        // Close the client connections first, but await that last: a request may be waiting for something that ends only with the other services.
        var closing = _ports.StopAsync();
        await _services.KillAsync();
        await closing;
    }

    public async ValueTask DisposeAsync()
    {
        // A node that never served clients ends without these lines.
        var served = _ports.Listeners is { IsOpen: true };
        if (served)
        {
            NodeLog.Stopping(_logger);
        }

        await _services.StopAsync();
        if (served)
        {
            NodeLog.Stopped(_logger);
        }
    }

    /// <summary>Whether a service failed to start because the node had to end, rather than causing that end.</summary>
    private bool HasEndedBefore(Exception failure) =>
        Ended is { IsCompletedSuccessfully: true, Result: var end } && (end.StartAgain || failure is not StartupException);

    private static async Task<MilenaNode> ComposeAsync(
        NodeBootstrap bootstrap, ILoggerFactory logs, TimeProvider time, TimeProvider recordTime, NodeLinks links)
    {
        try
        {
            return new MilenaNode(bootstrap, logs, time, recordTime, links);
        }
        catch (Exception e)
        {
            await bootstrap.DisposeAsync();
            if (e.IsDiskError())
            {
                throw DataDirectories.Unusable(bootstrap.Configuration, e);
            }

            throw;
        }
    }
}
