using System.Buffers.Binary;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Remoting;

/// <summary>
/// Splits incoming bytes into responses. Each goes into a pooled array that grows with the bytes that arrive, not with
/// the announced length.
/// </summary>
/// <param name="completed">
/// Receives the pooled array and the length of a response without its length prefix. It must return the array to the
/// pool.
/// </param>
internal sealed class FrameAssembler(Action<byte[], int> completed)
{
    /// <summary>A full fetch of one partition is 1 MiB plus headers. Growing would copy all of it once more.</summary>
    private const int MaxInitialBufferBytes = 2 * 1024 * 1024;

    private const long GrowthFactor = 4;

    private readonly byte[] _lengthPrefix = new byte[sizeof(int)];
    private int _prefixBytesRead;
    private byte[]? _frame;
    private int _frameLength;
    private int _frameBytesRead;

    /// <exception cref="InvalidDataException">The bytes are not valid response frames.</exception>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = _frame is null ? ReadLengthPrefix(bytes) : ReadFrameBody(_frame, bytes);
        }
    }

    private ReadOnlySpan<byte> ReadLengthPrefix(ReadOnlySpan<byte> bytes)
    {
        var count = Math.Min(bytes.Length, sizeof(int) - _prefixBytesRead);
        bytes[..count].CopyTo(_lengthPrefix.AsSpan(_prefixBytesRead));
        _prefixBytesRead += count;
        if (_prefixBytesRead == sizeof(int))
        {
            _frameLength = BinaryPrimitives.ReadInt32BigEndian(_lengthPrefix);
            // A response has at least its correlation id.
            if (_frameLength is < sizeof(int) or > Frames.MaxBytes)
            {
                throw new InvalidDataException($"The node announces a response of {_frameLength} bytes.");
            }

            _prefixBytesRead = 0;
            _frameBytesRead = 0;
            _frame = BytePool.Rent(Math.Min(_frameLength, MaxInitialBufferBytes));
        }

        return bytes[count..];
    }

    private ReadOnlySpan<byte> ReadFrameBody(byte[] frame, ReadOnlySpan<byte> bytes)
    {
        var count = Math.Min(bytes.Length, _frameLength - _frameBytesRead);
        if (_frameBytesRead + count > frame.Length)
        {
            var grownSize = Math.Max(_frameBytesRead + count, GrowthFactor * frame.Length);
            var larger = BytePool.Rent((int)Math.Min(_frameLength, grownSize));
            frame.AsSpan(0, _frameBytesRead).CopyTo(larger);
            BytePool.Return(frame);
            frame = larger;
            _frame = larger;
        }

        bytes[..count].CopyTo(frame.AsSpan(_frameBytesRead));
        _frameBytesRead += count;
        if (_frameBytesRead == _frameLength)
        {
            _frame = null;
            completed(frame, _frameLength);
        }

        return bytes[count..];
    }
}
