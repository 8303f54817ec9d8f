using System.Buffers.Text;
using System.Security.Cryptography;
using Google.Protobuf;

namespace Milena.Schemas.Rules;

/// <summary>A key that encrypts data, in the formats of Confluent's serializers. Thread-safe.</summary>
/// <remarks>
/// AES-GCM gives a random 12-byte nonce, the ciphertext and a 16-byte tag. No algorithm has associated data. A stored
/// key is a Protobuf message of Google's Tink, with the key's bytes in field 3 (<c>AesGcmKey</c>) or 2
/// (<c>AesSivKey</c>).
/// </remarks>
internal sealed class DataKey(string algorithm, byte[] secret, int version = 1)
{
    public const string Aes128Gcm = "AES128_GCM";
    public const string Aes256Gcm = "AES256_GCM";
    public const string Aes256Siv = "AES256_SIV";

    private const int NonceBytes = 12;
    private const int TagBytes = 16;

    public int Version { get; } = version;

    /// <summary>Whether a field's value has the form of ciphertext. Every algorithm adds a tag to the data.</summary>
    public static bool MayBeCiphertext(object value) => value switch
    {
        // An empty value is the default of a field that the writer has not set.
        "" or byte[] { Length: 0 } => true,
        string text => !text.AsSpan().ContainsAnyWhiteSpace() && Base64.IsValid(text, out var length) && length >= TagBytes,
        byte[] bytes => bytes.Length >= TagBytes,
        _ => false,
    };

    /// <summary>A new random key in its stored form.</summary>
    public static byte[] Generate(string algorithm) =>
        [
            (byte)GetKeyFieldTag(algorithm),
            (byte)GetKeyLength(algorithm),
            .. RandomNumberGenerator.GetBytes(GetKeyLength(algorithm)),
        ];

    /// <exception cref="CryptographicException">The bytes are not a stored key of this algorithm.</exception>
    public static DataKey Parse(string algorithm, byte[] stored, int version)
    {
        try
        {
            using var fields = new CodedInputStream(stored);
            for (var tag = fields.ReadTag(); tag != 0; tag = fields.ReadTag())
            {
                if (tag != GetKeyFieldTag(algorithm))
                {
                    fields.SkipLastField();
                    continue;
                }

                var secret = fields.ReadBytes();
                if (secret.Length == GetKeyLength(algorithm))
                {
                    return new DataKey(algorithm, secret.ToByteArray(), version);
                }
            }
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new CryptographicException($"It is no key of {algorithm}.", e);
        }

        throw new CryptographicException($"It is no key of {algorithm}.");
    }

    public byte[] Encrypt(ReadOnlySpan<byte> plain)
    {
        if (algorithm == Aes256Siv)
        {
            return AesSiv.Encrypt(secret, [], plain);
        }

        var data = new byte[NonceBytes + plain.Length + TagBytes];
        RandomNumberGenerator.Fill(data.AsSpan(0, NonceBytes));
        using var aes = new AesGcm(secret, TagBytes);
        aes.Encrypt(data.AsSpan(0, NonceBytes), plain, data.AsSpan(NonceBytes, plain.Length), data.AsSpan(^TagBytes));
        return data;
    }

    /// <exception cref="CryptographicException">The data was changed, or encrypted with another key.</exception>
    public byte[] Decrypt(ReadOnlySpan<byte> data)
    {
        if (algorithm == Aes256Siv)
        {
            return AesSiv.Decrypt(secret, [], data);
        }

        if (data.Length < NonceBytes + TagBytes)
        {
            throw new AuthenticationTagMismatchException();
        }

        var plain = new byte[data.Length - NonceBytes - TagBytes];
        using var aes = new AesGcm(secret, TagBytes);
        aes.Decrypt(data[..NonceBytes], data[NonceBytes..^TagBytes], data[^TagBytes..], plain);
        return plain;
    }

    private static uint GetKeyFieldTag(string algorithm) =>
        WireFormat.MakeTag(algorithm == Aes256Siv ? 2 : 3, WireFormat.WireType.LengthDelimited);

    private static int GetKeyLength(string algorithm) => algorithm switch { Aes128Gcm => 16, Aes256Gcm => 32, _ => 64 };
}
