using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Wire;

/// <summary>The certificates that the revocation lists in a PEM trust store name.</summary>
/// <remarks>
/// Signatures are not checked, because the lists are as trusted as the CAs beside them. Dates are not either: a list
/// that has expired still revokes. Source: RFC 5280, section 5.1.
/// </remarks>
internal sealed class RevokedCertificates
{
    private const string Label = "X509 CRL";

    private readonly HashSet<(string Issuer, BigInteger Serial)> _entries = [];

    public static RevokedCertificates None { get; } = new();

    /// <exception cref="FormatException">A list is damaged. The message is a clause.</exception>
    public static RevokedCertificates Read(ReadOnlySpan<char> pem)
    {
        var revoked = new RevokedCertificates();
        var unreadLists = pem.Count($"-----BEGIN {Label}-----");
        while (PemEncoding.TryFind(pem, out var block))
        {
            if (pem[block.Label] is Label)
            {
                revoked.AddList(Convert.FromBase64String(pem[block.Base64Data].ToString()));
                unreadLists--;
            }

            pem = pem[block.Location.End..];
        }

        if (unreadLists > 0)
        {
            throw new FormatException("a revocation list in it is incomplete, or does not begin on a line of its own");
        }

        return revoked;
    }

    /// <returns>The peer's certificate or one of its issuers; null if none is revoked.</returns>
    public X509Certificate2? FindIn(X509Chain chain) =>
        _entries.Count == 0 ? null : chain.ChainElements.Select(element => element.Certificate).FirstOrDefault(Has);

    private bool Has(X509Certificate2 certificate) => _entries.Contains(
        (certificate.IssuerName.Name, new BigInteger(certificate.SerialNumberBytes.Span, isBigEndian: true)));

    private void AddList(byte[] list)
    {
        try
        {
            AddEntries(new AsnReader(list, AsnEncodingRules.BER).ReadSequence().ReadSequence());
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException)
        {
            throw new FormatException("a revocation list in it is damaged", e);
        }
    }

    /// <param name="fields">
    /// An optional version, the algorithm, the issuer, one or two times, optional entries, and optional extensions.
    /// </param>
    private void AddEntries(AsnReader fields)
    {
        if (fields.PeekTag() == Asn1Tag.Integer)
        {
            fields.ReadEncodedValue();
        }

        fields.ReadSequence();
        var issuer = new X500DistinguishedName(fields.ReadEncodedValue().Span).Name;
        while (fields.HasData && fields.PeekTag() != Asn1Tag.Sequence)
        {
            fields.ReadEncodedValue();
        }

        if (!fields.HasData)
        {
            return;
        }

        var entries = fields.ReadSequence();
        while (entries.HasData)
        {
            _entries.Add((issuer, entries.ReadSequence().ReadInteger()));
        }
    }
}
