using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Host.Configuration;

namespace Milena.Host.Commands.Secure;

/// <summary>The certificate authority of one cluster, which issues the certificates of its nodes.</summary>
internal sealed class ClusterCertificates : IDisposable
{
    private const string FirstName = "CN=Milena cluster CA";
    private const int SerialNumberBytes = 16;

    /// <summary>Certificates are backdated by this time, because a client's clock may be behind.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    private ClusterCertificates(X509Certificate2 authority) => Authority = authority;

    public X509Certificate2 Authority { get; }

    /// <summary>The CA certificate that clients and nodes must trust, in PEM.</summary>
    public string AuthorityPem => Authority.ExportCertificatePem() + "\n";

    /// <summary>The authority's private key in PEM. It can issue certificates for new nodes.</summary>
    public string AuthorityKeyPem => Authority.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem() + "\n";

    public static ClusterCertificates Create(DateTimeOffset now) => Create(FirstName, now);

    /// <summary>Has a name of its own, because some clients cannot tell two trusted CAs of one name apart.</summary>
    public static ClusterCertificates CreateSuccessor(DateTimeOffset now) =>
        Create(string.Create(CultureInfo.InvariantCulture, $"{FirstName} {now.UtcDateTime:yyyyMMdd-HHmmss}"), now);

    /// <param name="certificates">One of them is that of the key.</param>
    /// <exception cref="CryptographicException">None is, or that one is not an authority.</exception>
    /// <exception cref="ArgumentException">The text has no key.</exception>
    public static ClusterCertificates FromKey(string keyPem, X509Certificate2Collection certificates)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(keyPem);
        var publicKey = key.ExportSubjectPublicKeyInfo();
        var authority = certificates
            .Where(certificate => certificate.PublicKey.ExportSubjectPublicKeyInfo().SequenceEqual(publicKey))
            .MaxBy(certificate => certificate.NotAfter)
            ?? throw new CryptographicException(
                $"it is not the key of a certificate in {SecuredFolder.AuthoritiesFile}.");
        if (!IsAuthority(authority))
        {
            throw new CryptographicException($"it is the key of {authority.Subject}, which cannot issue certificates.");
        }

        return new(authority.CopyWithPrivateKey(key));
    }

    /// <summary>Compares the key ids too, because the first authorities of all clusters have the same name.</summary>
    public static bool HasIssued(X509Certificate2 authority, X509Certificate2 node)
    {
        if (IsAuthority(node) || !node.IssuerName.RawData.AsSpan().SequenceEqual(authority.SubjectName.RawData))
        {
            return false;
        }

        var issuerKey = node.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault();
        if (issuerKey?.KeyIdentifier is not { } issuerKeyId)
        {
            return false;
        }

        var authorityKey = authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault();
        return authorityKey is not null && authorityKey.SubjectKeyIdentifierBytes.Span.SequenceEqual(issuerKeyId.Span);
    }

    /// <summary>When a certificate expires that is issued now: after two years, or with the authority.</summary>
    public DateTimeOffset GetExpiration(DateTimeOffset now)
    {
        var regularEnd = now.AddYears(2);
        return regularEnd < Authority.NotAfter ? regularEnd : Authority.NotAfter;
    }

    /// <summary>A new key and a certificate for a node, in PEM.</summary>
    /// <exception cref="StartupException">The authority is not valid now.</exception>
    public string Issue(NodeCertificate node, DateTimeOffset now)
    {
        if (now >= Authority.NotAfter)
        {
            throw new StartupException(
                "The cluster's CA has expired. Replace it: milena secure change-ca FOLDER --step trust");
        }

        if (now - ClockSkew < Authority.NotBefore)
        {
            throw new StartupException("The cluster's CA is newer than this machine's clock. Set the clock.");
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(node.Subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(node.BuildAlternativeNames());
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension(
                [new Oid(NodeCertificateRule.ServerAuthentication), new Oid(NodeCertificateRule.ClientAuthentication)],
                critical: false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                Authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        var serialNumber = RandomNumberGenerator.GetBytes(SerialNumberBytes);
        using var issued = request.Create(Authority, now - ClockSkew, GetExpiration(now), serialNumber);
        return $"{key.ExportPkcs8PrivateKeyPem()}\n{issued.ExportCertificatePem()}\n{AuthorityPem}";
    }

    public void Dispose() => Authority.Dispose();

    private static ClusterCertificates Create(string name, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return new ClusterCertificates(request.CreateSelfSigned(now - ClockSkew, now.AddYears(20)));
    }

    private static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>()
            .Any(constraints => constraints.CertificateAuthority);
}
