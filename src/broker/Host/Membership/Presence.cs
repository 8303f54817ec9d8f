using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Milena.Metadata.Image;
using Milena.Host.Configuration;

namespace Milena.Host.Membership;

/// <summary>Akka addresses of nodes.</summary>
internal static class NodeAddress
{
    public const string SystemName = "milena";

    // Kafka's numbers of the protocols that brokers register for their cluster listener.
    private const short PlaintextProtocol = 0;
    private const short SslProtocol = 1;
    private const short SaslProtocol = 2;

    /// <summary>The protocol that a node registers. Only that of <c>milena.cluster-tls</c> changes its address.</summary>
    public static short ProtocolOf(NodeConfiguration configuration) => configuration switch
    {
        { ClusterTls: true } => SslProtocol,
        { HasClusterLogin: true } => SaslProtocol,
        _ => PlaintextProtocol,
    };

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

    public static bool NeedsLogin(BrokerRegistration broker) =>
        broker.EndPoint(BrokerEndPoint.ClusterListener) is { SecurityProtocol: not PlaintextProtocol };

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

/// <summary>Which Akka members this node reaches.</summary>
/// <remarks>
/// Gossip about unreachable members counts only for members that this node does not monitor itself. When the link
/// between two nodes is cut, each reports the other as unreachable, and a leader that reaches both must keep both.
/// </remarks>
internal sealed class Presence(Cluster cluster)
{
    private readonly ClusterEvent.CurrentClusterState _state = cluster.State;

    /// <summary>The other members that heartbeats do not reach.</summary>
    public IEnumerable<UniqueAddress> Unreachable => ActiveMembers
        .Where(member => member.Address != cluster.SelfAddress && !HasHeartbeats(member))
        .Select(member => member.UniqueAddress);

    private IEnumerable<Member> ActiveMembers => _state.Members.Where(
        member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed));

    /// <summary>Whether the broker's registered Akka address is reachable.</summary>
    public bool IsReachable(BrokerRegistration broker)
    {
        var address = NodeAddress.Of(broker);
        // This node always reaches itself, also before it is in a cluster.
        return address == cluster.SelfAddress
            || ActiveMembers.Any(member => member.Address == address && HasHeartbeats(member));
    }

    /// <summary>Whether the broker is a member that heartbeats do not reach.</summary>
    public bool IsLost(BrokerRegistration broker)
    {
        var address = NodeAddress.Of(broker);
        return Unreachable.Any(member => member.Address == address);
    }

    /// <summary>Whether the broker is reachable, and this node does not know that only from gossip.</summary>
    public bool IsHeardDirectly(BrokerRegistration broker)
    {
        var address = NodeAddress.Of(broker);
        return address == cluster.SelfAddress || (address is not null && IsMonitored(address) && IsReachable(broker));
    }

    /// <summary>Whether this node exchanges heartbeats with the address itself. In a large cluster, few do.</summary>
    public bool IsMonitored(Address address) => cluster.FailureDetector.IsMonitoring(address);

    private bool HasHeartbeats(Member member) => IsMonitored(member.Address)
        ? cluster.FailureDetector.IsAvailable(member.Address)
        : _state.Unreachable.All(unreachable => unreachable.Address != member.Address);
}
