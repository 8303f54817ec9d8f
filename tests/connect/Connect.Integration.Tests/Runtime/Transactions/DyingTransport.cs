using Milena.Protocol;
using Milena.Wire;

namespace Milena.Connect.Integration.Tests.Runtime.Transactions;

/// <summary>
/// A transport that simulates killing the client process at a chosen transactional request (InitProducerId, Produce or
/// EndTxn). Later requests hang without reaching a broker.
/// </summary>
/// <param name="steps">The number of transactional requests that succeed before the kill.</param>
/// <param name="arrives">Whether the request at the kill still reaches the broker. Its response is discarded.</param>
internal sealed class DyingTransport(int steps, bool arrives) : ITransport
{
    private readonly TcpTransport _transport = new();
    private readonly TaskCompletionSource _died = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly bool _deliversLastRequest = arrives;
    private int _remainingRequests = steps;

    public Task Died => _died.Task;

    public bool RespondsInOrder => _transport.RespondsInOrder;

    /// <summary>Fails the hanging calls, so that the client can be disposed.</summary>
    public void ReleaseHangingCalls() => _released.TrySetResult();

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        await HangIfDeadAsync(cancellation);
        return new Connection(this, await _transport.ConnectAsync(host, port, clientId, timeout, cancellation));
    }

    public ValueTask DisposeAsync() => _transport.DisposeAsync();

    private async Task HangIfDeadAsync(CancellationToken cancellation)
    {
        if (_died.Task.IsCompleted)
        {
            await _released.Task.WaitAsync(cancellation);
            throw new IOException("The program was killed.");
        }
    }

    private sealed class Connection(DyingTransport transport, IBrokerConnection connection) : IBrokerConnection
    {
        public bool IsClosed => connection.IsClosed;

        public short VersionOf(ApiKey key) => connection.VersionOf(key);

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            await transport.HangIfDeadAsync(cancellation);
            if (key is ApiKey.InitProducerId or ApiKey.Produce or ApiKey.EndTxn
                && Interlocked.Decrement(ref transport._remainingRequests) < 0)
            {
                if (transport._deliversLastRequest)
                {
                    using var response = await connection.AskAsync<T>(key, request, timeout, cancellation);
                }

                transport._died.TrySetResult();
            }

            await transport.HangIfDeadAsync(cancellation);
            return await connection.AskAsync<T>(key, request, timeout, cancellation);
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            connection.TellAsync(key, request, cancellation);

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
