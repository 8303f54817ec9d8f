using Akka.Actor;
using Milena.Metadata.Controller.Remote;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// In place of Akka.Remote: carries messages between this broker's real <see cref="ControllerLink"/> and the real
/// <see cref="ControllerGateway"/> of another, in order and at most once.
/// </summary>
internal sealed class ModelledRemoting
{
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly ActorSystem _system;
    private readonly IActorRef _link;
    private readonly IActorRef _gateway;
    private readonly Dictionary<Machine, PacketStream> _streams = [];
    private readonly Dictionary<ModelledRemoting, IActorRef> _replyTargets = [];
    private int? _controllerId;
    private bool _isStopped;

    public ModelledRemoting(
        SimulatedCluster cluster, SimulatedProcess process, ActorSystem system, MetadataReplica metadata)
    {
        _cluster = cluster;
        _process = process;
        _system = system;
        _gateway = system.ActorOf(ControllerGateway.Props(metadata.Controller, metadata.Store), "local-gateway");
        _link = system.ActorOf(ControllerLink.Props(metadata.Store, process.Clock), "controller-link");
        metadata.Controller.Link = _link;

        // The link is given this system's own address, so it finds this actor in the place of the remote gateway.
        system.ActorOf(Props.Create(() => new Forwarder(SendToController)), ControllerGateway.Name);
    }

    /// <param name="controllerId">Null if no other node is known to be the controller.</param>
    public void SetRemoteController(int? controllerId)
    {
        if (controllerId == _controllerId)
        {
            return;
        }

        _controllerId = controllerId;
        _link.Tell(new ControllerLink.ControllerAt(null), ActorRefs.NoSender);
        if (controllerId is not null)
        {
            _link.Tell(new ControllerLink.ControllerAt(_link.Path.Address), ActorRefs.NoSender);
        }
    }

    /// <summary>Drops the requests that arrive from now on. Call it before the actor system ends.</summary>
    public void Stop() => _isStopped = true;

    private void SendToController(object request)
    {
        if (_controllerId is { } id && _cluster.NodeOf(id).Broker?.Remoting is { } controller)
        {
            SendToPeer(controller, () => controller.ReceiveRequest(request, this));
        }
    }

    private void ReceiveRequest(object request, ModelledRemoting requester)
    {
        if (!_isStopped)
        {
            _gateway.Tell(request, GetReplyTarget(requester));
        }
    }

    private IActorRef GetReplyTarget(ModelledRemoting requester)
    {
        if (!_replyTargets.TryGetValue(requester, out var target))
        {
            Action<object> sendResponse =
                response => SendToPeer(requester, () => requester._link.Tell(response, ActorRefs.NoSender));
            target = _system.ActorOf(Props.Create(() => new Forwarder(sendResponse)));
            _replyTargets.Add(requester, target);
        }

        return target;
    }

    private void SendToPeer(ModelledRemoting peer, Action deliver)
    {
        var machine = peer._process.Machine;
        if (_streams.GetValueOrDefault(machine) is not { IsBroken: false } stream)
        {
            stream = new PacketStream(_cluster.Network, _process.Machine, machine);
            _streams[machine] = stream;
        }

        if (_process.IsAlive)
        {
            stream.Send(() => peer._process.PostInOrder(deliver));
        }
    }

    private sealed class Forwarder : ReceiveActor
    {
        public Forwarder(Action<object> forward) => ReceiveAny(forward);
    }
}
