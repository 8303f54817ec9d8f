using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Wire;

/// <summary>The certificates that one CA has revoked.</summary>
/// <remarks>
/// The signature is not checked, because a list is as trusted as the CAs in the same file. Dates are not either: a list
/// that has expired still revokes. Source: RFC 5280, section 5.1.
/// </remarks>
internal sealed class RevocationList
{
    private const string AuthorityKeyOid = "2.5.29.35";

    private static readonly Asn1Tag ExtensionsTag = new(TagClass.ContextSpecific, 0, isConstructed: true);

    private readonly HashSet<BigInteger> _serials = [];
    private readonly string _issuer;

    /// <summary>Tells apart two CAs with one name, whose serial numbers may overlap.</summary>
    private readonly ReadOnlyMemory<byte>? _issuerKeyId;

    /// <param name="fields">
    /// An optional version, the algorithm, the issuer, one or two times, optional entries, and optional extensions.
    /// </param>
    private RevocationList(AsnReader fields)
    {
        if (fields.PeekTag() == Asn1Tag.Integer)
        {
            fields.ReadEncodedValue();
        }

        fields.ReadSequence();
        _issuer = new X500DistinguishedName(fields.ReadEncodedValue().Span).Name;
        while (fields.HasData)
        {
            var tag = fields.PeekTag();
            if (tag == Asn1Tag.Sequence)
            {
                AddSerials(fields.ReadSequence());
            }
            else if (tag == ExtensionsTag)
            {
                _issuerKeyId = FindKeyId(fields.ReadSequence(ExtensionsTag).ReadSequence());
            }
            else
            {
                fields.ReadEncodedValue();
            }
        }
    }

    /// <returns>Null if the list is damaged.</returns>
    public static RevocationList? TryRead(byte[] list)
    {
        try
        {
            return new RevocationList(new AsnReader(list, AsnEncodingRules.BER).ReadSequence().ReadSequence());
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException)
        {
            return null;
        }
    }

    public bool Revokes(X509Certificate2 certificate) =>
        _serials.Contains(new BigInteger(certificate.SerialNumberBytes.Span, isBigEndian: true))
        && certificate.IssuerName.Name == _issuer
        && !HasOtherIssuerKey(certificate);

    private static ReadOnlyMemory<byte>? FindKeyId(AsnReader extensions)
    {
        while (extensions.HasData)
        {
            var extension = extensions.ReadSequence();
            if (extension.ReadObjectIdentifier() != AuthorityKeyOid)
            {
                continue;
            }

            var hasCriticalFlag = extension.PeekTag() == Asn1Tag.Boolean;
            if (hasCriticalFlag)
            {
                extension.ReadBoolean();
            }

            return new X509AuthorityKeyIdentifierExtension(extension.ReadOctetString()).KeyIdentifier;
        }

        return null;
    }

    private void AddSerials(AsnReader entries)
    {
        while (entries.HasData)
        {
            _serials.Add(entries.ReadSequence().ReadInteger());
        }
    }

    private bool HasOtherIssuerKey(X509Certificate2 certificate)
    {
        var authority = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault();
        return _issuerKeyId is { } listKey
            && authority?.KeyIdentifier is { } key
            && !key.Span.SequenceEqual(listKey.Span);
    }
}
