using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Milena.Security;
using Milena.Wire;

namespace Milena.Network;

/// <summary>Whether a listener asks clients for a certificate (<c>ssl.client.auth</c>).</summary>
public enum ClientCertificates
{
    None,
    Requested,
    Required,
}

/// <summary>
/// The TLS configuration of one listener. It can change at run time; <see cref="CertificateCredential"/> then tells
/// which open connections must end.
/// </summary>
public sealed class ServerTls
{
    private readonly TimeProvider _time;
    private readonly Action<string> _report;
    private volatile State _state;

    /// <param name="tell">Receives a log message when certificate files change.</param>
    /// <exception cref="FormatException">The certificates cannot be used. The message says why.</exception>
    public ServerTls(
        TlsOptions options,
        ClientCertificates clientCertificates,
        PrincipalMapping mapping,
        TimeProvider time,
        Action<string> tell)
    {
        _time = time;
        _report = tell;
        _state = LoadState(options, clientCertificates, mapping);
    }

    private sealed record State(
        CertificateStores Stores, ClientCertificates ClientCertificates, PrincipalMapping Mapping);

    public TlsOptions Options => _state.Stores.Options;

    public CertificateStores Stores => _state.Stores;

    public ClientCertificates ClientCertificates => _state.ClientCertificates;

    /// <summary>The certificates currently in the files.</summary>
    public LoadedCertificates Certificates => _state.Stores.Current;

    /// <summary>Replaces the settings for new connections.</summary>
    /// <exception cref="FormatException">
    /// The settings cannot be used, and the previous ones stay. The message says why.
    /// </exception>
    public void Change(TlsOptions options, ClientCertificates clientCertificates, PrincipalMapping mapping) =>
        _state = LoadState(options, clientCertificates, mapping);

    /// <summary>Changes only whether new connections are asked for a certificate.</summary>
    public void Change(ClientCertificates clientCertificates) =>
        _state = _state with { ClientCertificates = clientCertificates };

    /// <summary>The user for a client's certificate; null if no mapping rule matches its subject.</summary>
    public Principal? PrincipalOf(X509Certificate2 certificate)
    {
        if (DistinguishedName.Format(certificate.SubjectName) is not { } subject)
        {
            return null;
        }

        return _state.Mapping.Map(subject) is { } name ? Principal.User(name) : null;
    }

    /// <summary>The TLS options for one connection.</summary>
    /// <param name="judged">
    /// Called with the client's certificate (null if it sent none) and the reason for rejecting it (null if accepted).
    /// The reason is worded to complete a log message about the client.
    /// </param>
    /// <param name="takesOwn">
    /// Whether to also accept the node's own certificate, which the node presents when it connects to itself.
    /// </param>
    public SslServerAuthenticationOptions OptionsFor(Action<X509Certificate2?, string?> judged, bool takesOwn = false)
    {
        var state = _state;
        var certificates = Certificates;
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = certificates.Identity,
            EnabledSslProtocols = state.Stores.Options.Protocols,
            CipherSuitesPolicy = ClientTls.SuitesOf(state.Stores.Options),
            AllowRenegotiation = false,
            ClientCertificateRequired = state.ClientCertificates != ClientCertificates.None,
            // A resumed session would bring no certificate with it.
            AllowTlsResume = state.ClientCertificates == ClientCertificates.None,
        };
        if (state.ClientCertificates != ClientCertificates.None)
        {
            options.CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted);
            options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                var presented = certificate as X509Certificate2;
                var error = ValidateCertificate(presented, chain, errors);
                judged(presented, error);
                return error is null;
            };
        }

        return options;

        string? ValidateCertificate(X509Certificate2? presented, X509Chain? chain, SslPolicyErrors errors)
        {
            if (presented is null && state.ClientCertificates == ClientCertificates.Requested)
            {
                return null;
            }

            var problem = certificates.FindPeerProblem(presented, chain, errors, host: null);
            if (problem is null)
            {
                CertificateCredential.Register(presented!, chain!, () => Certificates, certificates, _time);
            }
            else if (takesOwn && presented is not null && IsOwnCertificate(presented, certificates))
            {
                CertificateCredential.RegisterOwn(presented, this);
                return null;
            }

            return problem;
        }
    }

    private static bool IsOwnCertificate(X509Certificate2 presented, LoadedCertificates certificates) =>
        presented.RawDataMemory.Span.SequenceEqual(certificates.Identity!.TargetCertificate.RawDataMemory.Span);

    private State LoadState(TlsOptions options, ClientCertificates clientCertificates, PrincipalMapping mapping)
    {
        var stores = new CertificateStores(options, _time, _report);
        if (stores.Current.Identity is null)
        {
            throw new FormatException(
                "A listener with TLS needs a certificate: "
                + "set ssl.keystore.location to a file with a private key and its certificate, in PEM, PKCS12 or JKS.");
        }

        return new State(stores, clientCertificates, mapping);
    }
}
