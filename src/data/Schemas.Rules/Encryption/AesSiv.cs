using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Milena.Schemas.Rules;

/// <summary>
/// AES-SIV of RFC 5297 with one string of associated data, built on .NET's AES, which lacks this mode.
/// </summary>
/// <remarks>
/// The first half of a key authenticates, and the second encrypts. The result is the 16-byte synthetic IV, then the
/// ciphertext.
/// </remarks>
internal static class AesSiv
{
    private const int BlockBytes = 16;

    public static byte[] Encrypt(byte[] key, ReadOnlySpan<byte> associated, ReadOnlySpan<byte> plain)
    {
        var iv = ComputeSyntheticIv(key, associated, plain);
        return [.. iv, .. ApplyCounterMode(key, iv, plain)];
    }

    /// <exception cref="CryptographicException">The data was changed, or encrypted with another key.</exception>
    public static byte[] Decrypt(byte[] key, ReadOnlySpan<byte> associated, ReadOnlySpan<byte> data)
    {
        if (data.Length < BlockBytes)
        {
            throw new AuthenticationTagMismatchException();
        }

        var plain = ApplyCounterMode(key, data[..BlockBytes], data[BlockBytes..]);
        if (!CryptographicOperations.FixedTimeEquals(ComputeSyntheticIv(key, associated, plain), data[..BlockBytes]))
        {
            throw new AuthenticationTagMismatchException();
        }

        return plain;
    }

    /// <summary>S2V, section 2.4.</summary>
    private static byte[] ComputeSyntheticIv(byte[] key, ReadOnlySpan<byte> associated, ReadOnlySpan<byte> plain)
    {
        using var aes = Aes.Create();
        aes.Key = key[..(key.Length / 2)];
        var sum = DoubleBlock(ComputeCmac(aes, new byte[BlockBytes])) ^ ComputeCmac(aes, associated);
        var last = plain.Length >= BlockBytes ? plain.ToArray() : PadToBlock(plain);
        XorLastBlock(last, plain.Length >= BlockBytes ? sum : DoubleBlock(sum));
        var iv = new byte[BlockBytes];
        BinaryPrimitives.WriteUInt128BigEndian(iv, ComputeCmac(aes, last));
        return iv;
    }

    /// <summary>
    /// AES-CMAC of RFC 4493: the last block of CBC, after a subkey is mixed into the last block of the data.
    /// </summary>
    private static UInt128 ComputeCmac(Aes aes, ReadOnlySpan<byte> data)
    {
        var subkey = DoubleBlock(
            BinaryPrimitives.ReadUInt128BigEndian(aes.EncryptEcb(new byte[BlockBytes], PaddingMode.None)));
        var endsWithFullBlock = data.Length > 0 && data.Length % BlockBytes == 0;
        var blocks = endsWithFullBlock ? data.ToArray() : PadToBlock(data);
        XorLastBlock(blocks, endsWithFullBlock ? subkey : DoubleBlock(subkey));
        return BinaryPrimitives.ReadUInt128BigEndian(
            aes.EncryptCbc(blocks, new byte[BlockBytes], PaddingMode.None).AsSpan(^BlockBytes));
    }

    /// <summary>
    /// Counter mode, which encrypts and decrypts. Bits 31 and 63 of the first counter are cleared (section 2.5).
    /// </summary>
    private static byte[] ApplyCounterMode(byte[] key, ReadOnlySpan<byte> iv, ReadOnlySpan<byte> data)
    {
        var counter = BinaryPrimitives.ReadUInt128BigEndian(iv) & ~(UInt128)0x8000_0000_8000_0000;
        var counters = new byte[(data.Length + BlockBytes - 1) / BlockBytes * BlockBytes];
        for (var at = 0; at < counters.Length; at += BlockBytes)
        {
            BinaryPrimitives.WriteUInt128BigEndian(counters.AsSpan(at), counter++);
        }

        using var aes = Aes.Create();
        aes.Key = key[(key.Length / 2)..];
        var result = aes.EncryptEcb(counters, PaddingMode.None)[..data.Length];
        for (var i = 0; i < result.Length; i++)
        {
            result[i] ^= data[i];
        }

        return result;
    }

    /// <summary>Doubles in GF(2^128), without a branch on the secret value.</summary>
    private static UInt128 DoubleBlock(UInt128 value) => (value << 1) ^ ((value >> 127) * 0x87);

    private static byte[] PadToBlock(ReadOnlySpan<byte> data)
    {
        var padded = new byte[((data.Length / BlockBytes) + 1) * BlockBytes];
        data.CopyTo(padded);
        padded[data.Length] = 0x80;
        return padded;
    }

    private static void XorLastBlock(Span<byte> data, UInt128 value) =>
        BinaryPrimitives.WriteUInt128BigEndian(
            data[^BlockBytes..], BinaryPrimitives.ReadUInt128BigEndian(data[^BlockBytes..]) ^ value);
}
