using Milena.Wire;

namespace Milena.Connect.Runtime;

/// <summary>The transport of a preview, which has no cluster: every connection fails with that message.</summary>
internal sealed class NoCluster : ITransport
{
    public bool RespondsInOrder => true;

    public Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        Task.FromException<IBrokerConnection>(new IOException("A preview runs without a cluster."));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
