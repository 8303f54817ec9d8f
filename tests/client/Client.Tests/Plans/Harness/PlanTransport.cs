using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client.Tests.Plans;

/// <summary>Measures request timeouts in virtual time, and loses its connections when its member is killed.</summary>
internal sealed class PlanTransport(ITransport inner, VirtualClock clock, CancellationToken killed) : ITransport
{
    private static readonly TimeSpan RealTimeout = TimeSpan.FromHours(1);

    public bool RespondsInOrder => inner.RespondsInOrder;

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        ThrowIfKilled(killed);
        var connection = await inner.ConnectAsync(host, port, clientId, RealTimeout, cancellation);
        return new Connection(connection, clock, killed);
    }

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private static void ThrowIfKilled(CancellationToken killed)
    {
        if (killed.IsCancellationRequested)
        {
            throw new IOException("The plan has killed this member.");
        }
    }

    private sealed class Connection(IBrokerConnection inner, VirtualClock clock, CancellationToken killed)
        : IBrokerConnection
    {
        public bool IsClosed => inner.IsClosed;

        public short VersionOf(ApiKey key) => inner.VersionOf(key);

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            ThrowIfKilled(killed);

            // Other requests may wait for the quorum or for replication, which run in real time.
            var isLongPoll = key is ApiKey.Fetch or ApiKey.ShareFetch or ApiKey.JoinGroup or ApiKey.SyncGroup;
            using var hold = isLongPoll ? null : clock.Hold();
            return await inner.AskAsync<T>(key, request, RealTimeout, cancellation)
                .WaitAsync(timeout, clock, CancellationToken.None)
                .ConfigureAwait(false);
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation)
        {
            ThrowIfKilled(killed);
            return inner.TellAsync(key, request, cancellation);
        }

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
