using Akka.Actor;
using Akka.Cluster;
using Milena.Metadata.Controller;

namespace Milena.Host.Membership;

/// <summary>Serves other nodes' requests for this node's identity, and for an id of their own.</summary>
public sealed class HandshakeActor : ReceiveActor
{
    /// <summary>Its name below <c>/user</c>. Nodes of every version address it by this name.</summary>
    public const string Name = "greeter";

    public HandshakeActor(LocalNodeIdentity self)
    {
        var cluster = Cluster.Get(Context.System);
        Receive<HandshakeRequest>(request => Sender.Tell(self.Respond(cluster, request.Asker)));
        Receive<NodeIdRequest>(request => self.AllocateIdAsync(request.DirectoryId).PipeTo(Sender));
    }

    public static Props Props(LocalNodeIdentity self) => Akka.Actor.Props.Create(() => new HandshakeActor(self));

    /// <summary>Asks the node at an address; null if no Milena node responds in time.</summary>
    public static Task<HandshakeResponse?> RequestAsync(ActorSystem system, Address address, TimeSpan timeout) =>
        RequestAsync<HandshakeResponse>(
            system, address, new HandshakeRequest(Cluster.Get(system).SelfAddress.ToString()), timeout);

    /// <summary>
    /// Asks the node at an address for a node id from its cluster; <see cref="NodeIdDecision.NoId"/> if it has none
    /// now.
    /// </summary>
    public static async Task<int> RequestIdAsync(ActorSystem system, Address address, Guid directoryId)
    {
        var request = new NodeIdRequest(directoryId);
        var response = await RequestAsync<NodeIdResponse>(system, address, request, LocalNodeIdentity.IdTimeout * 2);
        return response?.NodeId ?? NodeIdDecision.NoId;
    }

    private static async Task<TResponse?> RequestAsync<TResponse>(
        ActorSystem system, Address address, object request, TimeSpan timeout)
        where TResponse : class
    {
        try
        {
            return await system.ActorSelection(new RootActorPath(address) / "user" / Name)
                .Ask<TResponse>(request, timeout);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return null;
        }
    }
}
