using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Milena.Platform;

namespace Milena.Remoting;

/// <summary>A client's Akka transport without TLS. It listens on a free port, to which nodes connect back.</summary>
/// <remarks>
/// Akka's own transport copies each frame into new arrays, and hands it over to threads of its own.
/// Akka creates this one by reflection, from <see cref="CreateSettings"/>.
/// </remarks>
internal sealed class ClientTcpTransport(ActorSystem system, Config config) : StreamTransport(system, config)
{
    private Address? _localAddress;

    public override string SchemeIdentifier => "tcp";

    protected override Address LocalAddress => _localAddress!;

    protected override string ConnectionKind => "TCP";

    public static string CreateSettings(IPAddress local) => $$"""
        akka.remote.dot-netty.tcp {
          transport-class = "Milena.Remoting.ClientTcpTransport, Milena.Remoting"
          hostname = "{{local}}"
        }
        """;

    /// <remarks>Akka expects a failure in the task, and not as an exception of this call.</remarks>
    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => Task.Run(OpenPort);

    /// <summary>Takes the host's last IPv4 address, because a node listens only on that one.</summary>
    protected override async ValueTask ConnectSocketAsync(
        Socket socket, string host, int port, CancellationToken cancellation)
    {
        var addresses =
            await Dns.GetHostAddressesAsync(host, AddressFamily.InterNetwork, cancellation).ConfigureAwait(false);
        if (addresses.Length == 0)
        {
            throw new IOException($"'{host}' has no IPv4 address.");
        }

        await socket.ConnectAsync(addresses[^1], port, cancellation).ConfigureAwait(false);
    }

    protected override Task<Stream> PrepareOutgoingAsync(Stream plain, string host, CancellationToken cancellation) =>
        Task.FromResult(plain);

    private (Address, TaskCompletionSource<IAssociationEventListener>) OpenPort()
    {
        var sockets = ListeningSockets.Bind(new IPEndPoint(IPAddress.Parse(Config.GetString("hostname")), port: 0));
        _localAddress = CreateAddress(sockets.EndPoint);
        return (_localAddress, StartAccepting(sockets, PassConnectionToAkka));
    }

    private Address CreateAddress(IPEndPoint endPoint) =>
        new(SchemeIdentifier, System.Name, endPoint.Address.ToString(), endPoint.Port);

    private Task PassConnectionToAkka(Socket socket, IAssociationEventListener akka)
    {
        socket.TryDisableDelay();
        socket.TryEnableKeepAlive();
        var peer = CreateAddress((IPEndPoint)socket.RemoteEndPoint!);
        var association = StartAssociation(new NetworkStream(socket, ownsSocket: true), peer);
        akka.Notify(new InboundAssociation(association));
        return Task.CompletedTask;
    }
}
