using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Handles a request from another replica.</summary>
/// <returns>The response, or null to close the connection without responding.</returns>
public delegate Task<IResponseMessage?> QuorumRequestHandler(IRequestMessage request, CancellationToken stopping);

/// <summary>
/// Carries requests between replicas. A lost message is no error here: the quorum retries what it needs.
/// </summary>
public interface IQuorumTransport : IAsyncDisposable
{
    /// <summary>Starts accepting requests. The handler may be called concurrently.</summary>
    void Serve(QuorumRequestHandler handler);

    /// <summary>
    /// A peer refused a connection, so its process has ended. Raised on any thread, for each attempt.
    /// </summary>
    event Action<QuorumPeer>? Rejected;

    /// <summary>Never throws or blocks, and raises no event on the calling thread.</summary>
    /// <returns>Null when the peer was not reached, or did not respond within <paramref name="timeout"/>.</returns>
    Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout);
}
