using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Network;
using Milena.Wire;

namespace Milena.Host;

/// <summary>The stores of one port or outgoing link, and which of them its handshakes depend on.</summary>
/// <param name="ShowsOwn">Whether peers check this node's certificate.</param>
/// <param name="ChecksPeers">Whether this node checks the certificates of peers.</param>
internal sealed record CertificateUse(string Name, CertificateStores Stores, bool ShowsOwn, bool ChecksPeers)
{
    /// <summary>A larger trust store is a public bundle, in which some CA is always about to expire.</summary>
    private const int MaxWatchedAuthorities = 10;

    private const int KeyIdBytes = 8;

    public static CertificateUse Of(string name, ServerTls server) =>
        new(name, server.Stores, ShowsOwn: true, ChecksPeers: server.ClientCertificates != ClientCertificates.None);

    /// <returns>Null if the handshakes depend only on the system's trust store or a public bundle.</returns>
    public CertificateStatus? ReadStatus(DateTimeOffset now)
    {
        var chain = ShowsOwn ? ReadChain() : [];
        var trusted = ChecksPeers ? ReadTrusted() : [];
        var watched = trusted.Count <= MaxWatchedAuthorities ? trusted : [];
        if (chain.Concat(watched).MinBy(certificate => certificate.End) is not { } first)
        {
            return null;
        }

        var authority = first == chain.FirstOrDefault() ? null : first.Subject;
        return new CertificateStatus(Name, first.End, authority, Stores.Problem ?? FindEarlyCertificate(chain, now));
    }

    /// <summary>The certificate that is served, and its issuers as far as the two stores have them.</summary>
    public List<CertificateSummary> ReadChain()
    {
        var certificates = Stores.Current;
        if (certificates.Identity is not { } identity)
        {
            return [];
        }

        using var chain = new X509Chain { ChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted ?? []) };
        chain.ChainPolicy.ExtraStore.AddRange(certificates.KeyStoreCertificates);

        // The result does not matter: a chain that is expired or not trusted still has its elements.
        _ = chain.Build(identity.TargetCertificate);
        return [.. chain.ChainElements.Select(element => Summarize(element.Certificate))];
    }

    public List<CertificateSummary> ReadTrusted() => [.. (Stores.Current.Trusted ?? []).Select(Summarize)];

    private static string? FindEarlyCertificate(List<CertificateSummary> chain, DateTimeOffset now)
    {
        if (chain.Find(certificate => certificate.Start > now) is not { } early)
        {
            return null;
        }

        return $"The certificate {early.Subject} is not valid before {early.Start.UtcDateTime:yyyy-MM-dd HH:mm} UTC.";
    }

    private static CertificateSummary Summarize(X509Certificate2 certificate)
    {
        var keyId = Convert.ToHexString(SHA256.HashData(certificate.GetPublicKey()), 0, KeyIdBytes);
        return new CertificateSummary(keyId, certificate.Subject, certificate.NotBefore, certificate.NotAfter);
    }
}
