using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Milena.Model;

/// <summary>CRC-32C (Castagnoli). The check value of "123456789" is 0xE3069283.</summary>
/// <remarks>
/// The CPU's CRC instruction has a latency of three cycles, but one can start every cycle. Large inputs are therefore
/// split into three lanes whose CRCs are computed in an interleaved loop. To combine them, a lane's CRC is advanced as
/// if <see cref="LaneBytes"/> zero bytes had been appended, using a lookup table, and XORed with the next lane's CRC.
/// </remarks>
public static class Crc32C
{
    private const uint ReflectedPolynomial = 0x82F63B78;
    private const int LaneBytes = 1024;
    private static readonly uint[] ShiftByLane = BuildShiftTable(LaneBytes);

    /// <summary>The checksum of the bytes.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes) => Append(0, bytes);

    /// <summary>
    /// Continues from <paramref name="seed"/>, the CRC of everything before <paramref name="bytes"/>.
    /// </summary>
    public static uint Append(uint seed, ReadOnlySpan<byte> bytes)
    {
        var crc = ~seed;
        while (bytes.Length >= 3 * LaneBytes)
        {
            crc = AppendThreeLanes(crc, bytes[..(3 * LaneBytes)]);
            bytes = bytes[(3 * LaneBytes)..];
        }
        var words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (var word in words)
        {
            crc = BitOperations.Crc32C(crc, ToLittleEndian(word));
        }
        foreach (var value in bytes[(words.Length * sizeof(ulong))..])
        {
            crc = BitOperations.Crc32C(crc, value);
        }
        return ~crc;
    }

    private static uint AppendThreeLanes(uint crc, ReadOnlySpan<byte> bytes)
    {
        var first = MemoryMarshal.Cast<byte, ulong>(bytes[..LaneBytes]);
        var second = MemoryMarshal.Cast<byte, ulong>(bytes.Slice(LaneBytes, LaneBytes));
        var third = MemoryMarshal.Cast<byte, ulong>(bytes.Slice(2 * LaneBytes, LaneBytes));
        uint crcSecond = 0, crcThird = 0;
        for (var i = 0; i < first.Length && i < second.Length && i < third.Length; i++)
        {
            crc = BitOperations.Crc32C(crc, ToLittleEndian(first[i]));
            crcSecond = BitOperations.Crc32C(crcSecond, ToLittleEndian(second[i]));
            crcThird = BitOperations.Crc32C(crcThird, ToLittleEndian(third[i]));
        }
        return ShiftPastLane(ShiftPastLane(crc) ^ crcSecond) ^ crcThird;
    }

    private static ulong ToLittleEndian(ulong word) =>
        BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word);

    private static uint ShiftPastLane(uint crc)
    {
        var table = ShiftByLane;
        return table[crc & 0xFF] ^ table[256 + ((crc >> 8) & 0xFF)] ^ table[512 + ((crc >> 16) & 0xFF)]
            ^ table[768 + (crc >> 24)];
    }

    // Builds one table of 256 entries for each of the four bytes of a CRC. Appending zeros is linear over GF(2), so the
    // entry for a byte value is the XOR of the results for its individual bits.
    private static uint[] BuildShiftTable(int zeroBytes)
    {
        Span<uint> shiftedBits = stackalloc uint[32];
        for (var bit = 0; bit < 32; bit++)
        {
            var crc = 1u << bit;
            for (var step = 0; step < zeroBytes * 8; step++)
            {
                crc = (crc & 1) != 0 ? (crc >> 1) ^ ReflectedPolynomial : crc >> 1;
            }
            shiftedBits[bit] = crc;
        }
        var table = new uint[4 * 256];
        for (var byteIndex = 0; byteIndex < 4; byteIndex++)
        {
            for (var value = 0; value < 256; value++)
            {
                uint sum = 0;
                for (var bit = 0; bit < 8; bit++)
                {
                    if ((value & (1 << bit)) != 0)
                    {
                        sum ^= shiftedBits[(byteIndex * 8) + bit];
                    }
                }
                table[(byteIndex * 256) + value] = sum;
            }
        }
        return table;
    }
}
