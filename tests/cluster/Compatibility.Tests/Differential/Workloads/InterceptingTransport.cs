using Milena.Protocol;
using Milena.Wire;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>TCP connections whose responses a test may inspect and change before the client gets them.</summary>
public sealed class InterceptingTransport(Action<IResponseMessage> intercept) : ITransport
{
    private readonly TcpTransport _transport = new();

    public bool RespondsInOrder => _transport.RespondsInOrder;

    async Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        new Connection(await _transport.ConnectAsync(host, port, clientId, timeout, cancellation), intercept);

    public ValueTask DisposeAsync() => _transport.DisposeAsync();

    private sealed class Connection(IBrokerConnection connection, Action<IResponseMessage> intercept)
        : IBrokerConnection
    {
        public bool IsClosed => connection.IsClosed;

        public short VersionOf(ApiKey key) => connection.VersionOf(key);

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            var response = await connection.AskAsync<T>(key, request, timeout, cancellation);
            intercept(response.Message);
            return response;
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            connection.TellAsync(key, request, cancellation);

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
