using Milena.Protocol;
using Milena.Wire;

namespace Milena.Host.Remote;

/// <summary>Remembers the first cluster that it reaches, and rejects brokers of any other. Thread-safe.</summary>
/// <remarks>
/// Without this check, the services would not notice if another cluster took over the address, and would write their
/// schemas and results into the wrong cluster.
/// </remarks>
internal sealed class PinnedTransport(ITransport inner, NodeTerminator terminator) : ITransport
{
    private string? _clusterId;

    public bool RespondsInOrder => inner.RespondsInOrder;

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        var connection = await inner.ConnectAsync(host, port, clientId, timeout, cancellation);
        try
        {
            var request = new MetadataRequest { Topics = [], AllowAutoTopicCreation = false };
            using var response =
                await connection.AskAsync<MetadataResponse>(ApiKey.Metadata, request, timeout, cancellation);
            PinOrVerifyClusterId($"{host}:{port}", response.Message.ClusterId);
            return connection;
        }
        catch (NotSupportedException e)
        {
            await connection.DisposeAsync();
            throw new IOException(
                $"{host}:{port} does not serve Metadata requests. If that is a controller's port, name a broker's instead.",
                e);
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Does nothing: all clients of the node share this transport, and each closes its own connections.
    /// </summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private void PinOrVerifyClusterId(string address, string? clusterId)
    {
        if (clusterId is null)
        {
            return;
        }

        var pinnedId = Interlocked.CompareExchange(ref _clusterId, clusterId, null);
        if (pinnedId is not null && pinnedId != clusterId)
        {
            var reason = $"{address} belongs to the cluster {clusterId}, and this node's services have the state of the cluster {pinnedId}. "
                + "Start the node again to use the new cluster.";
            terminator.Fail(reason);
            throw new IOException(reason);
        }
    }
}
