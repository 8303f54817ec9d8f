using System.Buffers;

namespace Milena.Streams;

/// <summary>The numbers and byte strings in the state and the repartition topics of relations.</summary>
/// <remarks>A number is a zigzag varint. A byte string is its length, as such a number, and its bytes.</remarks>
internal static class StateBytes
{
    private const int MaxNumberBytes = 10;
    private const int PayloadMask = 0x7F;
    private const int ContinuationBit = 0x80;

    public static void WriteNumber(IBufferWriter<byte> destination, long number)
    {
        var length = 0;
        var span = destination.GetSpan(MaxNumberBytes);
        var zigzag = (ulong)((number << 1) ^ (number >> 63));
        while (zigzag > PayloadMask)
        {
            span[length++] = (byte)(zigzag | ContinuationBit);
            zigzag >>= 7;
        }

        span[length] = (byte)zigzag;
        destination.Advance(length + 1);
    }

    public static void WriteBytes(IBufferWriter<byte> destination, ReadOnlySpan<byte> bytes)
    {
        WriteNumber(destination, bytes.Length);
        if (!bytes.IsEmpty)
        {
            bytes.CopyTo(destination.GetSpan(bytes.Length));
            destination.Advance(bytes.Length);
        }
    }

    public static long ReadNumber(scoped ref ReadOnlySpan<byte> source)
    {
        var zigzag = 0UL;
        var length = 0;
        byte current;
        do
        {
            current = source[length];
            zigzag |= (ulong)(current & PayloadMask) << (7 * length);
            length++;
        }
        while ((current & ContinuationBit) != 0);

        source = source[length..];
        return (long)(zigzag >> 1) ^ -(long)(zigzag & 1);
    }

    public static ReadOnlySpan<byte> ReadBytes(scoped ref ReadOnlySpan<byte> source)
    {
        var length = (int)ReadNumber(ref source);
        var bytes = source[..length];
        source = source[length..];
        return bytes;
    }
}
