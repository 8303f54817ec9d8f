using System.Net;
using System.Net.Sockets;
using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class SocketOptionsTests
{
    private const int UnknownOption = 9999;

    [Fact]
    public void Setting_unsupported_options_fails_without_breaking_the_connection()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = SocketOptions.CreateWithoutDelay();
        socket.Connect(listener.LocalEndpoint);
        using var peer = listener.AcceptTcpClient();

        Assert.False(socket.TrySetOption(SocketOptionLevel.Tcp, (SocketOptionName)UnknownOption, 1));
        Assert.False(socket.TrySetLinuxTcpOption(UnknownOption, 1));

        using var stream = new NetworkStream(socket);
        stream.WriteByte(7);
        Assert.Equal(7, peer.GetStream().ReadByte());
        Assert.True(socket.NoDelay);
    }
}
