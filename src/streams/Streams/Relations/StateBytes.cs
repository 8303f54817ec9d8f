using System.Buffers;

namespace Milena.Streams;

/// <summary>The numbers and byte strings in the state and the repartition topics of relations.</summary>
/// <remarks>A number is a zigzag varint. A byte string is its length, as such a number, and its bytes.</remarks>
internal static class StateBytes
{
    private const int MaxNumberBytes = 10;

    public static void WriteNumber(ArrayBufferWriter<byte> to, long number)
    {
        var length = 0;
        var span = to.GetSpan(MaxNumberBytes);
        var rest = (ulong)((number << 1) ^ (number >> 63));
        for (; rest > 0x7F; rest >>= 7)
        {
            span[length++] = (byte)(rest | 0x80);
        }

        span[length] = (byte)rest;
        to.Advance(length + 1);
    }

    public static void WriteBytes(ArrayBufferWriter<byte> to, ReadOnlySpan<byte> bytes)
    {
        WriteNumber(to, bytes.Length);
        to.Write(bytes);
    }

    public static long ReadNumber(ref ReadOnlySpan<byte> from)
    {
        var bits = 0UL;
        var length = 0;
        do
        {
            bits |= (ulong)(from[length] & 0x7F) << (7 * length);
        }
        while (from[length++] > 0x7F);

        from = from[length..];
        return (long)(bits >> 1) ^ -(long)(bits & 1);
    }

    public static ReadOnlySpan<byte> ReadBytes(scoped ref ReadOnlySpan<byte> from)
    {
        var length = (int)ReadNumber(ref from);
        var bytes = from[..length];
        from = from[length..];
        return bytes;
    }
}
