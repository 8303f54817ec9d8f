using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Platform.Text;

namespace Milena.Wire;

/// <summary>What a key store or trust store holds.</summary>
/// <param name="Identity">The certificate that has its private key; null where there is none.</param>
/// <param name="Certificates">All certificates, without keys.</param>
internal sealed record StoreContents(X509Certificate2? Identity, X509Certificate2Collection Certificates)
{
    private const int WrongPasswordHResult = unchecked((int)0x80070056);
    private const byte Asn1SequenceTag = 0x30;

    /// <summary>Only PEM has revocation lists.</summary>
    public RevokedCertificates Revoked { get; init; } = RevokedCertificates.None;

    /// <param name="content">A file in JKS, PKCS12 or PEM.</param>
    /// <param name="keyPassword">The password of the private key, if it differs from the store's.</param>
    /// <exception cref="FormatException">
    /// The store is unreadable. The message is a clause that gives the reason.
    /// </exception>
    public static StoreContents Read(byte[] content, string? password, string? keyPassword)
    {
        try
        {
            if (JavaKeyStore.HasJksHeader(content))
            {
                return JavaKeyStore.Read(content, password, keyPassword);
            }

            // PKCS12 starts with an ASN.1 sequence; PEM never does.
            if (content is [Asn1SequenceTag, ..])
            {
                return ReadPkcs12(content, password);
            }

            return ReadPem(TextFile.DecodePem(content), keyPassword ?? password);
        }
        catch (Exception e) when (e is CryptographicException or AsnContentException)
        {
            var reason = e.HResult == WrongPasswordHResult ? "its password is wrong" : e.Message.TrimEnd('.');
            throw new FormatException(reason, e);
        }
    }

    private static StoreContents ReadPem(string text, string? keyPassword)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(text);
        if (certificates.Count == 0)
        {
            throw new FormatException("it has no certificate in PEM, PKCS12 or JKS");
        }

        var revoked = RevokedCertificates.Read(text);
        if (!text.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            return new StoreContents(Identity: null, certificates) { Revoked = revoked };
        }

        try
        {
            return new StoreContents(ReadPemIdentity(text, keyPassword), certificates) { Revoked = revoked };
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException(
                $"its private key cannot be read, does not belong to the first certificate, or ssl.key.password is wrong ({e.Message.TrimEnd('.')})",
                e);
        }
    }

    private static X509Certificate2 ReadPemIdentity(string text, string? keyPassword)
    {
        if (!text.Contains("BEGIN ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal))
        {
            return X509Certificate2.CreateFromPem(text, text);
        }

        if (keyPassword is null)
        {
            throw new FormatException("its private key is encrypted, and ssl.key.password is not set");
        }

        return X509Certificate2.CreateFromEncryptedPem(text, text, keyPassword);
    }

    private static StoreContents ReadPkcs12(byte[] content, string? password)
    {
        // The key must be exportable, because CertificateStores exports and reloads it on Windows.
        var certificates = X509CertificateLoader.LoadPkcs12Collection(
            content, password, X509KeyStorageFlags.Exportable);
        return new StoreContents(certificates.FirstOrDefault(certificate => certificate.HasPrivateKey), certificates);
    }
}
