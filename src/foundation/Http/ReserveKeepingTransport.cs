using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Milena.Platform;

namespace Milena.Http;

/// <summary>
/// Kestrel's sockets, which leave new connections in the backlog while the <see cref="DescriptorReserve"/> is short.
/// </summary>
internal sealed class ReserveKeepingTransport(SocketTransportFactory sockets, int reserve) : IConnectionListenerFactory
{
    public static void AddTo(IServiceCollection services, HttpApi api)
    {
        var reserve = api.IsOfBroker ? DescriptorReserve.Minimum : DescriptorReserve.Full;
        services.RemoveAll<IConnectionListenerFactory>();
        services.AddSingleton<SocketTransportFactory>();
        services.AddSingleton<IConnectionListenerFactory>(
            provider => new ReserveKeepingTransport(provider.GetRequiredService<SocketTransportFactory>(), reserve));
    }

    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken), reserve);

    private sealed class Listener(IConnectionListener socket, int reserve) : IConnectionListener
    {
        private volatile bool _isUnbound;

        public EndPoint EndPoint => socket.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            // Kestrel ends an accept by unbinding, and not by the token.
            while (!_isUnbound && !DescriptorReserve.TryRestore(reserve))
            {
                await Task.Delay(DescriptorReserve.RetryInterval, cancellationToken);
            }

            return await socket.AcceptAsync(cancellationToken);
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            _isUnbound = true;
            return socket.UnbindAsync(cancellationToken);
        }

        public ValueTask DisposeAsync() => socket.DisposeAsync();
    }
}
