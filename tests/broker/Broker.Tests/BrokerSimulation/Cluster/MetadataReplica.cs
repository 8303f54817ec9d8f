using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Host.Services;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// A broker's quorum replica, image, snapshots and controller, connected as <see cref="MetadataService"/> does it.
/// </summary>
internal sealed class MetadataReplica : IMetadataLogListener
{
    private const int MaxBootstrapNodes = 4;

    private readonly SimulatedNode _node;
    private readonly SimulatedProcess _process;
    private readonly ActorSystem _system;
    private readonly ILogger _logger;
    private readonly SnapshotGenerator _snapshots;
    private Func<BrokerRegistration, bool>? _isReachable;

    public MetadataReplica(
        SimulatedCluster cluster,
        SimulatedNode node,
        SimulatedProcess process,
        ActorSystem system,
        LogEnvironment environment)
    {
        _node = node;
        _process = process;
        _system = system;
        _logger = environment.Logger;
        var logSettings = MetadataLogSettings.From(node.Configuration.Kafka);
        var log = QuorumLog.Open(BrokerSettings.MetadataPath, wasCleanShutdown: false, environment, logSettings);
        log.CheckRecords();
        var isFirstVoter = cluster.FirstVoters.Contains(node.AsVoter.Key);
        var bootstrapNodes = cluster.Nodes.Take(MaxBootstrapNodes).Where(other => other != node);
        var configuration = new QuorumConfiguration(
            new QuorumIdentity(SimulatedCluster.ClusterId, node.AsVoter.Key, node.AsVoter.Endpoints),
            isFirstVoter ? cluster.FirstVoters : VoterSet.Empty,
            [.. bootstrapNodes.Select(other => other.AsVoter.Peer with { Id = -1 })],
            QuorumSettings.From(node.Configuration.Timeouts));
        var transport = new SimulatedQuorumTransport(cluster, process);
        Quorum = ReplicatedMetadataLog.Open(configuration, log, transport, environment, process.Random);
        Controller = new ControllerClient { Timeouts = node.Configuration.Timeouts, Time = process.Clock };
        _snapshots = new SnapshotGenerator(Quorum, () => Store.Current, logSettings, process.Clock, _logger)
        {
            Threads = environment.Threads,
        };
    }

    public ReplicatedMetadataLog Quorum { get; }

    public MetadataStore Store { get; } = new();

    public ControllerClient Controller { get; }

    public void JoinQuorum(Func<BrokerRegistration, bool> isReachable)
    {
        _isReachable = isReachable;
        Quorum.Start(this);
    }

    public async Task LeaveQuorumAsync()
    {
        await _snapshots.DisposeAsync();
        await Quorum.DisposeAsync();
    }

    public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
    {
        Store.Apply(records, lastOffset, epoch, isSnapshot);
        Controller.Controller?.Tell(new ControllerActor.Applied(Store.Current), ActorRefs.NoSender);
        _snapshots.Check();
    }

    public void BecameLeader(int epoch)
    {
        var context = new ControllerContext(_node.Configuration.Kafka, _process.Random, () => Uuid.New(_process.Random))
        {
            IsReachable = _isReachable,
            IsPresent = broker =>
                _isReachable!(broker) || Quorum.Status.HasContactWith(broker.Id, Controller.Timeouts.QuorumFetch),
            IsVoter = id => Quorum.Status.Voters.Find(id) is not null,
            Time = _process.Clock,
            Logger = _logger,
            Settled = Controller.Settled,
        };
        var props = ControllerActor.Props(Quorum, Store.Current, context, SimulatedCluster.ClusterId, epoch);
        Controller.Controller = _system.ActorOf(props, $"controller-{epoch}");
    }

    public void LostLeadership(Exception? cause)
    {
        if (Controller.Controller is { } controller)
        {
            Controller.Controller = null;
            _system.Stop(controller);
        }

        if (cause is not null)
        {
            _process.Fail($"The metadata log has failed: {cause}");
        }
    }
}
