using Milena.Protocol;

namespace Milena.Wire;

/// <summary>A transport to the brokers of a cluster: TCP, Akka remoting, or calls within the process.</summary>
public interface ITransport : IAsyncDisposable
{
    /// <summary>
    /// Whether a slow request, such as a fetch that waits for records, delays the responses to later requests of its
    /// connection.
    /// </summary>
    bool RespondsInOrder { get; }

    /// <summary>Opens a connection to a broker.</summary>
    /// <exception cref="IOException">
    /// Nothing listens at the address, or the server is not a broker that supports this transport.
    /// </exception>
    /// <exception cref="TimeoutException">No response came in time.</exception>
    internal Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation);
}

/// <summary>A client's connection to one broker. Any number of requests may be under way.</summary>
/// <remarks>
/// Produce requests take effect in the order in which they are sent, and so do offset commits. Other requests do so
/// only with <see cref="ITransport.RespondsInOrder"/>; without it, a caller that depends on an earlier request must
/// wait for its response. Thread-safe.
/// </remarks>
internal interface IBrokerConnection : IAsyncDisposable
{
    /// <summary>Whether another connection is needed for further requests.</summary>
    bool IsClosed { get; }

    /// <summary>The newest version of an API that both sides know.</summary>
    /// <exception cref="NotSupportedException">They have none in common.</exception>
    short VersionOf(ApiKey key);

    /// <summary>Sends a request and waits for its response.</summary>
    /// <remarks>
    /// After any exception other than <see cref="NotSupportedException"/>, the broker may have handled the request or
    /// may still handle it. The buffers of the request's byte fields must then never be changed or reused.
    /// </remarks>
    /// <exception cref="NotSupportedException">The broker and this program have no version in common.</exception>
    /// <exception cref="IOException">The connection is lost.</exception>
    /// <exception cref="TimeoutException">The response took too long.</exception>
    /// <exception cref="InvalidDataException">The response cannot be read.</exception>
    /// <exception cref="OperationCanceledException">The caller has stopped waiting.</exception>
    Task<Answer<T>> AskAsync<T>(ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where T : IResponseMessage;

    /// <summary>Sends a request that has no response, as a produce request with acks=0.</summary>
    Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation);
}
