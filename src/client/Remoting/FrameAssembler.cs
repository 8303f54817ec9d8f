using System.Buffers.Binary;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Remoting;

/// <summary>
/// Splits incoming bytes into responses. Each goes into a pooled array that grows with the bytes that arrive, not with the announced length.
/// </summary>
/// <param name="completed">
/// Receives the pooled array and the length of a response without its length prefix. It must return the array to the pool.
/// </param>
internal sealed class FrameAssembler(Action<byte[], int> completed)
{
    private const int TrustedBytes = 1024 * 1024;
    private const long GrowthFactor = 4;

    private readonly byte[] _size = new byte[sizeof(int)];
    private int _sizeFilled;
    private byte[]? _frame;
    private int _length;
    private int _filled;

    /// <exception cref="InvalidDataException">The bytes are not valid response frames.</exception>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = _frame is null ? AddToSize(bytes) : AddToFrame(_frame, bytes);
        }
    }

    private ReadOnlySpan<byte> AddToSize(ReadOnlySpan<byte> bytes)
    {
        var count = Math.Min(bytes.Length, sizeof(int) - _sizeFilled);
        bytes[..count].CopyTo(_size.AsSpan(_sizeFilled));
        _sizeFilled += count;
        if (_sizeFilled == sizeof(int))
        {
            _length = BinaryPrimitives.ReadInt32BigEndian(_size);
            // A response has at least its correlation id.
            if (_length is < sizeof(int) or > Frames.MaxBytes)
            {
                throw new InvalidDataException($"The node announces a response of {_length} bytes.");
            }

            _sizeFilled = 0;
            _filled = 0;
            _frame = BytePool.Rent(Math.Min(_length, TrustedBytes));
        }

        return bytes[count..];
    }

    private ReadOnlySpan<byte> AddToFrame(byte[] frame, ReadOnlySpan<byte> bytes)
    {
        var count = Math.Min(bytes.Length, _length - _filled);
        if (_filled + count > frame.Length)
        {
            var grownSize = Math.Max(_filled + count, GrowthFactor * frame.Length);
            var larger = BytePool.Rent((int)Math.Min(_length, grownSize));
            frame.AsSpan(0, _filled).CopyTo(larger);
            BytePool.Return(frame);
            frame = larger;
            _frame = larger;
        }

        bytes[..count].CopyTo(frame.AsSpan(_filled));
        _filled += count;
        if (_filled == _length)
        {
            _frame = null;
            completed(frame, _length);
        }

        return bytes[count..];
    }
}
