namespace Milena.Model;

/// <summary>
/// Base-128 integers: unsigned, and zigzag as records use them. Readers advance the position only when they succeed.
/// </summary>
internal static class Varint
{
    /// <summary>The most bytes that a 32-bit number takes.</summary>
    public const int MaxBytes32 = 5;

    /// <summary>The most bytes that a 64-bit number takes.</summary>
    public const int MaxBytes64 = 10;

    /// <summary>
    /// Reads an unsigned 32-bit number and advances the position. Returns false if it is truncated or too long.
    /// </summary>
    public static bool TryReadUnsigned(ReadOnlySpan<byte> bytes, scoped ref int position, out uint value)
    {
        if ((uint)position < (uint)bytes.Length && bytes[position] < 0x80)
        {
            value = bytes[position++];
            return true;
        }
        return TryReadMultiByteUnsigned32(bytes, ref position, out value);
    }

    /// <summary>
    /// Reads an unsigned 64-bit number and advances the position. Returns false if it is truncated or too long.
    /// </summary>
    public static bool TryReadUnsigned64(ReadOnlySpan<byte> bytes, scoped ref int position, out ulong value)
    {
        value = 0;
        var index = position;
        for (var shift = 0; shift < MaxBytes64 * 7; shift += 7)
        {
            if ((uint)index >= (uint)bytes.Length)
            {
                return false;
            }

            var current = bytes[index++];
            // The tenth byte may hold only the 64th bit.
            if (shift == 63 && current > 1)
            {
                return false;
            }

            value |= (ulong)(current & 0x7F) << shift;
            if (current >= 0x80)
            {
                continue;
            }

            position = index;
            return true;
        }
        return false;
    }

    /// <summary>Reads a signed 32-bit number in zigzag form, as <see cref="TryReadUnsigned"/> does.</summary>
    public static bool TryReadInt32(ReadOnlySpan<byte> bytes, scoped ref int position, out int value)
    {
        var read = TryReadUnsigned(bytes, ref position, out var raw);
        value = (int)(raw >> 1) ^ -(int)(raw & 1);
        return read;
    }

    /// <summary>Reads a signed 64-bit number in zigzag form, as <see cref="TryReadUnsigned64"/> does.</summary>
    public static bool TryReadInt64(ReadOnlySpan<byte> bytes, scoped ref int position, out long value)
    {
        var read = TryReadUnsigned64(bytes, ref position, out var raw);
        value = (long)(raw >> 1) ^ -(long)(raw & 1);
        return read;
    }

    /// <summary>Writes an unsigned 32-bit number.</summary>
    /// <returns>Bytes written; <paramref name="destination"/> needs at most <see cref="MaxBytes32"/>.</returns>
    public static int WriteUnsigned(Span<byte> destination, uint value) => WriteUnsigned64(destination, value);

    /// <summary>Writes an unsigned 64-bit number.</summary>
    /// <returns>Bytes written; <paramref name="destination"/> needs at most <see cref="MaxBytes64"/>.</returns>
    public static int WriteUnsigned64(Span<byte> destination, ulong value)
    {
        var length = 0;
        while (value >= 0x80)
        {
            destination[length++] = (byte)(value | 0x80);
            value >>= 7;
        }
        destination[length++] = (byte)value;
        return length;
    }

    /// <summary>
    /// Writes the number in zigzag form, and returns the count of its bytes. The destination must have space for them.
    /// </summary>
    public static int WriteInt32(Span<byte> destination, int value) =>
        WriteUnsigned64(destination, EncodeZigZag(value));

    /// <inheritdoc cref="WriteInt32"/>
    public static int WriteInt64(Span<byte> destination, long value) =>
        WriteUnsigned64(destination, EncodeZigZag(value));

    /// <summary>The count of bytes that <see cref="WriteInt32"/> writes.</summary>
    public static int SizeOfInt32(int value) => SizeOfUnsigned64(EncodeZigZag(value));

    /// <summary>The count of bytes that <see cref="WriteInt64"/> writes.</summary>
    public static int SizeOfInt64(long value) => SizeOfUnsigned64(EncodeZigZag(value));

    /// <summary>The count of bytes that an unsigned number takes.</summary>
    public static int SizeOfUnsigned64(ulong value)
    {
        var significantBits = Math.Max(1, 64 - System.Numerics.BitOperations.LeadingZeroCount(value));
        return (significantBits + 6) / 7;
    }

    private static uint EncodeZigZag(int value) => (uint)((value << 1) ^ (value >> 31));

    private static ulong EncodeZigZag(long value) => (ulong)((value << 1) ^ (value >> 63));

    private static bool TryReadMultiByteUnsigned32(ReadOnlySpan<byte> bytes, scoped ref int position, out uint value)
    {
        value = 0;
        var index = position;
        for (var shift = 0; shift < MaxBytes32 * 7; shift += 7)
        {
            if ((uint)index >= (uint)bytes.Length)
            {
                return false;
            }

            var current = bytes[index++];
            // The fifth byte may hold only the top four bits.
            if (shift == 28 && current > 0x0F)
            {
                return false;
            }

            value |= (uint)(current & 0x7F) << shift;
            if (current >= 0x80)
            {
                continue;
            }

            position = index;
            return true;
        }
        return false;
    }
}
