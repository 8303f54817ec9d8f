using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using Milena.Security.Authentication;
using Milena.Wire;

namespace Milena.Network;

/// <summary>
/// A peer's certificate after its handshake. It is validated again whenever the trusted certificates change, so that a
/// revocation or a dropped CA ends the session.
/// </summary>
public sealed class CertificateCredential
{
    /// <summary>
    /// By the certificate's object, which is all that a web server passes from a handshake to its requests.
    /// </summary>
    private static readonly ConditionalWeakTable<X509Certificate2, SessionCredential> Accepted = [];

    private readonly Lock _gate = new();
    private readonly Func<LoadedCertificates> _readStores;

    // Encoded, because the connection disposes the certificates of its handshake.
    private readonly byte[] _certificate;
    private readonly byte[][] _issuers;
    private LoadedCertificates _validatedWith;
    private bool _isValid = true;

    private CertificateCredential(
        X509Certificate2 certificate, X509Chain chain, Func<LoadedCertificates> readStores,
        LoadedCertificates validatedWith)
    {
        _certificate = certificate.RawData;
        _issuers = [.. chain.ChainElements.Skip(1).Select(element => element.Certificate.RawData)];
        _readStores = readStores;
        _validatedWith = validatedWith;
    }

    /// <param name="certificate">One that a handshake has registered; null for none.</param>
    public static SessionCredential Of(X509Certificate2? certificate)
    {
        if (certificate is null)
        {
            return SessionCredential.Permanent;
        }

        return Accepted.TryGetValue(certificate, out var credential)
            ? credential
            : throw new InvalidOperationException($"No handshake has accepted the certificate {certificate.Subject}.");
    }

    /// <summary>Registers a certificate that a handshake has accepted.</summary>
    /// <param name="validatedWith">What <paramref name="readStores"/> returned for the handshake.</param>
    public static void Register(
        X509Certificate2 certificate,
        X509Chain chain,
        Func<LoadedCertificates> readStores,
        LoadedCertificates validatedWith,
        TimeProvider time)
    {
        var trust = new CertificateCredential(certificate, chain, readStores, validatedWith);
        var expiry = SessionCredential.Until(certificate.NotAfter.ToUniversalTime(), time);
        Accepted.AddOrUpdate(certificate, expiry.And(new SessionCredential(trust.IsTrusted)));
    }

    /// <summary>Registers the node's own certificate, which is valid until the node has another.</summary>
    internal static void RegisterOwn(X509Certificate2 certificate, ServerTls tls)
    {
        var encoded = certificate.RawData;
        Accepted.AddOrUpdate(
            certificate,
            new SessionCredential(
                () => tls.Certificates.Identity!.TargetCertificate.RawDataMemory.Span.SequenceEqual(encoded)));
    }

    private bool IsTrusted()
    {
        var certificates = _readStores();
        lock (_gate)
        {
            if (!ReferenceEquals(certificates, _validatedWith))
            {
                _isValid = ValidateChain(certificates);
                _validatedWith = certificates;
            }

            return _isValid;
        }
    }

    private bool ValidateChain(LoadedCertificates certificates)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(_certificate);
        var issuers = Array.ConvertAll(_issuers, X509CertificateLoader.LoadCertificate);
        try
        {
            using var chain = new X509Chain { ChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted) };
            chain.ChainPolicy.ExtraStore.AddRange(issuers);
            var errors = chain.Build(certificate) ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateChainErrors;
            return certificates.FindPeerProblem(certificate, chain, errors, host: null) is null;
        }
        finally
        {
            Array.ForEach(issuers, issuer => issuer.Dispose());
        }
    }
}
