using System.ComponentModel;

namespace Milena.Wire;

/// <summary>Another name for <see cref="ITransport"/>, for programs written against 0.3.0.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ICarrier : ITransport
{
    /// <inheritdoc cref="ITransport.RespondsInOrder"/>
    bool AnswersInOrder { get; }

    bool ITransport.RespondsInOrder => AnswersInOrder;

    /// <inheritdoc cref="ITransport.ConnectAsync"/>
    new Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation);

    Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        ConnectAsync(host, port, clientId, timeout, cancellation);
}

/// <summary>Another name for <see cref="TcpTransport"/>, for programs written against 0.3.0.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TcpCarrier : ICarrier
{
    private readonly TcpTransport _transport;

    /// <inheritdoc cref="TcpTransport(SecurityOptions?)"/>
    public TcpCarrier(SecurityOptions? security = null) => _transport = new(security);

    /// <inheritdoc cref="TcpTransport(ClientSecurity?)"/>
    public TcpCarrier(ClientSecurity? security) => _transport = new(security);

    /// <inheritdoc/>
    public bool AnswersInOrder => _transport.RespondsInOrder;

    /// <inheritdoc/>
    public Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        _transport.ConnectAsync(host, port, clientId, timeout, cancellation);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _transport.DisposeAsync();
}
