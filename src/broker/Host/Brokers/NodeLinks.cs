using Milena.Metadata.Quorum;
using Milena.Replication;

namespace Milena.Host;

/// <summary>
/// Wrappers around the connections to other nodes, for tests that cut nodes off. Akka's connections are controlled
/// through its settings.
/// </summary>
/// <param name="Quorum">Around the metadata quorum's connections.</param>
/// <param name="Leaders">Around the connections by which this node follows partitions.</param>
internal sealed record NodeLinks(
    Func<IQuorumTransport, IQuorumTransport> Quorum, Func<ILeaderConnector, ILeaderConnector> Leaders)
{
    public static NodeLinks Direct { get; } = new(transport => transport, connector => connector);
}
