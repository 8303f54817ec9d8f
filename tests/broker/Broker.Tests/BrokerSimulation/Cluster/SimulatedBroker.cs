using Akka.Actor;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Host;
using Milena.Host.Services;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// One broker process: the production classes, connected and started as <see cref="LocalBroker"/> does it.
/// </summary>
internal sealed class SimulatedBroker
{
    private const ushort KafkaPort = 9092;

    private static readonly TimeSpan CleanerInterval = TimeSpan.FromSeconds(3);

    private readonly SimulatedNode _node;
    private readonly SimulatedProcess _process;
    private readonly ProcessLogger _logger;
    private readonly LogDirectories _directories;
    private readonly LogDirectory _dataDirectory;
    private readonly ActorSystem _system;
    private readonly SimulatedLeaderConnector _connector;
    private readonly BrokerLifecycle _lifecycle;
    private readonly BrokerContext _context;
    private readonly BrokerRequests _requests;
    private readonly CoordinatorDirectory _coordinators = new();
    private readonly RequestServer _kafkaPort;

    public SimulatedBroker(SimulatedCluster cluster, SimulatedNode node, SimulatedProcess process)
    {
        _node = node;
        _process = process;
        _logger = new ProcessLogger(node, process);
        Threads = new SimulatedThreads(process);
        _directories = new LogDirectories(Threads);
        var environment = new LogEnvironment(node.DataDisk, process.Clock, process.Random, _directories)
        {
            Logger = _logger,
            RunInBackground = action => _ = _directories.RunInBackgroundAsync(action),
            Threads = Threads,
            // So small that the files are reused several times in a run.
            JournalFileBytes = (Min: 16 << 10, Max: 32 << 10),
            MinLogsForVolumeFlush = 4,
        };
        _dataDirectory = node.OpenDataDirectory(environment);
        _directories.Add(_dataDirectory);
        _system = SimulatedActorSystem.Create(node.Configuration, _logger);
        Metadata = new MetadataReplica(cluster, node, process, _system, environment with { Disk = node.MetadataDisk });

        var settings = node.Configuration.Kafka;
        var configs = new ConfigResolver(settings, node.Id);
        _connector = new SimulatedLeaderConnector(cluster, process);
        Replicas = new ReplicaHost(
            node.Id,
            _directories,
            Metadata.Store,
            configs,
            new ClusterPartitionController(Metadata.Controller),
            _connector,
            process.Clock,
            _logger,
            repair: node.Configuration.Repair);
        _directories.Failed += (path, error) => node.EndProcess(process, $"{path} has failed: {error}");
        _lifecycle = new BrokerLifecycle(
            node.Id,
            Metadata.Controller,
            Metadata.Store,
            () => _directories.Offline,
            Replicas.CordonedIds,
            settings.GetMs("log.dir.failure.timeout.ms"),
            process.Clock,
            _logger,
            reason => node.EndProcess(process, reason));
        _context = new BrokerContext(
            node.Id, SimulatedCluster.ClusterId, settings, configs, Metadata.Store, Metadata.Controller, Replicas,
            process.Clock, _logger)
        {
            TryCatchUpAsync = new MetadataCatchUp(Metadata.Controller, process.Clock).TryAsync,
        };
        _requests = new BrokerRequests(Replicas, _connector);
        _kafkaPort = new RequestServer(process, Port.Kafka);
        Remoting = new ModelledRemoting(cluster, process, _system, Metadata);
        Membership = new ModelledMembership(cluster, process, Metadata, Replicas.Contact, Remoting);
    }

    public SimulatedProcess Process => _process;

    public SimulatedThreads Threads { get; }

    public MetadataReplica Metadata { get; }

    public ReplicaHost Replicas { get; }

    public ModelledRemoting Remoting { get; }

    public ModelledMembership Membership { get; }

    /// <summary>True from the end of the start until the beginning of a stop.</summary>
    public bool IsServing { get; private set; }

    /// <inheritdoc cref="RequestServer.AbandonedRequests"/>
    public IEnumerable<Frame> AbandonedRequests => _kafkaPort.AbandonedRequests;

    /// <returns>Null if the broker has no running replica of the partition.</returns>
    public Log? FindLog(SimulatedPartition partition) =>
        Replicas.Directory.Find(partition.TopicId, partition.Index)?.Log;

    public async Task StartAsync()
    {
        Membership.Start();
        Metadata.JoinQuorum(Membership.IsReachable);
        ReplicaHostExtension.Install(_system, Replicas);
        await _lifecycle.RegisterAsync(CreateRegistration(), CancellationToken.None);
        _dataDirectory.RecordBrokerEpoch(_lifecycle.Epoch);
        await Threads.RunOnOwnThread(() => Replicas.LoadLogs(threads: 1));
        await StartCoordinatorsAsync();
        StartReplicas();
        await _lifecycle.WhenUnfencedAsync(CancellationToken.None);
        await _context.WhenLeadingAsync(_context.Image.TopicsByName.Keys);
        _kafkaPort.Open(BrokerHandlers.All(
            _context, _coordinators, Metadata.Quorum, _node.Configuration, AllowAllAuthorizer.Instance, _requests));
        _process.Repeat(CleanerInterval, RunCleanerPass);
        IsServing = true;
        _process.Log("Serves clients");
    }

    /// <summary>Hands over the leaderships, and closes the logs.</summary>
    public async Task StopAsync()
    {
        IsServing = false;
        await _lifecycle.LeaveToOthersAsync(_lifecycle.HandOverTimeout);
        _kafkaPort.Close();
        await _process.WaitUntilAsync(() => !AbandonedRequests.Any());
        await _lifecycle.DisposeAsync();
        Replicas.StopCommunication();
        await _requests.DisposeAsync();
        await Metadata.LeaveQuorumAsync();
        Remoting.Stop();
        await _system.Terminate();
        Replicas.Close(_lifecycle.Epoch);
    }

    /// <summary>One pass of the scrubber over all logs.</summary>
    public void ScrubLogs()
    {
        var unlimited = new CleanerThrottle(_process.Clock, () => double.MaxValue, CancellationToken.None);
        foreach (var log in Replicas.Logs.All.ToList())
        {
            log.DamageDetector.Scrub(unlimited);
        }
    }

    private void RunCleanerPass()
    {
        if (IsServing)
        {
            Replicas.Compaction.CleanNext();
        }
    }

    private async Task StartCoordinatorsAsync()
    {
        var settings = _context.Settings;
        var store = Metadata.Store;
        var shares = new ShareStates(_node.Id, store, _coordinators, _requests, CreateShareStateTopicAsync);
        INodeService[] services =
        [
            new GroupCoordinatorsService(_system, settings, Replicas, store, _coordinators, shares)
            {
                NewMemberId = () => Uuid.New(_process.Random),
            },
            new TransactionCoordinatorsService(_system, settings, Replicas, store, _coordinators, _connector, _logger),
            new ShareCoordinatorsService(_system, settings, Replicas, store, _coordinators),
        ];
        foreach (var service in services)
        {
            await service.StartAsync(CancellationToken.None);
        }
    }

    private async Task<ErrorCode> CreateShareStateTopicAsync()
    {
        var errorByTopic = await new TopicAutoCreation(_context).CreateAsync([TopicNames.ShareGroupState]);
        return errorByTopic[TopicNames.ShareGroupState];
    }

    private void StartReplicas()
    {
        var region = _system.ActorOf(Props.Create(() => new ModelledShardRegion(Replicas)), "region");
        var manager = _system.ActorOf(ReplicaManager.Props(Replicas, region, _context.Settings), "replica-manager");
        Metadata.Store.ObserveAll(change => manager.Tell(new ReplicaManager.Changed(change), ActorRefs.NoSender));
    }

    private BrokerRegistrationRequest CreateRegistration() => new()
    {
        BrokerId = _node.Id,
        ClusterId = SimulatedCluster.ClusterId,
        IncarnationId = Uuid.New(_process.Random),
        PreviousBrokerEpoch = _dataDirectory.PreviousBrokerEpoch ?? -1,
        LogDirs = [.. _directories.OnlineIds],
        Listeners = [new() { Name = RequestServer.ListenerName, Host = _node.HostName, Port = KafkaPort }],
        Features = [.. RegistrationService.GetSupportedFeatures(_context.Settings)],
    };
}
