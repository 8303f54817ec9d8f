using System.Net;
using Milena.Security;
using Milena.Wire;

namespace Milena.Host.Child;

/// <summary>Reaches the parent's broker at its private port, and other brokers as the parent would.</summary>
internal sealed class ParentTransport(ChildLaunch launch, ChildSecret secret, Requester requester, PeerLogin peers)
    : ITransport
{
    private readonly ClientSecurity _parentLogin = new(secret.CreateClientLogin(requester));

    public bool RespondsInOrder => true;

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        if (host == launch.BrokerHost && port == launch.BrokerPort)
        {
            return await WireConnection.ConnectAsync(
                $"{IPAddress.Loopback}", launch.PrivatePort, clientId, timeout, cancellation, _parentLogin);
        }

        if (peers.LocalOnlyReason is { } reason)
        {
            throw new IOException(reason);
        }

        return await WireConnection.ConnectAsync(host, port, clientId, timeout, cancellation, peers.Security);
    }

    /// <summary>Does nothing: each connection is closed by its owner.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
