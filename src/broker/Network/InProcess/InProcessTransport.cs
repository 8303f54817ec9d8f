using System.Net;
using Milena.Security;
using Milena.Wire;

namespace Milena.Network;

/// <summary>Reaches the nodes of this process without a socket, and all others over TCP.</summary>
/// <param name="find">Finds the node of this process that advertises an address; null if there is none.</param>
/// <param name="security">For the TCP connections; null for plaintext without a login.</param>
public sealed class InProcessTransport(Func<string, int, InProcessListener?> find, ClientSecurity? security = null)
    : ITransport
{
    private readonly TcpTransport _tcpTransport = new(security);

    /// <summary>For a process with one node.</summary>
    public InProcessTransport(InProcessListener node, ClientSecurity? security = null)
        : this((host, port) => (host, port) == (node.Host, node.Port) ? node : null, security)
    {
    }

    /// <summary>
    /// True because of the TCP connections. On an in-process connection, a waiting request does not delay others.
    /// </summary>
    public bool RespondsInOrder => true;

    /// <summary>The client's principal and address as the nodes of this process see them.</summary>
    public Requester Client { get; init; } = new(Principal.Anonymous, IPAddress.Loopback.ToString());

    /// <summary>Why the client must not connect to other nodes over TCP; null if it may.</summary>
    public string? LocalOnlyReason { get; init; }

    async Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        if (find(host, port) is { } node)
        {
            return node.Connect(clientId, Client);
        }

        if (LocalOnlyReason is { } reason)
        {
            throw new IOException(reason);
        }

        return await _tcpTransport.ConnectAsync(host, port, clientId, timeout, cancellation).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _tcpTransport.DisposeAsync();
}
