using System.Buffers.Binary;
using System.Numerics;

namespace Milena.Streams;

/// <summary>
/// The 128-bit hash of values in foreign-key joins: MurmurHash3 (x64) with the seed of Kafka Streams, so that stores
/// written by Kafka Streams still work.
/// </summary>
internal static class Murmur3
{
    private const ulong Seed = 104729;
    private const ulong C1 = 0x87c37b91114253d5;
    private const ulong C2 = 0x4cf5ad432745937f;

    public static UInt128 Hash(ReadOnlySpan<byte> data)
    {
        var h1 = Seed;
        var h2 = Seed;
        var rest = data;
        for (; rest.Length >= 16; rest = rest[16..])
        {
            h1 ^= MixFirstWord(BinaryPrimitives.ReadUInt64LittleEndian(rest));
            h1 = ((BitOperations.RotateLeft(h1, 27) + h2) * 5) + 0x52dce729;
            h2 ^= MixSecondWord(BinaryPrimitives.ReadUInt64LittleEndian(rest[8..]));
            h2 = ((BitOperations.RotateLeft(h2, 31) + h1) * 5) + 0x38495ab5;
        }

        Span<byte> tail = stackalloc byte[16];
        tail.Clear();
        rest.CopyTo(tail);
        h1 ^= MixFirstWord(BinaryPrimitives.ReadUInt64LittleEndian(tail));
        h2 ^= MixSecondWord(BinaryPrimitives.ReadUInt64LittleEndian(tail[8..]));

        h1 ^= (ulong)data.Length;
        h2 ^= (ulong)data.Length;
        h1 += h2;
        h2 += h1;
        h1 = ApplyFinalMix(h1);
        h2 = ApplyFinalMix(h2);
        h1 += h2;
        h2 += h1;
        return new UInt128(h1, h2);
    }

    private static ulong MixFirstWord(ulong block) => BitOperations.RotateLeft(block * C1, 31) * C2;

    private static ulong MixSecondWord(ulong block) => BitOperations.RotateLeft(block * C2, 33) * C1;

    private static ulong ApplyFinalMix(ulong hash)
    {
        hash ^= hash >> 33;
        hash *= 0xff51afd7ed558ccd;
        hash ^= hash >> 33;
        hash *= 0xc4ceb9fe1a85ec53;
        return hash ^ (hash >> 33);
    }
}
