using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Replication;

/// <summary>
/// Opens connections to leaders. A node has one connector, so that cutting it off from another node affects all its
/// connections at once.
/// </summary>
public interface ILeaderConnector
{
    /// <exception cref="IOException">The leader cannot be reached.</exception>
    /// <exception cref="TimeoutException">
    /// The leader's machine accepted the connection, but the leader did not respond in time.
    /// </exception>
    Task<ILeaderConnection> ConnectAsync(
        int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation);
}

/// <summary>A follower's own connection to one leader. One request at a time.</summary>
public interface ILeaderConnection : IAsyncDisposable
{
    /// <summary>
    /// Whether the operating system reports the connection as closed, even if no request has failed yet. Thread-safe.
    /// </summary>
    bool IsClosed => false;

    /// <summary>The highest version that both sides know.</summary>
    /// <exception cref="InvalidDataException">They have no version in common.</exception>
    short VersionOf(ApiKey key);

    /// <summary>
    /// Sends a request and waits for the response, whose record bytes are valid until the next request.
    /// </summary>
    /// <exception cref="IOException">The connection is lost; it cannot be used again.</exception>
    /// <exception cref="TimeoutException">No response came in time; it cannot be used again.</exception>
    /// <exception cref="InvalidDataException">The response cannot be read; it cannot be used again.</exception>
    Task<TResponse> RequestAsync<TResponse>(
        ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where TResponse : IResponseMessage;

    /// <summary>
    /// Like <see cref="RequestAsync"/> for each request, but a connection may send them all before it reads a response.
    /// </summary>
    /// <param name="requests">Together they must fit into a socket's buffer.</param>
    async Task<List<TResponse>> RequestAllAsync<TResponse>(
        ApiKey key, IReadOnlyList<IRequestMessage> requests, TimeSpan timeout, CancellationToken cancellation)
        where TResponse : IResponseMessage
    {
        var responses = new List<TResponse>();
        foreach (var request in requests)
        {
            responses.Add(await RequestAsync<TResponse>(key, request, timeout, cancellation).ConfigureAwait(false));
        }

        return responses;
    }

    /// <summary>
    /// Makes the leader complete the running fetch without waiting for more records. Does nothing if no fetch is
    /// running. May be called concurrently with the fetch, and does not block.
    /// </summary>
    void WakeUp();
}
