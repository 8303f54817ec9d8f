using System.ComponentModel;
using Akka.Actor;
using Milena.Wire;

namespace Milena.Remoting;

/// <summary>Another name for <see cref="RemotingTransport"/>, for programs written against 0.3.0.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RemotingCarrier : ICarrier
{
    /// <inheritdoc cref="RemotingTransport.DefaultSystemName"/>
    public const string DefaultSystemName = RemotingTransport.DefaultSystemName;

    private readonly RemotingTransport _transport;

    /// <inheritdoc cref="RemotingTransport(string, SessionSettings?)"/>
    public RemotingCarrier(string systemName = DefaultSystemName, SessionSettings? settings = null) =>
        _transport = new(systemName, settings);

    /// <inheritdoc cref="RemotingTransport(ActorSystem, string, SessionSettings?)"/>
    public RemotingCarrier(
        ActorSystem system, string systemName = DefaultSystemName, SessionSettings? settings = null) =>
        _transport = new(system, systemName, settings);

    /// <inheritdoc/>
    public bool AnswersInOrder => _transport.RespondsInOrder;

    /// <inheritdoc/>
    public Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        _transport.ConnectAsync(host, port, clientId, timeout, cancellation);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _transport.DisposeAsync();
}
