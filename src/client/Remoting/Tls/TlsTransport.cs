using Akka.Actor;
using Akka.Configuration;

namespace Milena.Remoting;

/// <summary>An Akka transport with TLS, in place of Akka's own.</summary>
/// <remarks>
/// Akka's own transport reads its certificate only once, and ends the actor system when an outgoing handshake fails.
/// </remarks>
internal abstract class TlsTransport(ActorSystem system, Config config) : StreamTransport(system, config)
{
    /// <summary>The protocol in the addresses of actors.</summary>
    public const string Protocol = "akka." + Scheme;

    protected const string Scheme = "ssl.tcp";

    public sealed override string SchemeIdentifier => Scheme;

    protected sealed override string ConnectionKind => "TLS";
}
