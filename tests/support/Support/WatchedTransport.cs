using Milena.Protocol;
using Milena.Wire;

namespace Milena.Support;

/// <summary>A TCP transport that lets a test observe requests and delay responses.</summary>
public sealed class WatchedTransport : ITransport
{
    private readonly TcpTransport _transport = new();

    /// <summary>Is called before a request leaves.</summary>
    public Action<ApiKey, IRequestMessage>? Asking { get; init; }

    /// <summary>The client does not have a response before this has completed.</summary>
    public Func<ApiKey, IRequestMessage, Task>? Responded { get; init; }

    /// <summary>The APIs that the brokers seem not to serve, as if they were Kafka's or older.</summary>
    public IReadOnlyCollection<ApiKey> HiddenApis { get; init; } = [];

    public bool RespondsInOrder => _transport.RespondsInOrder;

    async Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        new Connection(this, await _transport.ConnectAsync(host, port, clientId, timeout, cancellation));

    public ValueTask DisposeAsync() => _transport.DisposeAsync();

    private sealed class Connection(WatchedTransport owner, IBrokerConnection connection) : IBrokerConnection
    {
        public bool IsClosed => connection.IsClosed;

        public short VersionOf(ApiKey key) => owner.HiddenApis.Contains(key)
            ? throw new NotSupportedException($"The broker does not serve {key}.")
            : connection.VersionOf(key);

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            owner.Asking?.Invoke(key, request);
            var response = await connection.AskAsync<T>(key, request, timeout, cancellation);
            await (owner.Responded?.Invoke(key, request) ?? Task.CompletedTask);
            return response;
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            connection.TellAsync(key, request, cancellation);

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
