using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host;

/// <summary>
/// Mutual TLS between the nodes of a cluster, for the metadata quorum and for Akka. Each handshake uses the
/// certificates that the files have at that time.
/// </summary>
internal sealed class ClusterTls
{
    private readonly NodeCertificateRule _rule;
    private readonly TlsOptions _akkaOptions;
    private readonly ILogger _log;

    private ClusterTls(CertificateStores stores, NodeCertificateRule rule, ILogger log)
    {
        Stores = stores;
        _rule = rule;
        _log = log;

        // On the Akka port, nodes of 0.4.0 and earlier speak only TLS 1.2, with the system's cipher suites.
        // A node's Akka address need not be in its certificate.
        _akkaOptions = stores.Options with
        {
            Protocols = stores.Options.Protocols | SslProtocols.Tls12,
            CipherSuites = [],
            CheckHostName = false,
        };
    }

    public CertificateStores Stores { get; }

    /// <returns>Null where nodes talk to each other in clear text.</returns>
    /// <exception cref="StartupException">The certificates are missing, or cannot be used.</exception>
    public static ClusterTls? Of(NodeConfiguration configuration, TimeProvider time, ILogger log)
    {
        if (!configuration.ClusterTls)
        {
            return null;
        }

        var listener = BrokerSecurity.FindInterBrokerListener(configuration)?.Name;
        try
        {
            var options = TlsOptions.From(name => FindTlsSetting(configuration.Kafka, listener, name));
            var stores = new CertificateStores(options, time, change => NodeLog.ClusterTls(log, change));
            if (stores.Current is not { Identity: { } identity, Trusted: not null })
            {
                throw new FormatException(
                    "ssl.keystore.location must name this node's key and certificate, "
                        + "and ssl.truststore.location the certificates that the others' come from.");
            }

            var rule = new NodeCertificateRule(configuration.ClusterTlsName);
            if (rule.FindMissingName(identity.TargetCertificate) is { } problem)
            {
                throw new FormatException($"{problem}. milena secure renew issues certificates that have it.");
            }

            return new ClusterTls(stores, rule, log);
        }
        catch (FormatException e)
        {
            throw new StartupException(
                $"{NodeKeys.ClusterTls} is true, and the nodes cannot talk to each other: {e.Message}");
        }
    }

    /// <summary>Wraps a quorum connection in TLS. Serves as a <see cref="Metadata.Quorum.StreamFactory"/>.</summary>
    public async ValueTask<Stream> SecureAsync(Stream plain, bool isServer, string host, CancellationToken cancellation)
    {
        if (isServer)
        {
            return await AcceptAsync(plain, "a peer of the quorum", Stores.Options, cancellation);
        }

        return await ConnectAsync(plain, host, Stores.Options, cancellation);
    }

    /// <exception cref="IOException">The handshake has failed.</exception>
    public Task<Stream> ConnectToAkkaAsync(Stream plain, string host, CancellationToken cancellation) =>
        ConnectAsync(plain, host, _akkaOptions, cancellation);

    /// <param name="peer">The peer's name in the log.</param>
    /// <exception cref="IOException">The handshake has failed.</exception>
    public Task<Stream> AcceptForAkkaAsync(Stream plain, string peer, CancellationToken cancellation) =>
        AcceptAsync(plain, peer, _akkaOptions, cancellation);

    /// <summary>The most specific value wins: the nodes' own, the inter-broker listener's, the broker's.</summary>
    private static string? FindTlsSetting(StaticSettings kafka, string? listener, string name)
    {
        if (kafka.FindSet(ListenerSettings.NameOf(BrokerEndPoint.ClusterListener, name)) is { } ofNodes)
        {
            return ofNodes;
        }

        if (listener is not null && kafka.FindSet(ListenerSettings.NameOf(listener, name)) is { } ofListener)
        {
            return ofListener;
        }

        return kafka.FindSet(name);
    }

    private Task<Stream> AcceptAsync(Stream plain, string peer, TlsOptions options, CancellationToken cancellation)
    {
        return RunHandshakeAsync(plain, peer, expectedHost: null, Authenticate, cancellation);

        Task Authenticate(SslStream tls, LoadedCertificates certificates) => tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = certificates.Identity,
                EnabledSslProtocols = options.Protocols,
                ClientCertificateRequired = true,
                AllowTlsResume = false,
                AllowRenegotiation = false,
                CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
            },
            cancellation);
    }

    private Task<Stream> ConnectAsync(Stream plain, string host, TlsOptions options, CancellationToken cancellation)
    {
        return RunHandshakeAsync(plain, host, options.CheckHostName ? host : null, Authenticate, cancellation);

        Task Authenticate(SslStream tls, LoadedCertificates certificates) => tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = host,
                ClientCertificateContext = certificates.Identity,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = ClientTls.SuitesOf(options),
                AllowTlsResume = false,
                AllowRenegotiation = false,
                CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
            },
            cancellation);
    }

    private async Task<Stream> RunHandshakeAsync(
        Stream plain,
        string peer,
        string? expectedHost,
        Func<SslStream, LoadedCertificates, Task> authenticate,
        CancellationToken cancellation)
    {
        string? rejection = null;
        var certificates = Stores.Current;
        var tls = new SslStream(plain, leaveInnerStreamOpen: false, (_, certificate, chain, errors) =>
        {
            var presented = certificate as X509Certificate2;
            rejection = certificates.FindPeerProblem(presented, chain, errors, expectedHost)
                ?? _rule.FindMissingName(presented!);
            return rejection is null;
        });
        try
        {
            await authenticate(tls, certificates);
            return tls;
        }
        catch (Exception e)
        {
            await tls.DisposeAsync();
            cancellation.ThrowIfCancellationRequested();
            if (e is not (AuthenticationException or IOException))
            {
                throw;
            }

            var message = rejection is null
                ? $"the handshake with {peer} has failed: {e.GetBaseException().Message}"
                : $"{peer} is refused: {rejection}";
            NodeLog.ClusterTls(_log, message);
            throw new IOException(message, e);
        }
    }
}
