using Akka.Actor;
using Milena.Replication;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>In place of Akka.Cluster.Sharding: starts a replica's actor for its first message.</summary>
internal sealed class ModelledShardRegion : ReceiveActor
{
    public ModelledShardRegion(ReplicaHost host) => Receive<ReplicaSharding.Envelope>(envelope =>
    {
        var name = envelope.Id.ToString().Replace('/', '.');
        var replica = Context.Child(name);
        if (replica.IsNobody())
        {
            replica = Context.ActorOf(ReplicaActor.Props(host, envelope.Id), name);
        }

        replica.Tell(envelope.Message, ActorRefs.NoSender);
    });
}
