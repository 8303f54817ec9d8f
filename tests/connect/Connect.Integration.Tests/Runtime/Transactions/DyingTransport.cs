using Milena.Protocol;
using Milena.Wire;

namespace Milena.Connect.Integration.Tests.Runtime.Transactions;

/// <summary>
/// The connections of a program that is killed at one of the requests that its transactions are made of. From then on,
/// the brokers hear nothing of it.
/// </summary>
/// <param name="steps">How many such requests there are before that one.</param>
/// <param name="arrives">Whether the broker still gets it, and responds in vain.</param>
internal sealed class DyingTransport(int steps, bool arrives) : ITransport
{
    private readonly TcpTransport _transport = new();
    private readonly TaskCompletionSource _died = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _buried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly bool _arrives = arrives;
    private int _left = steps;

    public Task Died => _died.Task;

    public bool RespondsInOrder => _transport.RespondsInOrder;

    /// <summary>Releases the calls that wait, so that the objects of the program can be disposed.</summary>
    public void Bury() => _buried.TrySetResult();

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
            await _buried.Task.WaitAsync(cancellation);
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
                && Interlocked.Decrement(ref transport._left) < 0)
            {
                if (transport._arrives)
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
