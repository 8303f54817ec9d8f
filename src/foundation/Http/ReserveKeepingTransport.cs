using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Milena.Platform;

namespace Milena.Http;

/// <summary>
/// Wraps Kestrel's socket transport to stop accepting connections while file descriptors are scarce. New connections
/// wait in the listen backlog until the <see cref="DescriptorReserve"/> is restored.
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
            // Kestrel stops a pending accept by unbinding the listener, not by cancelling the token.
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
