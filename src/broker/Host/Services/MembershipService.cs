using Akka.Actor;
using Milena.Metadata.Controller.Remote;
using Milena.Host.Membership;
using Milena.Replication;

namespace Milena.Host.Services;

/// <summary>The actors that keep this node in its cluster, and that find the controller.</summary>
internal sealed class MembershipService(
    NodeBootstrap node,
    MetadataService metadata,
    ControllerContact contact,
    TimeProvider time,
    NodeTerminator terminator)
    : INodeService
{
    public const string ServiceName = "membership";

    private IActorRef _membership = ActorRefs.Nobody;

    public string Name => ServiceName;

    /// <summary>The client ports are bound first: if that fails, other nodes never learn of this node.</summary>
    public IReadOnlyList<string> After => [MetadataService.ServiceName, KafkaPortsService.ServiceName];

    /// <summary>Starts the actors. They need no stop, because they end with the actor system.</summary>
    public Task StartAsync(CancellationToken stopping)
    {
        node.System.ActorOf(ControllerGateway.Props(metadata.Controller, metadata.Store), ControllerGateway.Name);
        var link = node.System.ActorOf(ControllerLink.Props(metadata.Store, time), "controller-link");
        metadata.Controller.Link = link;
        var dependencies = new MembershipActor.Dependencies(
            node.Configuration,
            node.Identity.ClusterId,
            () => metadata.Status,
            metadata.Store,
            metadata.Controller,
            link,
            contact,
            time,
            terminator.RequestRestart,
            terminator.FailAsMisconfigured);
        _membership = node.System.ActorOf(MembershipActor.Props(dependencies), "membership");
        var voterKeeperProps = VoterKeeperActor.Props(
            metadata, node.Identity.ClusterId, node.Configuration.Timeouts.QuorumRequest, time);
        node.System.ActorOf(voterKeeperProps, "voter-keeper");
        return Task.CompletedTask;
    }

    /// <summary>Triggers a membership check at once, because a new leader may have to form the Akka cluster.</summary>
    public void OnBecameLeader() => _membership.Tell(MembershipActor.Tick.Instance, ActorRefs.NoSender);
}
