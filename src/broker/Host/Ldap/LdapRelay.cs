using System.Net;
using System.Net.Sockets;
using Milena.Model;
using Milena.Wire;

namespace Milena.Host.Ldap;

/// <summary>Carries one connection of the LDAP library from a port of 127.0.0.1 to a server.</summary>
/// <remarks>
/// Outside of Windows the library cannot time out a login, and trusts what the machine's <c>ldap.conf</c> says. With the socket in the node's
/// hands, each wait has an end, and certificates are checked as everywhere else.
/// </remarks>
internal static class LdapRelay
{
    /// <param name="work">Gets the port, and an action to call after each response, which starts the timeout again. Runs on a thread of its
    /// own.</param>
    /// <exception cref="IOException">The server cannot be reached, is not trusted, or does not respond in time.</exception>
    public static async Task<T> RunAsync<T>(LdapServer server, LdapSettings settings, Func<int, Action, T> work, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            limit.CancelAfter(settings.ConnectTimeout);
            using var socket = new TcpClient();
            socket.Client.TryDisableDelay();
            await socket.ConnectAsync(server.Host, server.Port, limit.Token);
            await using var far = server.Tls is { } tls
                ? await ClientTls.OpenAsync(socket.GetStream(), server.Host, tls, limit.Token)
                : socket.GetStream();
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start(1);
            var port = ((IPEndPoint)listener.LocalEndpoint).Port;
            limit.CancelAfter(settings.ReadTimeout);
            var working = OwnThreads.Run(() => work(port, () => limit.CancelAfter(settings.ReadTimeout)));
            await RelayAsync(listener, far, working, limit.Token);
            return await working;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && limit.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new IOException("it does not respond in time", e);
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Ends when the work, either side or the time does. The library then finds its connection closed, and reports that.</summary>
    private static async Task RelayAsync(TcpListener listener, Stream far, Task working, CancellationToken limit)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(limit);
        var carrying = CopyAsync();
        await Task.WhenAny(carrying, working);
        await ending.CancelAsync();
        await carrying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        listener.Stop();

        async Task CopyAsync()
        {
            using var near = await listener.AcceptTcpClientAsync(ending.Token);
            near.Client.TryDisableDelay();
            var stream = near.GetStream();
            Task[] copies = [stream.CopyToAsync(far, ending.Token), far.CopyToAsync(stream, ending.Token)];
            await Task.WhenAny(copies);
            await ending.CancelAsync();
            await Task.WhenAll(copies);
        }
    }
}
