using Akka.Actor;
using Milena.Network;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Remoting.Server;

/// <summary>What the node knows of a session's client before its first request.</summary>
/// <param name="Name">The client's name in the log.</param>
/// <param name="Host">The address that ACLs are checked against.</param>
internal sealed record SessionOrigin(string Name, string Host)
{
    /// <summary>The user of the client's certificate, if that is its login.</summary>
    public Principal Principal { get; init; } = Principal.Anonymous;

    /// <summary>The certificate of the client's connection, even if the client must also log in.</summary>
    public SessionCredential Certificate { get; init; } = SessionCredential.Permanent;

    /// <summary>How the client must log in; null if it need not.</summary>
    public LoginSettings? Login { get; init; }

    /// <summary>A client without TLS. Its address is the one that it claims.</summary>
    public static SessionOrigin Of(IActorRef client) =>
        new(client.Path.Address.ToString(), client.Path.Address.Host ?? "127.0.0.1");
}
