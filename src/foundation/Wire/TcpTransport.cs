namespace Milena.Wire;

/// <summary>Reaches brokers over TCP, as every Kafka client does.</summary>
public sealed class TcpTransport : ITransport
{
    private readonly ClientSecurity? _security;

    /// <summary>Creates a transport. It opens no connection yet.</summary>
    /// <param name="security">Null for plain connections without a login.</param>
    /// <exception cref="FormatException">A store of certificates cannot be read. The message names it.</exception>
    public TcpTransport(SecurityOptions? security = null)
        : this(security is null ? null : new ClientSecurity(security))
    {
    }

    /// <summary>
    /// Uses a <see cref="ClientSecurity"/> that several transports can share, so that certificates are read once.
    /// </summary>
    public TcpTransport(ClientSecurity? security) => _security = security;

    /// <inheritdoc/>
    public bool RespondsInOrder => true;

    Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        ConnectAsync(host, port, clientId, timeout, cancellation);

    /// <inheritdoc cref="ITransport.ConnectAsync"/>
    internal async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        await WireConnection.ConnectAsync(host, port, clientId, timeout, cancellation, _security).ConfigureAwait(false);

    /// <summary>Does nothing: each connection is closed by its owner.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
