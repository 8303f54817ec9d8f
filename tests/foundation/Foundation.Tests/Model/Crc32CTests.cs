using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class Crc32CTests
{
    /// <summary>Two blocks of long lanes, and every possible rest after them.</summary>
    private const int MaxLength = 3 * 3 * 1024;

    [Fact]
    public void The_standard_check_value_matches() => Assert.Equal(0xE3069283, Crc32C.Compute("123456789"u8));

    [Theory]
    [InlineData(7)]
    public void Every_length_and_alignment_matches_a_bitwise_model(int seed)
    {
        var random = new Random(seed);
        var buffer = new byte[MaxLength + sizeof(ulong)];
        for (var alignment = 0; alignment < sizeof(ulong); alignment++)
        {
            random.NextBytes(buffer);
            var expected = 0u;
            for (var length = 0; length < MaxLength; length++)
            {
                var bytes = buffer.AsSpan(alignment, length);
                var cut = random.Next(length + 1);
                Assert.Equal(expected, Crc32C.Compute(bytes));
                Assert.Equal(expected, Crc32C.Append(Crc32C.Compute(bytes[..cut]), bytes[cut..]));
                expected = AppendBitwise(expected, buffer[alignment + length]);
            }
        }
    }

    private static uint AppendBitwise(uint checksum, byte value)
    {
        var crc = ~checksum ^ value;
        for (var bit = 0; bit < 8; bit++)
        {
            crc = (crc & 1) != 0 ? (crc >> 1) ^ 0x82F63B78 : crc >> 1;
        }

        return ~crc;
    }
}
