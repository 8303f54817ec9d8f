using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Host.Configuration;

namespace Milena.Host.Membership;

/// <summary>Akka addresses of nodes.</summary>
internal static class NodeAddress
{
    public const string SystemName = "milena";

    /// <summary>Kafka's number for the SSL protocol, which brokers register for their cluster listener.</summary>
    private const short SslProtocol = 1;

    /// <summary>The address of a node that the configuration names.</summary>
    public static Address Of(HostPort address, NodeConfiguration configuration) =>
        Of(address.Host, address.Port, configuration.ClusterTls);

    /// <param name="host">
    /// A host name or address. IPv6 addresses get brackets, because Akka writes them so and compares addresses as
    /// strings.
    /// </param>
    public static Address Of(string host, int port, bool tls = false)
    {
        if (IPAddress.TryParse(host, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6)
        {
            host = $"[{address}]";
        }

        var protocol = tls ? "akka.ssl.tcp" : "akka.tcp";
        return new Address(protocol, SystemName, host, port);
    }

    /// <summary>Returns a broker's Akka address; null if the broker registered no cluster listener.</summary>
    public static Address? Of(BrokerRegistration broker)
    {
        if (broker.EndPoint(BrokerEndPoint.ClusterListener) is not { } endPoint)
        {
            return null;
        }

        return Of(endPoint.Host, endPoint.Port, tls: endPoint.SecurityProtocol == SslProtocol);
    }
}

/// <summary>
/// A snapshot of the Akka members that this node reaches, and of the nodes whose quorum traffic it receives as the
/// leader.
/// </summary>
/// <remarks>
/// Gossip about unreachable members counts only for members that this node does not monitor itself. When the link
/// between two nodes is cut, each reports the other as unreachable, and a leader that reaches both must keep both.
/// Heartbeats are enough to prove that a node is present. A node counts as absent only if its quorum traffic has
/// stopped too, because the fault may be limited to the heartbeat connection.
/// </remarks>
internal sealed class Presence
{
    private readonly HashSet<Address> _reachable = [];
    private readonly HashSet<UniqueAddress> _unreachable = [];
    private readonly QuorumStatus _quorum;

    private Presence(Cluster cluster, QuorumStatus quorum)
    {
        _quorum = quorum;
        var state = cluster.State;
        var activeMembers = state.Members
            .Where(member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed));
        foreach (var member in activeMembers)
        {
            if (IsMemberReachable(cluster, state, member.Address))
            {
                _reachable.Add(member.Address);
            }
            else if (member.Address != cluster.SelfAddress)
            {
                _unreachable.Add(member.UniqueAddress);
            }
        }

        // This node always reaches itself, also before it is in a cluster.
        _reachable.Add(cluster.SelfAddress);
    }

    /// <summary>Members that heartbeats do not reach, regardless of quorum traffic.</summary>
    public IReadOnlySet<UniqueAddress> Unreachable => _unreachable;

    public static Presence SeenFrom(ActorSystem system, QuorumStatus quorum) => new(Cluster.Get(system), quorum);

    /// <summary>Whether the broker's registered Akka address is reachable.</summary>
    public bool IsReachable(BrokerRegistration broker) =>
        NodeAddress.Of(broker) is { } address && _reachable.Contains(address);

    /// <summary>
    /// Whether the broker is missing from both heartbeats and quorum traffic. Quorum traffic is matched by id alone, so
    /// this does not identify a particular registration.
    /// </summary>
    /// <param name="quorumSilence">How long the broker may have sent no quorum request.</param>
    /// <param name="isReplaced">
    /// Whether a newer broker has registered the same address. Heartbeats from that address are then ignored.
    /// </param>
    public bool IsAbsent(BrokerRegistration broker, TimeSpan quorumSilence, bool isReplaced = false)
    {
        var hasHeartbeats = !isReplaced && IsReachable(broker);
        return !hasHeartbeats && !_quorum.HasContactWith(broker.Id, quorumSilence);
    }

    private static bool IsMemberReachable(Cluster cluster, ClusterEvent.CurrentClusterState state, Address address)
    {
        var detector = cluster.FailureDetector;
        if (detector.IsMonitoring(address))
        {
            return detector.IsAvailable(address);
        }

        return state.Unreachable.All(member => member.Address != address);
    }
}
