using System.Collections.Concurrent;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// Sends requests to other brokers on behalf of this broker's coordinators and their clients. Connections are pooled,
/// and each carries one request at a time.
/// </summary>
/// <remarks>
/// Thread-safe. A slow request delays other requests only when all connections to its broker are in use.
/// </remarks>
public sealed class BrokerRequests(ReplicaHost replicas, ILeaderConnector connector) : IAsyncDisposable
{
    private const int ConnectionsPerBroker = 16;

    private readonly ConcurrentDictionary<int, Peer> _peers = new();
    private volatile bool _isDisposed;

    private sealed class Peer
    {
        public SemaphoreSlim Slots { get; } = new(ConnectionsPerBroker);

        /// <summary>
        /// The idle connections, most recently used first, so that a broker that is seldom asked needs few connections.
        /// </summary>
        public ConcurrentStack<(ILeaderConnection Connection, long BrokerEpoch)> Idle { get; } = new();
    }

    /// <summary>
    /// Whether an exception of <see cref="RequestAsync"/> means that no response came. The request may still have taken
    /// effect.
    /// </summary>
    public static bool IsNoResponse(Exception exception) =>
        exception is IOException or TimeoutException or InvalidDataException;

    /// <exception cref="IOException">The broker cannot be reached.</exception>
    /// <exception cref="TimeoutException">The broker did not respond in time.</exception>
    /// <exception cref="InvalidDataException">
    /// The response cannot be parsed, or the broker does not support the request.
    /// </exception>
    public async Task<TResponse> RequestAsync<TResponse>(
        int broker, IRequestMessage<TResponse> request, TimeSpan timeout, CancellationToken cancellation)
        where TResponse : IResponseMessage
    {
        var key = (ApiKey)ApiCatalog.KeyOf(request);
        var peer = _peers.GetOrAdd(broker, _ => new Peer());
        await peer.Slots.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var registration = replicas.BrokerOf(broker);
            var endPoint = registration?.EndPoint(replicas.Settings.ListenerName)
                ?? throw new IOException(
                    $"Broker {broker} is not registered with a listener {replicas.Settings.ListenerName}.");
            var connection = await TakeIdleConnectionAsync(peer, registration.Epoch).ConfigureAwait(false)
                ?? await connector.ConnectAsync(broker, endPoint, timeout, cancellation).ConfigureAwait(false);
            var isReusable = false;
            try
            {
                var response =
                    await connection.RequestAsync<TResponse>(key, request, timeout, cancellation).ConfigureAwait(false);
                isReusable = true;
                return response;
            }
            finally
            {
                if (isReusable && !_isDisposed)
                {
                    peer.Idle.Push((connection, registration.Epoch));
                }
                else
                {
                    await connection.DisposeAsync().ConfigureAwait(false);
                }
            }
        }
        finally
        {
            peer.Slots.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        foreach (var peer in _peers.Values)
        {
            while (peer.Idle.TryPop(out var idle))
            {
                await idle.Connection.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Takes an idle connection of the broker's current registration. A restarted broker has closed the older
    /// connections, and may have a new address.
    /// </summary>
    private static async Task<ILeaderConnection?> TakeIdleConnectionAsync(Peer peer, long brokerEpoch)
    {
        while (peer.Idle.TryPop(out var idle))
        {
            if (idle.BrokerEpoch == brokerEpoch)
            {
                return idle.Connection;
            }

            await idle.Connection.DisposeAsync().ConfigureAwait(false);
        }

        return null;
    }
}
