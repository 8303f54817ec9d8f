using System.Buffers.Binary;
using System.Threading.Channels;
using Milena.Platform;

namespace Milena.Remoting;

/// <summary>Reads and writes the frames of Akka remoting: a little-endian i32 length, and that many bytes.</summary>
/// <remarks>Any thread may write or close. Reads must not overlap. A failed write fails the next read.</remarks>
internal sealed class FrameStream
{
    /// <summary>The most that one TLS record holds. Small frames that wait together share a record.</summary>
    private const int WriteBufferBytes = 16 * 1024;

    /// <summary>A peer that does not read must not make this process run out of memory.</summary>
    private const int MaxQueuedBytes = 48 * 1024 * 1024;

    /// <summary>The memory that a queued frame takes besides its bytes. It bounds the number of tiny frames.</summary>
    private const int QueueEntryBytes = 64;

    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private readonly Stream _stream;
    private readonly int _maxFrameBytes;
    private readonly byte[] _incomingLength = new byte[sizeof(int)];
    private readonly Channel<ReadOnlyMemory<byte>> _outgoing =
        Channel.CreateUnbounded<ReadOnlyMemory<byte>>(new UnboundedChannelOptions { SingleReader = true });
    private readonly Task _writing;
    private long _queuedBytes;

    /// <param name="stream">Disposed by <see cref="CloseAsync"/>.</param>
    public FrameStream(Stream stream, int maxFrameBytes)
    {
        _stream = stream;
        _maxFrameBytes = maxFrameBytes;
        _writing = SupervisedLoop.Ends(_ => Abort()).Start(WriteFramesAsync, CancellationToken.None);
    }

    /// <exception cref="IOException">The connection has ended, or the frame is too large.</exception>
    /// <exception cref="ObjectDisposedException">This side has closed the connection.</exception>
    public async Task<byte[]> ReadAsync(CancellationToken cancellation)
    {
        await _stream.ReadExactlyAsync(_incomingLength, cancellation).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32LittleEndian(_incomingLength);
        if (length < 0 || length > _maxFrameBytes)
        {
            throw new IOException($"A frame of {length} bytes is outside the limit of {_maxFrameBytes}.");
        }

        var frame = GC.AllocateUninitializedArray<byte>(length);
        await _stream.ReadExactlyAsync(frame, cancellation).ConfigureAwait(false);
        return frame;
    }

    /// <summary>Queues a frame, whose bytes must not change afterwards.</summary>
    /// <returns>False if the connection is closed, or the peer has left too much unread.</returns>
    public bool TryWrite(ReadOnlyMemory<byte> frame)
    {
        if (Volatile.Read(ref _queuedBytes) > MaxQueuedBytes)
        {
            return false;
        }

        Interlocked.Add(ref _queuedBytes, frame.Length + QueueEntryBytes);
        return _outgoing.Writer.TryWrite(frame);
    }

    /// <summary>Sends the queued frames, if the peer takes them soon, and closes the connection.</summary>
    public async Task CloseAsync()
    {
        _outgoing.Writer.TryComplete();
        await _writing.WaitAsync(FlushTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Abort();
    }

    /// <summary>Closes the connection, and drops the queued frames.</summary>
    public void Abort()
    {
        _outgoing.Writer.TryComplete();
        _stream.Dispose();
    }

    private async Task WriteFramesAsync()
    {
        var buffered = new BufferedStream(_stream, WriteBufferBytes);
        var length = new byte[sizeof(int)];
        await foreach (var frame in _outgoing.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            BinaryPrimitives.WriteInt32LittleEndian(length, frame.Length);
            await buffered.WriteAsync(length).ConfigureAwait(false);
            await buffered.WriteAsync(frame).ConfigureAwait(false);
            Interlocked.Add(ref _queuedBytes, -(frame.Length + QueueEntryBytes));
            if (!_outgoing.Reader.TryPeek(out _))
            {
                await buffered.FlushAsync().ConfigureAwait(false);
            }
        }
    }
}
