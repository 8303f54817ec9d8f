using System.Net;
using Milena.Security;
using Milena.Wire;

namespace Milena.Network;

/// <summary>Reaches the nodes of this process without a socket, and all others over TCP.</summary>
/// <param name="find">The node that clients reach at an address; null where no node of this process does.</param>
/// <param name="security">Of the connections to the others; null for plain ones without a login.</param>
public sealed class InProcessCarrier(Func<string, int, InProcessListener?> find, ClientSecurity? security = null) : ICarrier
{
    private readonly TcpCarrier _others = new(security);

    /// <summary>One node of this process.</summary>
    public InProcessCarrier(InProcessListener node, ClientSecurity? security = null)
        : this((host, port) => (host, port) == (node.Host, node.Port) ? node : null, security)
    {
    }

    /// <summary>True for the sake of the brokers that are reached over TCP. A connection within the process holds nothing up.</summary>
    public bool AnswersInOrder => true;

    /// <summary>What the client is to the nodes of this process, and from where it asks.</summary>
    public Requester Client { get; init; } = new(Principal.Anonymous, IPAddress.Loopback.ToString());

    /// <summary>Why the others may not be asked; null where they may.</summary>
    public string? StaysBecause { get; init; }

    public async Task<IBrokerConnection> ConnectAsync(string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        find(host, port) is { } node ? node.Connect(clientId, Client)
        : StaysBecause is { } reason ? throw new IOException(reason)
        : await _others.ConnectAsync(host, port, clientId, timeout, cancellation).ConfigureAwait(false);

    public ValueTask DisposeAsync() => _others.DisposeAsync();
}
