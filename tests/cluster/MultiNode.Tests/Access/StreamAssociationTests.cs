using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Milena.Remoting;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

public sealed class StreamAssociationTests
{
    [Fact]
    public async Task The_handshake_is_repeated_for_a_peer_that_has_missed_it()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var outgoing = new TcpClient();
        await outgoing.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Wait.Token());
        using var incoming = await listener.AcceptTcpClientAsync(Wait.Token());
        var peer = new FrameStream(incoming.GetStream(), maxFrameBytes: 10);
        var address = new Address("ssl.tcp", "milena", "127.0.0.1", 1);
        var association = new StreamAssociation(
            address, address, new FrameStream(outgoing.GetStream(), maxFrameBytes: 10), isOutgoing: true);
        var akka = new RecordingListener();
        association.ReadHandlerSource.SetResult(akka);
        var running = association.RunAsync(Wait.Token());

        association.Write(ByteString.CopyFrom(7));

        Assert.Equal([7], await peer.ReadAsync(Wait.Token()));
        Assert.Equal([7], await peer.ReadAsync(Wait.Token()));
        peer.Abort();

        // The read fails, or a repetition fails first and closes the stream.
        Assert.True(await Record.ExceptionAsync(() => running) is IOException or ObjectDisposedException);
        Assert.IsType<Disassociated>(Assert.Single(akka.Events));
    }

    private sealed class RecordingListener : IHandleEventListener
    {
        public Recorded<IHandleEvent> Events { get; } = [];

        public void Notify(IHandleEvent ev) => Events.Add(ev);
    }
}
