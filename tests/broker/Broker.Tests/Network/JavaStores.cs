using System.Buffers.Binary;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Milena.Broker.Tests.Network;

/// <summary>Writes key stores in Java's format JKS, as its keytool did: one key with its certificate.</summary>
internal static class JavaStores
{
    public static byte[] Write(X509Certificate2 certificate, string password)
    {
        var secret = Encoding.BigEndianUnicode.GetBytes(password);
        byte[] store =
        [
            0xFE, 0xED, 0xFE, 0xED, // Magic number
            .. EncodeInt32(2), // Format version
            .. EncodeInt32(1), // Entry count
            .. EncodeInt32(1), // Entry type: private key
            0, 1, (byte)'a', // Alias
            .. new byte[8], // Creation time
            .. WithLength(Protect(certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKey(), secret)),
            .. EncodeInt32(1), 0, 5, .. "X.509"u8, // Certificate count and type
            .. WithLength(certificate.RawData),
        ];

        // The file ends with an integrity hash. The format prescribes this fixed phrase.
        return [.. store, .. SHA1.HashData([.. secret, .. "Mighty Aphrodite"u8, .. store])];
    }

    /// <summary>Encrypts a key as JKS does: XOR with a chain of 20-byte SHA-1 hashes of password and salt.</summary>
    private static byte[] Protect(byte[] key, byte[] secret)
    {
        var salt = RandomNumberGenerator.GetBytes(20);
        var encrypted = (byte[])key.Clone();
        var hash = salt;
        for (var i = 0; i < encrypted.Length; i++)
        {
            hash = i % 20 == 0 ? SHA1.HashData([.. secret, .. hash]) : hash;
            encrypted[i] ^= hash[i % 20];
        }

        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            using (writer.PushSequence())
            {
                writer.WriteObjectIdentifier("1.3.6.1.4.1.42.2.17.1.1");
                writer.WriteNull();
            }

            writer.WriteOctetString([.. salt, .. encrypted, .. SHA1.HashData([.. secret, .. key])]);
        }

        return writer.Encode();
    }

    private static byte[] WithLength(byte[] bytes) => [.. EncodeInt32(bytes.Length), .. bytes];

    private static byte[] EncodeInt32(int value)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return bytes;
    }
}
