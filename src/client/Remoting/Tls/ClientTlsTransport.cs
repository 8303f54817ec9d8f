using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport;
using Milena.Wire;

namespace Milena.Remoting;

/// <summary>Gives <see cref="ClientTlsTransport"/> its certificates.</summary>
internal sealed class ClientTlsSetup(ClientSecurity security) : Setup
{
    public ClientSecurity Security => security;
}

/// <summary>A client's Akka transport to secured nodes. It has no port: nodes respond on its own connections.</summary>
/// <remarks>Akka creates it by reflection, from <see cref="Settings"/>.</remarks>
internal sealed class ClientTlsTransport(ActorSystem system, Config config) : TlsTransport(system, config)
{
    public const string Settings =
        """akka.remote.dot-netty.tcp.transport-class = "Milena.Remoting.ClientTlsTransport, Milena.Remoting" """;

    private const string NoClientsReason =
        "it accepts no clients with TLS: it is starting, has reached a connection limit, "
            + "or lacks milena.cluster-tls or milena.remoting-listener";

    private readonly ClientSecurity _security = system.Settings.Setup.Get<ClientTlsSetup>().Value.Security;

    /// <summary>Akka needs a host and a port for the paths of actors. Nothing connects to them.</summary>
    protected override Address LocalAddress { get; } = new(Scheme, system.Name, "client.invalid", port: 1);

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() =>
        Task.FromResult((LocalAddress, new TaskCompletionSource<IAssociationEventListener>()));

    protected override async Task<Stream> PrepareOutgoingAsync(
        Stream plain, string host, CancellationToken cancellation)
    {
        await GreetNodeAsync(plain, cancellation).ConfigureAwait(false);
        return await _security.SecureAsync(plain, host, cancellation).ConfigureAwait(false);
    }

    private static async Task GreetNodeAsync(Stream plain, CancellationToken cancellation)
    {
        bool isAccepted;
        try
        {
            await plain.WriteAsync(ClientGreeting.Bytes, cancellation).ConfigureAwait(false);
            isAccepted = await ClientGreeting.TryReadAsync(plain, cancellation).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw new IOException(NoClientsReason, e);
        }

        if (!isAccepted)
        {
            throw new IOException(NoClientsReason);
        }
    }
}
