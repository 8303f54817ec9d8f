using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Testing;

/// <summary>
/// Wraps a node's replication connections. While the node or the leader is cut off, requests and responses wait until
/// the network is healed, as with TCP retransmission.
/// </summary>
/// <param name="linkOf">The link of the node with that id.</param>
internal sealed class LeaderLink(ILeaderConnector inner, int follower, Func<int, NodeLink> linkOf) : ILeaderConnector
{
    public async Task<ILeaderConnection> ConnectAsync(
        int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation)
    {
        await WaitUntilReachableAsync(leader, timeout, cancellation);
        return new Connection(this, leader, await inner.ConnectAsync(leader, endPoint, timeout, cancellation));
    }

    /// <exception cref="TimeoutException">The network was not healed in time.</exception>
    private async Task WaitUntilReachableAsync(int leader, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            await Task.WhenAll(linkOf(follower).WhenHealed, linkOf(leader).WhenHealed).WaitAsync(timeout, cancellation);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"Node {leader} did not respond within {timeout}.", e);
        }
    }

    private sealed class Connection(LeaderLink link, int leader, ILeaderConnection inner) : ILeaderConnection
    {
        public short VersionOf(ApiKey key) => inner.VersionOf(key);

        public async Task<TResponse> RequestAsync<TResponse>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            await link.WaitUntilReachableAsync(leader, timeout, cancellation);
            var response = await inner.RequestAsync<TResponse>(key, request, timeout, cancellation);
            await link.WaitUntilReachableAsync(leader, timeout, cancellation);
            return response;
        }

        public void WakeUp() => inner.WakeUp();

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
