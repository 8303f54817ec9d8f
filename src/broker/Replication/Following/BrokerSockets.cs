using System.Net;
using System.Net.Sockets;

namespace Milena.Replication;

/// <summary>Connects sockets to other brokers so that they fail when the link is cut.</summary>
/// <remarks>
/// TCP doubles its pause with each lost packet: a connection that outlives a cut stays silent afterwards for up to as long as the cut has lasted,
/// and a new one works at once. The other machine's kernel answers all that is waited for here, so a broker that is only slow or paused keeps its
/// connections.
/// </remarks>
internal static class BrokerSockets
{
    private const int ProbeAfterSeconds = 2;
    private const int ProbeIntervalSeconds = 1;
    private const int Probes = 3;
    private const int SilentMs = (ProbeAfterSeconds + (Probes * ProbeIntervalSeconds)) * 1000;

    /// <summary>Linux's TCP_USER_TIMEOUT: how long sent bytes may stay unacknowledged. No probes are sent meanwhile.</summary>
    private const int UserTimeoutOption = 18;

    /// <summary>Enough for one packet to be lost and sent again.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="SocketException">The name is unknown, or its machine refuses the connection or does not answer.</exception>
    public static async Task ConnectAsync(Socket socket, string host, int port, CancellationToken cancellation)
    {
        // A slow name server is no cut link.
        var addresses = await Dns.GetHostAddressesAsync(host, cancellation).ConfigureAwait(false);
        using var limit = new CancellationTokenSource(ConnectTimeout);
        try
        {
            await socket.ConnectAsync(addresses, port, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }

        // Not earlier: .NET cannot try a second address with a socket that has such options.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, ProbeAfterSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, ProbeIntervalSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
        if (OperatingSystem.IsLinux())
        {
            socket.SetRawSocketOption((int)ProtocolType.Tcp, UserTimeoutOption, BitConverter.GetBytes(SilentMs));
        }
    }
}
