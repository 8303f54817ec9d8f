using Akka.Actor;
using Akka.Cluster;
using Milena.Metadata.Controller;

namespace Milena.Host.Membership;

/// <summary>Responds to other nodes that request this node's identity, or the allocation of a node id.</summary>
public sealed class HandshakeActor : ReceiveActor
{
    /// <summary>The actor's name under <c>/user</c>. It must not change, because all versions rely on it.</summary>
    public const string Name = "greeter";

    public HandshakeActor(LocalNodeIdentity self)
    {
        var cluster = Cluster.Get(Context.System);
        Receive<HandshakeRequest>(request => Sender.Tell(self.Respond(cluster, request.Asker)));
        Receive<NodeIdRequest>(request => self.AllocateIdAsync(request.DirectoryId).PipeTo(Sender));
    }

    public static Props Props(LocalNodeIdentity self) => Akka.Actor.Props.Create(() => new HandshakeActor(self));

    /// <summary>Sends a handshake to an address. Returns null if no Milena node responds in time.</summary>
    public static Task<HandshakeResponse?> RequestAsync(ActorSystem system, Address address, TimeSpan timeout) =>
        RequestAsync<HandshakeResponse>(
            system, address, new HandshakeRequest(Cluster.Get(system).SelfAddress.ToString()), timeout);

    /// <summary>
    /// Requests a node id through the cluster member at an address. Returns <see cref="NodeIdDecision.NoId"/> if no id
    /// could be allocated.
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
