using Milena.Metadata.Quorum;
using Milena.Replication;

namespace Milena.Host;

/// <summary>
/// Wrappers around the connections to other nodes, for tests that cut nodes off. Akka's connections are controlled
/// through its settings.
/// </summary>
/// <param name="Quorum">Wraps the transport of the metadata quorum.</param>
/// <param name="Leaders">Wraps the connector that followers use to reach partition leaders.</param>
internal sealed record NodeLinks(
    Func<IQuorumTransport, IQuorumTransport> Quorum, Func<ILeaderConnector, ILeaderConnector> Leaders)
{
    public static NodeLinks Direct { get; } = new(transport => transport, connector => connector);
}
