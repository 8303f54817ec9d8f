using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Milena.Wire;

/// <summary>
/// Reads JKS, the key store format of older Java versions, which Kafka's settings still have as their default.
/// </summary>
/// <remarks>
/// Numbers are big-endian. Strings have a u16 length, byte arrays a u32 length.
/// <code>
/// Part         Type     Field
/// Header       u32      magic
///              u32      version
///              u32      number of entries
/// Entry        u32      kind: 1 for a key, 2 for a certificate
///              string   alias
///              i64      date
///              bytes    encrypted key (only for a key)
///              u32      number of certificates (only for a key; otherwise there is one)
/// Certificate  string   type (only in version 2)
///              bytes    content
/// Trailer      SHA-1    over the password, a fixed text and all earlier bytes
/// </code>
/// </remarks>
[SuppressMessage("Security", "CA5350:Do Not Use Weak Cryptographic Algorithms",
    Justification = "The format is defined by SHA-1, and nothing is written in it.")]
internal ref struct JavaKeyStore
{
    private const uint Magic = 0xFEEDFEED;
    private const uint KeyEntry = 1;
    private const int HeaderBytes = 12;
    private const int DigestBytes = 20;
    private const string KeyProtectionOid = "1.3.6.1.4.1.42.2.17.1.1";

    private ReadOnlySpan<byte> _remaining;

    public static bool HasJksHeader(ReadOnlySpan<byte> content) =>
        content.Length > HeaderBytes + DigestBytes && BinaryPrimitives.ReadUInt32BigEndian(content) == Magic;

    /// <param name="password">Null to read certificates without the integrity check.</param>
    /// <exception cref="FormatException">It cannot be read, or the password is wrong.</exception>
    public static StoreContents Read(ReadOnlySpan<byte> content, string? password, string? keyPassword)
    {
        var body = content[..^DigestBytes];
        if (password is not null)
        {
            // The JKS format prescribes this fixed text.
            var digest = SHA1.HashData([.. EncodePassword(password), .. "Mighty Aphrodite"u8, .. body]);
            if (!digest.AsSpan().SequenceEqual(content[^DigestBytes..]))
            {
                throw new FormatException("its password is wrong");
            }
        }

        var reader = new JavaKeyStore { _remaining = body[sizeof(uint)..] };
        var version = reader.ReadUInt32();
        var hasTypes = version == 2;
        X509Certificate2? identity = null;
        var certificates = new X509Certificate2Collection();
        for (var entries = reader.ReadUInt32(); entries > 0; entries--)
        {
            var isKeyEntry = reader.ReadUInt32() == KeyEntry;
            // The alias and the date are not needed.
            reader.SkipString();
            reader.ReadBytes(sizeof(long));
            var encryptedKey = isKeyEntry ? reader.ReadByteArray() : default;
            var chainLength = isKeyEntry ? reader.ReadUInt32() : 1;
            var chainStart = certificates.Count;
            for (var i = 0u; i < chainLength; i++)
            {
                if (hasTypes)
                {
                    reader.SkipString();
                }

                certificates.Add(X509CertificateLoader.LoadCertificate(reader.ReadByteArray()));
            }

            if (isKeyEntry && identity is null && chainLength > 0)
            {
                identity = AttachPrivateKey(certificates[chainStart], encryptedKey, keyPassword ?? password);
            }
        }

        return new StoreContents(identity, certificates);
    }

    private static X509Certificate2 AttachPrivateKey(
        X509Certificate2 certificate, ReadOnlySpan<byte> encryptedKey, string? password)
    {
        if (password is null)
        {
            throw new FormatException("it has a private key, and no password is set");
        }

        var keyPem = PemEncoding.Write("PRIVATE KEY", DecryptKey(encryptedKey, EncodePassword(password)));
        return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), keyPem);
    }

    /// <summary>
    /// The key is XORed with a chain of hashes, each over the password and the previous hash, starting from a salt. A
    /// checksum of the key follows it.
    /// </summary>
    private static byte[] DecryptKey(ReadOnlySpan<byte> key, byte[] password)
    {
        if (!AsnDecoder.TryReadEncodedValue(key, AsnEncodingRules.DER, out _, out var start, out _, out _))
        {
            throw new FormatException("its private key is damaged");
        }

        var rest = key[start..];
        AsnDecoder.ReadSequence(rest, AsnEncodingRules.DER, out var algorithmStart, out _, out var algorithmEnd);
        if (AsnDecoder.ReadObjectIdentifier(rest[algorithmStart..], AsnEncodingRules.DER, out _) != KeyProtectionOid)
        {
            throw new FormatException(
                "its private key is protected in a way that is not known here: convert it with keytool -importkeystore -deststoretype pkcs12");
        }

        ReadOnlySpan<byte> protectedKey = AsnDecoder.ReadOctetString(rest[algorithmEnd..], AsnEncodingRules.DER, out _);
        if (protectedKey.Length < 2 * DigestBytes)
        {
            throw new FormatException("its private key is damaged");
        }

        var decrypted = protectedKey[DigestBytes..^DigestBytes].ToArray();
        var hash = protectedKey[..DigestBytes].ToArray();
        for (var i = 0; i < decrypted.Length; i++)
        {
            if (i % DigestBytes == 0)
            {
                hash = SHA1.HashData([.. password, .. hash]);
            }

            decrypted[i] ^= hash[i % DigestBytes];
        }

        if (!SHA1.HashData([.. password, .. decrypted]).AsSpan().SequenceEqual(protectedKey[^DigestBytes..]))
        {
            throw new FormatException("the password of its private key is wrong (ssl.key.password)");
        }

        return decrypted;
    }

    private static byte[] EncodePassword(string password) => Encoding.BigEndianUnicode.GetBytes(password);

    private uint ReadUInt32() => BinaryPrimitives.ReadUInt32BigEndian(ReadBytes(sizeof(uint)));

    private uint ReadUInt16() => BinaryPrimitives.ReadUInt16BigEndian(ReadBytes(sizeof(ushort)));

    private void SkipString() => ReadBytes(ReadUInt16());

    private ReadOnlySpan<byte> ReadByteArray() => ReadBytes(ReadUInt32());

    private ReadOnlySpan<byte> ReadBytes(uint count)
    {
        if (count > _remaining.Length)
        {
            throw new FormatException("it ends too early");
        }

        var bytes = _remaining[..(int)count];
        _remaining = _remaining[(int)count..];
        return bytes;
    }
}
