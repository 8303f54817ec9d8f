using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>One record of a response.</summary>
/// <param name="Time">Null if no timestamp pointer is configured.</param>
/// <param name="Properties">The values for the next request.</param>
internal sealed record Item(
    string Key, DateTimeOffset? Time, IReadOnlyDictionary<string, string?> Properties, JsonElement Value)
{
    private const int HashBytes = 6;

    /// <summary>
    /// A 48-bit hash that distinguishes records with the same timestamp, including two versions of one record.
    /// </summary>
    public long Hash { get; } = ComputeHash(Key, Value);

    public static string DeriveKey(JsonElement value) =>
        new Guid(SHA256.HashData(JsonMarshal.GetRawUtf8Value(value)).AsSpan(0, 16)).ToString();

    /// <summary>Encodes hashes in Base64, eight characters each.</summary>
    public static string WriteHashes(ReadOnlySpan<long> hashes)
    {
        var bytes = new byte[hashes.Length * HashBytes];
        Span<byte> span = stackalloc byte[sizeof(long)];
        for (var i = 0; i < hashes.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(span, hashes[i]);
            span[..HashBytes].CopyTo(bytes.AsSpan(i * HashBytes));
        }

        return Convert.ToBase64String(bytes);
    }

    /// <returns>Null if the string was not written by <see cref="WriteHashes"/>.</returns>
    public static long[]? ReadHashes(string text)
    {
        var bytes = new byte[text.Length];
        if (!Convert.TryFromBase64String(text, bytes, out var length) || length % HashBytes != 0)
        {
            return null;
        }

        var hashes = new long[length / HashBytes];
        Span<byte> span = stackalloc byte[sizeof(long)];
        for (var i = 0; i < hashes.Length; i++)
        {
            bytes.AsSpan(i * HashBytes, HashBytes).CopyTo(span);
            hashes[i] = BinaryPrimitives.ReadInt64LittleEndian(span);
        }

        return hashes;
    }

    private static long ComputeHash(string key, JsonElement value)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(key));
        hash.AppendData([0]);
        hash.AppendData(JsonMarshal.GetRawUtf8Value(value));
        return BinaryPrimitives.ReadInt64LittleEndian(hash.GetHashAndReset()) & ((1L << (8 * HashBytes)) - 1);
    }
}
