using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Network;
using Milena.Wire;

namespace Milena.Host;

/// <summary>
/// TLS between the nodes of a cluster, for the metadata quorum and for Akka. Each handshake uses the
/// certificates that the files have at that time.
/// </summary>
internal sealed class ClusterTls
{
    private readonly TlsOptions _quorumOptions;
    private readonly TlsOptions _akkaOptions;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    private ClusterTls(
        CertificateStores stores, NodeCertificateRule? rule, bool isExplicit, TimeProvider time, ILogger log)
    {
        Stores = stores;
        Rule = rule;
        _time = time;
        _log = log;

        // A listener's certificate is for its advertised address, which need not be that of the ports between nodes.
        // The rule or the password tells whether the peer is a node.
        _akkaOptions = stores.Options with { CheckHostName = false };
        _quorumOptions = isExplicit ? stores.Options : _akkaOptions;
    }

    public CertificateStores Stores { get; }

    /// <summary>Null if only the accepting node shows a certificate, and a password is the proof.</summary>
    public NodeCertificateRule? Rule { get; }

    /// <summary>Whether a node's certificate must be for the host of its quorum port.</summary>
    public bool ChecksQuorumHost => _quorumOptions.CheckHostName;

    /// <summary>Creates the TLS of nodes whose certificates are their proof.</summary>
    /// <exception cref="FormatException">The certificates are missing, or cannot be used.</exception>
    public static ClusterTls CreateMutual(
        NodeConfiguration configuration, NodeListener listener, TimeProvider time, ILogger log)
    {
        var server = LoadCertificates(listener, time, log);
        if (server.Certificates.Trusted is null)
        {
            throw new FormatException("ssl.truststore.location must name the certificates that the nodes' come from.");
        }

        var own = server.Certificates.Identity!.TargetCertificate;
        var rule = new NodeCertificateRule(configuration, server.PrincipalOf);
        if (rule.FindMissingName(own) is { } problem)
        {
            throw new FormatException($"{problem}. milena secure renew issues certificates that have it.");
        }

        // With milena.cluster-tls, a sole node runs with such a certificate, and raises an alert.
        if (!configuration.ClusterTls && rule.FindDefect(own, host: null) is { } defect)
        {
            throw new FormatException($"{defect}.");
        }

        return new ClusterTls(server.Stores, rule, isExplicit: configuration.ClusterTls, time, log);
    }

    /// <summary>Creates the TLS of nodes that go on to show a password.</summary>
    /// <exception cref="FormatException">The certificates are missing, or cannot be used.</exception>
    public static ClusterTls CreateOneWay(NodeListener listener, TimeProvider time, ILogger log) =>
        new(LoadCertificates(listener, time, log).Stores, rule: null, isExplicit: false, time, log);

    /// <param name="peer">The peer's name in the log.</param>
    /// <exception cref="IOException">The handshake has failed.</exception>
    public Task<Stream> AcceptAsync(Stream plain, string peer, ClusterPort port, CancellationToken cancellation)
    {
        var options = OptionsOf(port);
        return RunHandshakeAsync(plain, peer, FindRejection, Authenticate, cancellation);

        string? FindRejection(
            LoadedCertificates own, X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors) =>
            Rule is null ? null : own.FindPeerProblem(shown, chain, errors, host: null);

        Task Authenticate(SslStream tls, LoadedCertificates certificates) => tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = certificates.Identity,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = ClientTls.SuitesOf(options),
                ClientCertificateRequired = Rule is not null,
                AllowTlsResume = false,
                AllowRenegotiation = false,
                CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
            },
            cancellation);
    }

    /// <exception cref="IOException">The handshake has failed.</exception>
    public Task<Stream> ConnectAsync(Stream plain, string host, ClusterPort port, CancellationToken cancellation)
    {
        var options = OptionsOf(port);
        return RunHandshakeAsync(plain, host, FindRejection, Authenticate, cancellation);

        string? FindRejection(
            LoadedCertificates own, X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors) =>
            own.FindPeerProblem(shown, chain, errors, options.CheckHostName ? host : null);

        Task Authenticate(SslStream tls, LoadedCertificates certificates) => tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = host,
                ClientCertificateContext = Rule is null ? null : certificates.Identity,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = ClientTls.SuitesOf(options),
                AllowTlsResume = false,
                AllowRenegotiation = false,
                CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
            },
            cancellation);
    }

    private static ServerTls LoadCertificates(NodeListener listener, TimeProvider time, ILogger log)
    {
        var mapping = listener.FindTlsSetting("ssl.principal.mapping.rules") is { Length: > 0 } rules
            ? new PrincipalMapping(rules)
            : PrincipalMapping.Default;
        var options = TlsOptions.From(listener.FindTlsSetting);
        return new ServerTls(
            options, ClientCertificates.None, mapping, time, change => NodeLog.ClusterTls(log, change));
    }

    private TlsOptions OptionsOf(ClusterPort port) => port == ClusterPort.Akka ? _akkaOptions : _quorumOptions;

    private async Task<Stream> RunHandshakeAsync(
        Stream plain,
        string peer,
        Func<LoadedCertificates, X509Certificate2?, X509Chain?, SslPolicyErrors, string?> findRejection,
        Func<SslStream, LoadedCertificates, Task> authenticate,
        CancellationToken cancellation)
    {
        string? rejection = null;
        var certificates = Stores.Current;
        var tls = new SslStream(plain, leaveInnerStreamOpen: false, (_, certificate, chain, errors) =>
        {
            var presented = certificate as X509Certificate2;
            rejection = findRejection(certificates, presented, chain, errors)
                ?? Rule?.FindRejection(presented!, certificates.Identity!.TargetCertificate);
            if (rejection is null && Rule is not null)
            {
                CertificateCredential.Register(presented!, chain!, () => Stores.Current, certificates, _time);
            }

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
