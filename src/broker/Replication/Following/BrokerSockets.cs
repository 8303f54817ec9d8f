using System.Net;
using System.Net.Sockets;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Replication;

/// <summary>Connects sockets to other brokers, with options that make them fail quickly when the link is cut.</summary>
/// <remarks>
/// TCP doubles its retransmission pause with each lost packet. A connection that survives an outage can therefore stay
/// silent for as long again, while a new connection works at once. The other machine's kernel sends all
/// acknowledgements that these timeouts wait for, so a broker that is only slow or paused keeps its connections.
/// </remarks>
internal static class BrokerSockets
{
    private const int ProbeAfterSeconds = 2;
    private const int ProbeIntervalSeconds = 1;
    private const int ProbeCount = 3;
    private const byte Established = 1;
    private const byte Closed = 7;

    /// <summary>
    /// Linux's TCP_USER_TIMEOUT: how long sent bytes may stay unacknowledged. No probes are sent meanwhile.
    /// </summary>
    private const int UserTimeoutOption = 18;

    /// <summary>Long enough for one TCP retransmission.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="SocketException">
    /// The name is unknown, or its machine refuses the connection or does not respond.
    /// </exception>
    public static async Task ConnectAsync(
        Socket socket, string host, int port, FailureTimeouts timeouts, CancellationToken cancellation)
    {
        // Resolve the name outside the connect timeout, because a slow name server does not mean that the link is cut.
        var addresses = await Dns.GetHostAddressesAsync(host, cancellation).ConfigureAwait(false);
        using var abort = new CancellationTokenSource();
        using var connectTimeout = new CancellationTokenSource(timeouts.ForSilence(ConnectTimeout));
        using var registration = connectTimeout.Token.Register(AbortUnlessConnected);
        try
        {
            await socket.ConnectAsync(addresses, port, abort.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (abort.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }

        var probeAfterSeconds =
            (int)Math.Ceiling(timeouts.ForSilence(TimeSpan.FromSeconds(ProbeAfterSeconds)).TotalSeconds);
        var userTimeoutMs = (probeAfterSeconds + (ProbeCount * ProbeIntervalSeconds)) * 1000;
        // Set the options only after connecting: .NET cannot try a second address with a socket that has them.
        socket.TryEnableKeepAlive();
        socket.TrySetOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, probeAfterSeconds);
        socket.TrySetOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, ProbeIntervalSeconds);
        socket.TrySetOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, ProbeCount);
        socket.TrySetLinuxTcpOption(UserTimeoutOption, userTimeoutMs);

        // A busy process may run the timer before it learns of a connection that the kernel made long ago.
        void AbortUnlessConnected()
        {
            if (ReadTcpState(socket) != Established)
            {
                abort.Cancel();
            }
        }
    }

    /// <summary>
    /// Whether either side has closed a connection. It reads no data, so it may run beside a read. Always false outside
    /// Linux.
    /// </summary>
    public static bool IsClosed(Socket socket) => ReadTcpState(socket) is not (null or Established);

    /// <returns>Linux's number for the connection's state; null where the system does not tell.</returns>
    private static byte? ReadTcpState(Socket socket)
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        // The first byte of TCP_INFO is the connection's state.
        const int tcpInfo = 11;
        Span<byte> state = stackalloc byte[1];
        try
        {
            var bytesRead = socket.GetRawSocketOption((int)ProtocolType.Tcp, tcpInfo, state);
            return bytesRead == 1 ? state[0] : null;
        }
        catch (ObjectDisposedException)
        {
            return Closed;
        }
        catch (SocketException)
        {
            // Some sandboxes lack the option.
            return null;
        }
    }
}
