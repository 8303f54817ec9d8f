using Milena.Metadata.Quorum;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The quorum's port, and its connections to the other replicas: one request at a time on each.</summary>
internal sealed class SimulatedQuorumTransport(SimulatedCluster cluster, SimulatedProcess process) : IQuorumTransport
{
    private readonly RequestServer _server = new(process, Port.Quorum);
    private readonly List<(string Host, RequestConnection Connection)> _idleConnections = [];

    public event Action<QuorumPeer>? Rejected;

    public void Serve(QuorumRequestHandler handler) => _server.Open(new Dispatcher(handler));

    public async Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
    {
        try
        {
            return await ConnectAndSendAsync(to, request, timeout).WaitAsync(timeout, process.Clock);
        }
        catch (Exception error) when (error is IOException or TimeoutException)
        {
            return null;
        }
    }

    public ValueTask DisposeAsync()
    {
        _server.Close();
        return ValueTask.CompletedTask;
    }

    private async Task<IResponseMessage?> ConnectAndSendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
    {
        var target = cluster.Nodes.First(node => node.HostName == to.Host).Machine;
        var connection = TakeIdleConnection(to.Host)
            ?? await RequestConnection.OpenAsync(cluster.Network, process, target, Port.Quorum);
        if (connection is null)
        {
            Rejected?.Invoke(to);
            return null;
        }

        var response = await connection.TryRequestAsync(request, timeout);
        _idleConnections.Add((to.Host, connection));
        return response;
    }

    private RequestConnection? TakeIdleConnection(string host)
    {
        _idleConnections.RemoveAll(idle => idle.Connection.IsClosed);
        var index = _idleConnections.FindIndex(idle => idle.Host == host);
        if (index < 0)
        {
            return null;
        }

        var connection = _idleConnections[index].Connection;
        _idleConnections.RemoveAt(index);
        return connection;
    }

    private sealed class Dispatcher(QuorumRequestHandler handler) : IRequestDispatcher
    {
        public bool Serves(short apiKey, short apiVersion) => QuorumApis.Serves(apiKey, apiVersion);

        public bool MayOverlap(short earlierApiKey, short laterApiKey) => false;

        public async ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request) =>
            await handler(request, CancellationToken.None)
            ?? throw new CloseConnectionException("the quorum has no response");

        public IResponseMessage UnsupportedApiVersions() => QuorumApis.Versions(Model.ErrorCode.UnsupportedVersion);
    }
}
