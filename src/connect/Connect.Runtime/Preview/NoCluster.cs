using Milena.Wire;

namespace Milena.Connect.Runtime;

/// <summary>A preview has no cluster: what needs one says so.</summary>
internal sealed class NoCluster : ICarrier
{
    public bool AnswersInOrder => true;

    public Task<IBrokerConnection> ConnectAsync(string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        Task.FromException<IBrokerConnection>(new IOException("A preview runs without a cluster."));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
