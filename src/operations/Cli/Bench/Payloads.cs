using System.Buffers.Binary;
using System.Text;

namespace Milena.Cli.Bench;

/// <summary>
/// Record values that compress like typical events: words from a small vocabulary between random numbers.
/// </summary>
/// <remarks>
/// Seeded, so that every run and every broker gets the same bytes. lz4 compresses them to 0.6 of their size, zstd to
/// 0.4.
/// </remarks>
public static class Payloads
{
    /// <summary>The number of bytes at the start of a value that can carry a timestamp.</summary>
    public const int StampBytes = sizeof(long);

    // The total size of the generated values. It exceeds any batch, so that a compression codec never sees a value
    // twice, but is small enough not to evict the broker's pages from memory.
    private const int PoolBytes = 8 << 20;
    private const int MaxValues = 65_536;
    private const int MinValues = 4;

    private static readonly byte[][] Words =
    [
        .. "orderId customer amount currency createdAt status shipped pending region europe warehouse product quantity discount"
            .Split(' ').Select(Encoding.ASCII.GetBytes),
    ];

    /// <summary>Distinct values of <paramref name="bytes"/> bytes, to be sent in turn.</summary>
    public static byte[][] Make(int bytes, int seed = 1)
    {
        var random = new Random(seed);
        var values = new byte[Math.Clamp(PoolBytes / bytes, MinValues, MaxValues)][];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = GenerateValue(bytes, random);
        }

        return values;
    }

    public static void Stamp(Span<byte> value, long ticks) => BinaryPrimitives.WriteInt64LittleEndian(value, ticks);

    public static long ReadStamp(ReadOnlySpan<byte> value) => BinaryPrimitives.ReadInt64LittleEndian(value);

    private static byte[] GenerateValue(int bytes, Random random)
    {
        var value = new byte[bytes];
        for (var position = 0; position < bytes;)
        {
            position += CopyWord(Words[random.Next(Words.Length)], value, position);
            for (var digit = random.Next(4, 12); digit > 0 && position < bytes; digit--)
            {
                value[position++] = (byte)('0' + random.Next(10));
            }
        }
        return value;
    }

    private static int CopyWord(ReadOnlySpan<byte> word, Span<byte> value, int position)
    {
        var length = Math.Min(word.Length, value.Length - position);
        word[..length].CopyTo(value[position..]);
        return length;
    }
}
