using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class ListeningSocketsTests
{
    private static readonly IPAddress[] Loopbacks =
    [
        .. new[] { IPAddress.Loopback, IPAddress.IPv6Loopback }.Intersect(
            NetworkInterface.GetAllNetworkInterfaces()
                .SelectMany(device => device.GetIPProperties().UnicastAddresses, (_, info) => info.Address)),
    ];

    [Fact]
    public async Task Port_zero_gives_one_port_that_accepts_on_each_loopback_address()
    {
        using var sockets = ListeningSockets.Bind(new BothLoopbacksEndPoint(0));
        Assert.Equal(IPAddress.Loopback, sockets.EndPoint.Address);
        foreach (var address in Loopbacks.Concat(Loopbacks).Concat(Enumerable.Reverse(Loopbacks)))
        {
            using var client = new TcpClient(address.AddressFamily);
            await client.ConnectAsync(address, sockets.EndPoint.Port);
            using var accepted = await sockets.AcceptAsync(CancellationToken.None);
            Assert.Equal(client.Client.LocalEndPoint, accepted.RemoteEndPoint);
        }
    }

    [Fact]
    public void Binding_fails_if_the_port_is_in_use_on_either_loopback_address()
    {
        foreach (var address in Loopbacks)
        {
            using var other = ListeningSockets.Bind(new IPEndPoint(address, 0));
            var error = Assert.Throws<SocketException>(
                () => ListeningSockets.Bind(new BothLoopbacksEndPoint(other.EndPoint.Port)));
            Assert.Equal(SocketError.AddressAlreadyInUse, error.SocketErrorCode);
        }
    }

    [Fact]
    public void An_ordinary_endpoint_binds_a_single_socket()
    {
        using var sockets = ListeningSockets.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Assert.Single(sockets.All);
    }
}
