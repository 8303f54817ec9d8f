using System.Security.Cryptography;

namespace Milena.Security.Authentication;

/// <summary>The hashes of SCRAM. The numbers are Kafka's, as in its records and requests.</summary>
public enum ScramHash : sbyte
{
    Sha256 = 1,
    Sha512 = 2,
}

public static class ScramHashes
{
    public static ScramHash[] All { get; } = [ScramHash.Sha256, ScramHash.Sha512];

    /// <summary>The SASL name, <c>SCRAM-SHA-256</c> or <c>SCRAM-SHA-512</c>.</summary>
    public static string MechanismName(this ScramHash hash) =>
        hash == ScramHash.Sha512 ? "SCRAM-SHA-512" : "SCRAM-SHA-256";

    /// <returns>Null if the name is not a SCRAM mechanism.</returns>
    public static ScramHash? Find(string mechanism)
    {
        var index = Array.FindIndex(All, hash => hash.MechanismName() == mechanism);
        return index < 0 ? null : All[index];
    }

    /// <summary>The digest size in bytes, which is also the size of every SCRAM key.</summary>
    public static int Length(this ScramHash hash) =>
        hash == ScramHash.Sha512 ? SHA512.HashSizeInBytes : SHA256.HashSizeInBytes;

    internal static HashAlgorithmName Algorithm(this ScramHash hash) =>
        hash == ScramHash.Sha512 ? HashAlgorithmName.SHA512 : HashAlgorithmName.SHA256;

    internal static byte[] Digest(this ScramHash hash, ReadOnlySpan<byte> data) =>
        hash == ScramHash.Sha512 ? SHA512.HashData(data) : SHA256.HashData(data);

    internal static byte[] Hmac(this ScramHash hash, ReadOnlySpan<byte> key, ReadOnlySpan<byte> data) =>
        hash == ScramHash.Sha512 ? HMACSHA512.HashData(key, data) : HMACSHA256.HashData(key, data);
}
