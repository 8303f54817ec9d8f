using Akka.Actor;
using Milena.Security;
using Milena.Wire;

namespace Milena.Host.Modules;

/// <summary>
/// How a node's services reach the cluster: through the node's own broker, or over TCP if it has none.
/// </summary>
public interface IClusterAccess
{
    string ClusterId { get; }

    /// <summary>
    /// The node's id, unique in the cluster and stable across restarts. On a node without a broker, the first access
    /// also locks the data directory.
    /// </summary>
    /// <exception cref="Configuration.StartupException">The data directory cannot be used.</exception>
    int NodeId { get; }

    ActorSystem System { get; }

    /// <summary>The authorizer that the brokers use; null if this node has no access to their ACLs.</summary>
    IAuthorizer? Authorizer { get; }

    /// <summary>
    /// Whether this node reports the metrics of the whole cluster now. Of the brokers, only the quorum's leader does.
    /// </summary>
    bool ReportsForCluster { get; }

    /// <summary>False only if the topic is known not to exist.</summary>
    bool MayHaveTopic(string name);

    /// <summary>Returns the transport and bootstrap address for a client that acts as a user or a service.</summary>
    (ITransport Transport, string Address) Reach(Requester requester);
}
