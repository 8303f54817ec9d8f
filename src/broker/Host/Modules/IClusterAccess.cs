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
    /// Unique in the cluster, and the same after a restart. It also makes the data directory this node's.
    /// </summary>
    /// <exception cref="Configuration.StartupException">The data directory cannot be used.</exception>
    int NodeId { get; }

    ActorSystem System { get; }

    /// <summary>Decides as the brokers do; null where only the brokers know their rules.</summary>
    IAuthorizer? Authorizer { get; }

    /// <summary>
    /// Whether this node reports the metrics of the whole cluster now. Of the brokers, only the quorum's leader does.
    /// </summary>
    bool ReportsForCluster { get; }

    /// <summary>False only if the topic is known not to exist.</summary>
    bool MayHaveTopic(string name);

    /// <summary>A transport for a user or a service, and the bootstrap address on it.</summary>
    (ITransport Transport, string Address) Reach(Requester requester);
}
