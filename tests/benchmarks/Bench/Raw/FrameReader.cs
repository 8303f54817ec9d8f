using System.Buffers.Binary;

namespace Milena.Bench.Raw;

/// <summary>Splits a socket's bytes into frames, without waiting. Its buffer grows to the largest frame.</summary>
internal sealed class FrameReader(IChannel channel, int initialBytes)
{
    private const int MaxFrameBytes = 64 << 20;

    private byte[] _buffer = new byte[initialBytes];
    private int _start;
    private int _end;

    /// <summary>Reads what has arrived, and overwrites the frames that were taken before.</summary>
    /// <returns>False if the connection is closed or reset.</returns>
    public bool TryReceive()
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start.._end).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        var isOpen = channel.TryReceive(_buffer.AsSpan(_end), out var received);
        _end += received;
        return isOpen;
    }

    /// <param name="frame">Without the length in front of it.</param>
    public bool TryTakeFrame(out Memory<byte> frame)
    {
        frame = default;
        if (!BinaryPrimitives.TryReadInt32BigEndian(_buffer.AsSpan(_start.._end), out var length))
        {
            return false;
        }

        if (length is < 0 or > MaxFrameBytes)
        {
            throw new IOException($"A frame claims to have {length} bytes.");
        }

        var size = sizeof(int) + length;
        if (size > _buffer.Length)
        {
            Array.Resize(ref _buffer, size);
        }

        if (size > _end - _start)
        {
            return false;
        }

        frame = _buffer.AsMemory(_start + sizeof(int), length);
        _start += size;
        return true;
    }
}
