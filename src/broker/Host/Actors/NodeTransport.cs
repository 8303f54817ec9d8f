using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport;
using Milena.Host.Membership;
using Milena.Platform;
using Milena.Remoting;
using Milena.Remoting.Server;

namespace Milena.Host;

/// <summary>Connects <see cref="NodeTransport"/>, which Akka creates by reflection, with its node.</summary>
internal sealed class NodeTransportSetup(ClusterLogin login) : Setup
{
    public ClusterLogin Login => login;

    /// <summary>Null while the node takes no clients. The port opens long before the node can serve them.</summary>
    public SecuredClients? Clients { get; set; }
}

/// <summary>The Akka transport of a secured node.</summary>
/// <remarks>
/// Akka gets only connections that <see cref="ClusterLogin"/> accepts. A peer that begins with
/// <see cref="ClientGreeting"/> goes to <see cref="SecuredClients"/> instead.
/// </remarks>
internal sealed class NodeTransport(ActorSystem system, Config config) : StreamTransport(system, config)
{
    public const string ClassName = "Milena.Host.NodeTransport, Milena.Host";

    private readonly NodeTransportSetup _node = system.Settings.Setup.Get<NodeTransportSetup>().Value;
    private readonly TimeSpan _handshakeTimeout = system.Settings.Config.GetTimeSpan("akka.remote.handshake-timeout");
    private Address? _localAddress;

    /// <summary>
    /// Part of a node's identity in the Akka cluster. Only <c>milena.cluster-tls</c> changes it, so that nodes with
    /// open ports can take up a login one at a time.
    /// </summary>
    public override string SchemeIdentifier => Config.GetBoolean("enable-ssl") ? "ssl.tcp" : "tcp";

    protected override Address LocalAddress => _localAddress!;

    protected override string ConnectionKind => "authenticated";

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var host = FindSetting("hostname") ?? IPAddress.Any.ToString();
        var sockets = ListeningSockets.Bind(new IPEndPoint(await ResolveHostAsync(host), Config.GetInt("port")));
        var publicPort = Config.GetInt("public-port");
        _localAddress = CreateAddress(
            FindSetting("public-hostname") ?? host, publicPort > 0 ? publicPort : sockets.EndPoint.Port);
        return (_localAddress, StartAccepting(sockets, ServeConnectionAsync));
    }

    protected override Task<Stream> PrepareOutgoingAsync(Stream plain, string host, CancellationToken cancellation) =>
        _node.Login.ConnectAsync((NetworkStream)plain, host, ClusterPort.Akka, cancellation);

    /// <summary>Takes the last IPv4 address, as Akka's own transport does on a node with open ports.</summary>
    private static async Task<IPAddress> ResolveHostAsync(string host)
    {
        if (IPAddress.TryParse(host, out var literal))
        {
            return literal;
        }

        var addresses = await Dns.GetHostAddressesAsync(host);
        return Array.FindLast(addresses, address => address.AddressFamily == AddressFamily.InterNetwork)
            ?? addresses[^1];
    }

    private string? FindSetting(string name) => Config.GetString(name) is { Length: > 0 } value ? value : null;

    private Address CreateAddress(string host, int port) =>
        NodeAddress.Of(host, port).WithProtocol(SchemeIdentifier).WithSystem(System.Name);

    private async Task ServeConnectionAsync(Socket socket, IAssociationEventListener akka)
    {
        var isOwnedByAkka = false;
        try
        {
            socket.TryDisableDelay();
            socket.TryEnableKeepAlive();
            var peer = (IPEndPoint)socket.RemoteEndPoint!;
            var host = (peer.Address.IsIPv4MappedToIPv6 ? peer.Address.MapToIPv4() : peer.Address).ToString();
            var plain = new NetworkStream(socket, ownsSocket: true);
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
            deadline.CancelAfter(_handshakeTimeout);
            var opening = await NodeGreeting.PeekAsync(plain, deadline.Token);
            if (opening == Opening.None)
            {
                // A probe that only checks whether this process lives.
                return;
            }

            if (opening != Opening.Client)
            {
                var secured = await _node.Login.AcceptAsync(plain, host, ClusterPort.Akka, deadline.Token);
                var association = StartAssociation(secured, CreateAddress(host, peer.Port));
                akka.Notify(new InboundAssociation(association));
                isOwnedByAkka = true;
            }
            else if (await ClientGreeting.TryReadAsync(plain, deadline.Token) && _node.Clients is { } clients)
            {
                await clients.ServeAsync(plain, host, Stopping);
            }
        }
        finally
        {
            if (!isOwnedByAkka)
            {
                socket.Dispose();
            }
        }
    }
}
