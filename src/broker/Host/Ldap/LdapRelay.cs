using System.Net;
using System.Net.Sockets;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Host.Ldap;

/// <summary>Relays one connection of the LDAP library from a port of 127.0.0.1 to a server.</summary>
/// <remarks>
/// Except on Windows, the library cannot time out a bind, and takes its TLS trust from the machine's <c>ldap.conf</c>.
/// With the relay, the node owns the socket to the server, and applies its own timeouts and certificate validation.
/// </remarks>
internal static class LdapRelay
{
    /// <param name="work">
    /// Runs on a dedicated thread. Receives the local port to connect to, and a callback that resets the read timeout
    /// and must be called after each response.
    /// </param>
    /// <exception cref="IOException">
    /// The server cannot be reached, is not trusted, or does not respond in time.
    /// </exception>
    public static async Task<T> RunAsync<T>(
        LdapServer server, LdapSettings settings, Func<int, Action, T> work, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            timeout.CancelAfter(settings.ConnectTimeout);
            using var socket = new TcpClient();
            socket.Client.TryDisableDelay();
            await socket.ConnectAsync(server.Host, server.Port, timeout.Token);
            await using var serverStream = await OpenStreamAsync(socket, server, timeout.Token);
            using var listener = new TcpListener(IPAddress.Loopback, port: 0);
            listener.Start(backlog: 1);
            var port = ((IPEndPoint)listener.LocalEndpoint).Port;
            timeout.CancelAfter(settings.ReadTimeout);
            var workTask = OwnThreads.Run(() => work(port, () => timeout.CancelAfter(settings.ReadTimeout)));
            await RelayAsync(listener, serverStream, workTask, timeout.Token);
            return await workTask;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && timeout.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new IOException("it does not respond in time", e);
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static async Task<Stream> OpenStreamAsync(
        TcpClient socket, LdapServer server, CancellationToken cancellation)
    {
        if (server.Tls is not { } tls)
        {
            return socket.GetStream();
        }

        return await ClientTls.OpenAsync(socket.GetStream(), server.Host, tls, cancellation);
    }

    /// <summary>
    /// Ends when the work completes, either side closes, or the timeout expires. The library then finds its connection
    /// closed, and reports that.
    /// </summary>
    private static async Task RelayAsync(
        TcpListener listener, Stream serverStream, Task workTask, CancellationToken timeout)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(timeout);
        var copyTask = CopyBothWaysAsync();
        await Task.WhenAny(copyTask, workTask);
        await stopping.CancelAsync();
        await copyTask.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        listener.Stop();

        async Task CopyBothWaysAsync()
        {
            using var library = await listener.AcceptTcpClientAsync(stopping.Token);
            library.Client.TryDisableDelay();
            var libraryStream = library.GetStream();
            Task[] copies =
            [
                libraryStream.CopyToAsync(serverStream, stopping.Token),
                serverStream.CopyToAsync(libraryStream, stopping.Token),
            ];
            await Task.WhenAny(copies);
            await stopping.CancelAsync();
            await Task.WhenAll(copies);
        }
    }
}
