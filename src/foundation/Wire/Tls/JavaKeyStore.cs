using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Milena.Wire;

/// <summary>Reads JKS, the key store format of older Java versions, which Kafka's settings still have as their default.</summary>
/// <remarks>
/// Big-endian: magic u32, version u32, number of entries u32, the entries, and a SHA-1 over the password, a fixed text and all earlier bytes. An
/// entry is: kind u32 (1 a key, 2 a certificate), alias, date i64; a key also has its encrypted bytes and the number of its certificates. Strings
/// have a u16 length, byte arrays a u32 length. In version 2, a certificate is preceded by its type.
/// </remarks>
[SuppressMessage("Security", "CA5350:Do Not Use Weak Cryptographic Algorithms",
    Justification = "The format is defined by SHA-1, and nothing is written in it.")]
internal ref struct JavaKeyStore
{
    private const uint Magic = 0xFEEDFEED;
    private const uint KeyEntry = 1;
    private const int DigestBytes = 20;
    private const string KeyProtection = "1.3.6.1.4.1.42.2.17.1.1";

    private ReadOnlySpan<byte> _rest;

    public static bool IsMeantBy(ReadOnlySpan<byte> content) =>
        content.Length > 12 + DigestBytes && BinaryPrimitives.ReadUInt32BigEndian(content) == Magic;

    /// <param name="password">Null to read certificates without the integrity check.</param>
    /// <exception cref="FormatException">It cannot be read, or the password is wrong.</exception>
    public static StoreContents Read(ReadOnlySpan<byte> content, string? password, string? keyPassword)
    {
        var body = content[..^DigestBytes];
        if (password is not null
            && !SHA1.HashData([.. Bytes(password), .. "Mighty Aphrodite"u8, .. body]).AsSpan().SequenceEqual(content[^DigestBytes..]))
        {
            throw new FormatException("its password is wrong");
        }

        var reader = new JavaKeyStore { _rest = body[sizeof(uint)..] };
        var hasTypes = reader.TakeUInt32() == 2;
        X509Certificate2? identity = null;
        var certificates = new X509Certificate2Collection();
        for (var entries = reader.TakeUInt32(); entries > 0; entries--)
        {
            var kind = reader.TakeUInt32();
            reader.Take(reader.TakeUInt16());
            reader.Take(sizeof(long));
            var key = kind == KeyEntry ? reader.Take(reader.TakeUInt32()) : default;
            var first = certificates.Count;
            for (var chain = kind == KeyEntry ? reader.TakeUInt32() : 1; chain > 0; chain--)
            {
                reader.Take(hasTypes ? reader.TakeUInt16() : 0u);
                certificates.Add(X509CertificateLoader.LoadCertificate(reader.Take(reader.TakeUInt32())));
            }

            if (kind == KeyEntry && identity is null && certificates.Count > first)
            {
                var plain = Decrypt(key, Bytes(keyPassword ?? password ?? throw new FormatException("it has a private key, and no password is set")));
                identity = X509Certificate2.CreateFromPem(certificates[first].ExportCertificatePem(), PemEncoding.Write("PRIVATE KEY", plain));
            }
        }

        return new StoreContents(identity, certificates);
    }

    /// <summary>
    /// The key is XORed with a chain of hashes, each over the password and the previous hash, starting from a salt. A checksum of the key follows it.
    /// </summary>
    private static byte[] Decrypt(ReadOnlySpan<byte> key, byte[] password)
    {
        if (!AsnDecoder.TryReadEncodedValue(key, AsnEncodingRules.DER, out _, out var start, out _, out _))
        {
            throw new FormatException("its private key is damaged");
        }

        var rest = key[start..];
        AsnDecoder.ReadSequence(rest, AsnEncodingRules.DER, out var algorithmStart, out _, out var algorithmEnd);
        if (AsnDecoder.ReadObjectIdentifier(rest[algorithmStart..], AsnEncodingRules.DER, out _) != KeyProtection)
        {
            throw new FormatException(
                "its private key is protected in a way that is not known here: convert it with keytool -importkeystore -deststoretype pkcs12");
        }

        ReadOnlySpan<byte> protectedKey = AsnDecoder.ReadOctetString(rest[algorithmEnd..], AsnEncodingRules.DER, out _);
        if (protectedKey.Length < 2 * DigestBytes)
        {
            throw new FormatException("its private key is damaged");
        }

        var plain = protectedKey[DigestBytes..^DigestBytes].ToArray();
        var hash = protectedKey[..DigestBytes].ToArray();
        for (var i = 0; i < plain.Length; i++)
        {
            if (i % DigestBytes == 0)
            {
                hash = SHA1.HashData([.. password, .. hash]);
            }

            plain[i] ^= hash[i % DigestBytes];
        }

        if (!SHA1.HashData([.. password, .. plain]).AsSpan().SequenceEqual(protectedKey[^DigestBytes..]))
        {
            throw new FormatException("the password of its private key is wrong (ssl.key.password)");
        }

        return plain;
    }

    private static byte[] Bytes(string password) => Encoding.BigEndianUnicode.GetBytes(password);

    private uint TakeUInt32() => BinaryPrimitives.ReadUInt32BigEndian(Take(sizeof(uint)));

    private uint TakeUInt16() => BinaryPrimitives.ReadUInt16BigEndian(Take(sizeof(ushort)));

    private ReadOnlySpan<byte> Take(uint count)
    {
        if (count > _rest.Length)
        {
            throw new FormatException("it ends too early");
        }

        var taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }
}
