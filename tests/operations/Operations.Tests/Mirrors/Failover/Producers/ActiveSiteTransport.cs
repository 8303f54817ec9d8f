using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>Routes every connection to the active cluster, like a DNS name that is repointed at a cutover.</summary>
internal sealed class ActiveSiteTransport(Deployment deployment) : ITransport
{
    public bool RespondsInOrder => true;

    public static MilenaClient Connect(Deployment deployment) =>
        MilenaClient.Connect(new ActiveSiteTransport(deployment), deployment.Active.Address, Site.Options);

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        var site = deployment.Active;
        return new Connection(await site.OpenConnectionAsync(), () => deployment.Active != site);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private sealed class Connection(IBrokerConnection connection, Func<bool> hasMoved) : IBrokerConnection
    {
        public bool IsClosed => connection.IsClosed || hasMoved();

        public short VersionOf(ApiKey key) => connection.VersionOf(key);

        public Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage => hasMoved()
            ? Task.FromException<Answer<T>>(new IOException("The address has moved."))
            : connection.AskAsync<T>(key, request, timeout, cancellation);

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            connection.TellAsync(key, request, cancellation);

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
