using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Host.Commands.Secure;

/// <summary>The certificate authority of one cluster, which issues the certificates of its nodes.</summary>
internal sealed class ClusterCertificates : IDisposable
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";
    private const int SerialNumberBytes = 16;

    /// <summary>Certificates are backdated by this time, because a client's clock may be behind.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    private readonly X509Certificate2 _authority;

    private ClusterCertificates(X509Certificate2 authority) => _authority = authority;

    /// <summary>The CA certificate that clients and nodes must trust, in PEM.</summary>
    public string AuthorityPem => _authority.ExportCertificatePem() + "\n";

    /// <summary>The authority's private key in PEM. It can issue certificates for new nodes.</summary>
    public string AuthorityKeyPem => _authority.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem() + "\n";

    public static ClusterCertificates Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Milena cluster CA", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return new ClusterCertificates(request.CreateSelfSigned(now - ClockSkew, now.AddYears(20)));
    }

    /// <exception cref="CryptographicException">
    /// The PEM texts are not a certificate with its key, or the certificate is not an authority.
    /// </exception>
    /// <exception cref="ArgumentException">The key is that of another certificate.</exception>
    public static ClusterCertificates FromPem(string authorityPem, string keyPem)
    {
        var authority = X509Certificate2.CreateFromPem(authorityPem, keyPem);
        if (!IsAuthority(authority))
        {
            throw new CryptographicException(
                $"it is the certificate of {authority.Subject}, which cannot issue others.");
        }

        return new(authority);
    }

    /// <summary>A key and a certificate for a node, in PEM, valid for two years.</summary>
    /// <param name="host">The node's host name or address. The certificate is also valid for localhost.</param>
    public string Issue(string host, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request =
            new CertificateRequest(new X500DistinguishedName($"CN=\"{host}\""), key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        if (!IPAddress.TryParse(host, out var address))
        {
            names.AddDnsName(host);
        }
        else if (!address.Equals(IPAddress.Loopback))
        {
            names.AddIpAddress(address);
        }

        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension(
                [new Oid(ServerAuthentication), new Oid(ClientAuthentication)], critical: false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                _authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        var notAfter = now.AddYears(2);
        if (notAfter >= _authority.NotAfter)
        {
            notAfter = _authority.NotAfter;
        }

        var serialNumber = RandomNumberGenerator.GetBytes(SerialNumberBytes);
        using var issued = request.Create(_authority, now - ClockSkew, notAfter, serialNumber);
        return $"{key.ExportPkcs8PrivateKeyPem()}\n{issued.ExportCertificatePem()}\n{AuthorityPem}";
    }

    /// <summary>The host that a node's certificate was issued for.</summary>
    /// <exception cref="CryptographicException">
    /// The text is not a node certificate that this authority has issued.
    /// </exception>
    public string ReadHostName(string pem)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        if (IsAuthority(certificate) || !HasIssued(certificate))
        {
            throw new CryptographicException(
                $"it is the certificate of {certificate.Subject}, and none that this authority has issued for a node.");
        }

        return certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
    }

    /// <summary>Compares the key ids too, because the authorities of all clusters have the same name.</summary>
    private bool HasIssued(X509Certificate2 certificate)
    {
        if (!certificate.IssuerName.RawData.AsSpan().SequenceEqual(_authority.SubjectName.RawData))
        {
            return false;
        }

        var issuerKey = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault();
        if (issuerKey?.KeyIdentifier is not { } issuerKeyId)
        {
            return false;
        }

        var authorityKey = _authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault();
        return authorityKey is not null && authorityKey.SubjectKeyIdentifierBytes.Span.SequenceEqual(issuerKeyId.Span);
    }

    private static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>()
            .Any(constraints => constraints.CertificateAuthority);

    public void Dispose() => _authority.Dispose();
}
