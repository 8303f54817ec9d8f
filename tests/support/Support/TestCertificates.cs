using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Support;

/// <summary>A certificate authority for one test. Disposing it deletes its files.</summary>
public sealed class TestCertificates : IDisposable
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly X509Certificate2 _authority;

    public TestCertificates(string name = "Test CA")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        _authority = request.CreateSelfSigned(Now.AddYears(-2), Now.AddYears(2));
        Authority = Write("ca.pem", _authority.ExportCertificatePem());
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-certificates-").FullName;

    /// <summary>The file with the authority's certificate.</summary>
    public string Authority { get; }

    public static string Password => "of-the-store";

    /// <summary>A certificate, valid for a year from <paramref name="from"/>, with its key.</summary>
    /// <param name="from">A day ago by default.</param>
    /// <param name="host">The only name that it is for; null for <c>localhost</c> and 127.0.0.1.</param>
    public X509Certificate2 Issue(string subject, DateTimeOffset? from = null, string? host = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host ?? "localhost");
        if (host is null)
        {
            names.AddIpAddress(IPAddress.Loopback);
        }

        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new Oid(ServerAuthentication), new Oid(ClientAuthentication)], false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_authority, true, false));
        var begin = from ?? Now.AddDays(-1);
        using var issued = request.Create(_authority, begin, begin.AddYears(1), RandomNumberGenerator.GetBytes(8));
        return issued.CopyWithPrivateKey(key);
    }

    /// <summary>
    /// As <see cref="Issue"/>, for a connection of the test's own. Windows cannot use a key for TLS that is only in
    /// memory.
    /// </summary>
    public X509Certificate2 IssueForTls(string subject, DateTimeOffset? from = null, string? host = null)
    {
        using var certificate = Issue(subject, from, host);
        return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
    }

    /// <summary>As <see cref="Issue"/>, in a PEM file.</summary>
    public string IssueFile(string name, string subject, DateTimeOffset? from = null)
    {
        using var certificate = Issue(subject, from);
        return Write(name, PemOf(certificate));
    }

    /// <summary>A revocation list in PEM.</summary>
    public string Revoke(params X509Certificate2[] certificates)
    {
        var list = new CertificateRevocationListBuilder();
        foreach (var certificate in certificates)
        {
            list.AddEntry(certificate, reason: X509RevocationReason.KeyCompromise);
        }

        var bytes = list.Build(_authority, crlNumber: 1, Now.AddDays(1), HashAlgorithmName.SHA256);
        return PemEncoding.WriteString("X509 CRL", bytes);
    }

    public string Write(string name, string text)
    {
        var file = Path.Combine(Folder, name);
        File.WriteAllText(file, text);
        return file;
    }

    public static string PemOf(X509Certificate2 certificate) =>
        $"{certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n";

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
