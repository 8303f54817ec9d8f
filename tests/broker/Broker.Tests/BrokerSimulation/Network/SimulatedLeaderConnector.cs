using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Connects a broker's fetchers, repairs and coordinators to other brokers.</summary>
internal sealed class SimulatedLeaderConnector(SimulatedCluster cluster, SimulatedProcess process) : ILeaderConnector
{
    public async Task<ILeaderConnection> ConnectAsync(
        int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation)
    {
        var opening = RequestConnection.OpenAsync(cluster.Network, process, cluster.NodeOf(leader).Machine, Port.Kafka);
        var connection = await opening.WaitAsync(cancellation) ?? throw new IOException("Connection refused.");

        // A broker that is starting or paused accepts the connection, and lets this request time out.
        await connection.RequestAsync<ApiVersionsResponse>(
            ApiKey.ApiVersions, CreateHandshake(), timeout, cancellation);
        return connection;
    }

    private static ApiVersionsRequest CreateHandshake() =>
        new() { ClientSoftwareName = "milena", ClientSoftwareVersion = "1" };
}
