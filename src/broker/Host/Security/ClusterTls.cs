using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Remote.Transport.DotNetty;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host;

/// <summary>
/// Mutual TLS between the nodes of a cluster, for the metadata quorum and for Akka.
/// </summary>
internal sealed class ClusterTls
{
    private readonly CertificateStores _stores;
    private readonly ILogger _log;

    private ClusterTls(CertificateStores stores, ILogger log)
    {
        _stores = stores;
        _log = log;
    }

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
            if (stores.Current is not { Identity: not null, Trusted: not null })
            {
                throw new FormatException(
                    "ssl.keystore.location must name this node's key and certificate, "
                        + "and ssl.truststore.location the certificates that the others' come from.");
            }

            return new ClusterTls(stores, log);
        }
        catch (FormatException e)
        {
            throw new StartupException(
                $"{NodeKeys.ClusterTls} is true, and the nodes cannot talk to each other: {e.Message}");
        }
    }

    /// <summary>When this node's certificate expires.</summary>
    public DateTimeOffset CertificateExpiration => _stores.Current.Identity!.TargetCertificate.NotAfter;

    /// <summary>The TLS setup for Akka remoting. Akka reads the certificate only once, so it misses renewals.</summary>
    public DotNettySslSetup Akka => new(
        _stores.Current.Identity!.TargetCertificate,
        suppressValidation: false,
        requireMutualAuthentication: true,
        (certificate, sentChain, peer, _, _) => ValidateAkkaPeer(certificate, sentChain, peer));

    /// <summary>Wraps a quorum connection in TLS. Serves as a <see cref="Metadata.Quorum.StreamFactory"/>.</summary>
    public async ValueTask<Stream> SecureAsync(Stream plain, bool isServer, string host, CancellationToken cancellation)
    {
        try
        {
            if (isServer)
            {
                return await AuthenticateAsServerAsync(plain, cancellation);
            }

            return await ClientTls.OpenAsync(plain, host, _stores, cancellation);
        }
        catch (IOException e) when (!cancellation.IsCancellationRequested)
        {
            NodeLog.ClusterTls(_log, isServer ? e.Message : $"{host}: {e.Message}");
            throw;
        }
    }

    private static string? FindTlsSetting(StaticSettings kafka, string? listener, string name)
    {
        // Use the settings of the inter-broker listener first: the trust store for all listeners may also cover client
        // certificates.
        if (listener is not null && kafka.FindSet(ListenerSettings.NameOf(listener, name)) is { } value)
        {
            return value;
        }

        return kafka.FindSet(name);
    }

    /// <summary>Builds the chain here, because Akka's own validation uses only the system's trust store.</summary>
    private bool ValidateAkkaPeer(X509Certificate2? certificate, X509Chain? sentChain, string peer)
    {
        using var chain = new X509Chain { ChainPolicy = PeerCertificate.PolicyFor(_stores.Current.Trusted) };
        chain.ChainPolicy.ExtraStore.AddRange(sentChain?.ChainPolicy.ExtraStore ?? []);
        var isChainValid = certificate is not null && chain.Build(certificate);
        var policyErrors = isChainValid ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateChainErrors;
        var error = PeerCertificate.WhyRefused(certificate, chain, policyErrors, _stores.Current.Trusted, host: null);
        if (error is not null)
        {
            NodeLog.ClusterTls(_log, $"the node at {peer} is refused: {error}");
        }

        return error is null;
    }

    private async Task<Stream> AuthenticateAsServerAsync(Stream plain, CancellationToken cancellation)
    {
        string? error = null;
        var certificates = _stores.Current;
        var tls = new SslStream(plain);
        try
        {
            await tls.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions
                {
                    ServerCertificateContext = certificates.Identity,
                    EnabledSslProtocols = _stores.Options.Protocols,
                    ClientCertificateRequired = true,
                    AllowTlsResume = false,
                    AllowRenegotiation = false,
                    CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
                    RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                    {
                        error = PeerCertificate.WhyRefused(
                            certificate as X509Certificate2, chain, errors, certificates.Trusted, host: null);
                        return error is null;
                    },
                },
                cancellation);
            return tls;
        }
        catch (AuthenticationException e)
        {
            await tls.DisposeAsync();
            throw new IOException($"A node is refused: {error ?? e.Message}", e);
        }
    }
}
