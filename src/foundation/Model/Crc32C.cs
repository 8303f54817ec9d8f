using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Milena.Model;

/// <summary>CRC-32C (Castagnoli). The check value of "123456789" is 0xE3069283.</summary>
/// <remarks>
/// The CRC instruction of x64 and ARM64 has a latency of up to three cycles, but one can start every cycle. The input
/// is therefore split into blocks of three lanes, whose CRCs are computed in an interleaved loop. Combining the lanes
/// has a fixed cost, so long lanes go first, and short ones take most of the rest.
/// </remarks>
internal static class Crc32C
{
    private const int LongLaneBytes = 1024;
    private const int ShortLaneBytes = 80;

    private static readonly Lanes LongLanes = new(LongLaneBytes);
    private static readonly Lanes ShortLanes = new(ShortLaneBytes);

    /// <summary>The checksum of the bytes.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes) => Append(0, bytes);

    /// <summary>
    /// Continues from <paramref name="seed"/>, the CRC of everything before <paramref name="bytes"/>.
    /// </summary>
    public static uint Append(uint seed, ReadOnlySpan<byte> bytes)
    {
        var crc = ~seed;
        var words = MemoryMarshal.Cast<byte, ulong>(bytes);
        var lastBytes = bytes[(words.Length * sizeof(ulong))..];
        if (bytes.Length >= 3 * ShortLaneBytes)
        {
            crc = LongLanes.AppendBlocks(crc, ref words);
            crc = ShortLanes.AppendBlocks(crc, ref words);
        }

        foreach (var word in words)
        {
            crc = BitOperations.Crc32C(crc, ToLittleEndian(word));
        }

        foreach (var value in lastBytes)
        {
            crc = BitOperations.Crc32C(crc, value);
        }

        return ~crc;
    }

    private static ulong ToLittleEndian(ulong word) =>
        BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word);

    /// <summary>Computes the CRC of blocks that consist of three lanes of one length.</summary>
    /// <remarks>
    /// To combine two lanes, the first one's CRC is advanced as if a lane of zeros had been appended, using a lookup
    /// table, and XORed with the second one's CRC.
    /// </remarks>
    private sealed class Lanes(int laneBytes)
    {
        private readonly int _laneWords = laneBytes / sizeof(ulong);
        private readonly uint[] _shiftTable = BuildShiftTable(laneBytes / sizeof(ulong));

        /// <param name="words">Is left with the words after the last whole block.</param>
        /// <remarks>Compiled at the first call, because precompiled code would make a call for each word.</remarks>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public uint AppendBlocks(uint crc, ref ReadOnlySpan<ulong> words)
        {
            var laneWords = _laneWords;
            var rest = words;
            for (; rest.Length >= 3 * laneWords; rest = rest[(3 * laneWords)..])
            {
                var first = rest[..laneWords];
                var second = rest.Slice(laneWords, first.Length);
                var third = rest.Slice(2 * laneWords, first.Length);
                uint crcSecond = 0, crcThird = 0;
                for (var i = 0; i < first.Length; i++)
                {
                    crc = BitOperations.Crc32C(crc, ToLittleEndian(first[i]));
                    crcSecond = BitOperations.Crc32C(crcSecond, ToLittleEndian(second[i]));
                    crcThird = BitOperations.Crc32C(crcThird, ToLittleEndian(third[i]));
                }

                crc = ShiftPastLane(ShiftPastLane(crc) ^ crcSecond) ^ crcThird;
            }

            words = rest;
            return crc;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private uint ShiftPastLane(uint crc)
        {
            var table = _shiftTable;
            return table[crc & 0xFF] ^ table[256 + ((crc >> 8) & 0xFF)] ^ table[512 + ((crc >> 16) & 0xFF)]
                ^ table[768 + (crc >> 24)];
        }

        // Builds one table of 256 entries for each of the four bytes of a CRC. Appending zeros is linear over GF(2), so
        // the entry for a byte value is the XOR of the entries for its highest bit and for its other bits.
        private static uint[] BuildShiftTable(int zeroWords)
        {
            var table = new uint[4 * 256];
            for (var bit = 0; bit < 32; bit++)
            {
                var shiftedBit = 1u << bit;
                for (var word = 0; word < zeroWords; word++)
                {
                    shiftedBit = BitOperations.Crc32C(shiftedBit, 0UL);
                }

                var entries = table.AsSpan(bit / 8 * 256, 256);
                var highestBit = 1 << (bit % 8);
                for (var otherBits = 0; otherBits < highestBit; otherBits++)
                {
                    entries[highestBit + otherBits] = shiftedBit ^ entries[otherBits];
                }
            }

            return table;
        }
    }
}
