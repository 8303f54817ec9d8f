using System.Net.Sockets;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Faults.Nodes;

/// <summary>
/// Asks nodes in Kafka's protocol. Each request has a connection of its own, since any node may be gone by the next
/// one.
/// </summary>
public sealed class ClusterClient(IReadOnlyList<NodeProcess> nodes)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Asks one node after the other until one responds.</summary>
    /// <exception cref="TimeoutException">None does.</exception>
    public TResponse RequestAny<TResponse>(ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        TResponse? response = null;
        Wait.Until(
            () =>
            {
                response = Enumerable.Range(1, nodes.Count)
                    .Select(id => TryRequest<TResponse>(id, key, version, request))
                    .FirstOrDefault(item => item is not null);
                return response is not null;
            },
            Timeout,
            () => $"a node answers {key}");
        return response!;
    }

    /// <param name="id">A node's id, from 1; -1 where there is none to ask.</param>
    /// <returns>Null where the node does not respond: it may be down, paused, or about to be.</returns>
    public TResponse? TryRequest<TResponse>(int id, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        if (id <= 0 || nodes[id - 1] is not { IsRunning: true } node)
        {
            return null;
        }

        try
        {
            using var client = new WireClient(node.Host, node.Port, ResponseTimeout);
            return client.Ask(key, version, request) as TResponse;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }
}
