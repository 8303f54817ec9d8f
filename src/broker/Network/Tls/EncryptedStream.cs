using System.Runtime.CompilerServices;
using Milena.Platform;

namespace Milena.Network;

/// <summary>
/// The stream under TLS: the client's socket, buffered so that one system call carries several TLS records of 16 KiB.
/// </summary>
internal sealed class EncryptedStream(ClientSocket socket) : Stream
{
    /// <summary>The most bytes of one receive or send call.</summary>
    private const int MaxBytes = 256 * 1024;

    /// <summary>If fewer bytes are available, they are read straight into the caller's buffer.</summary>
    private const int MinBufferedBytes = 32 * 1024;

    /// <summary>More than any cipher adds to the full-sized TLS records of one send.</summary>
    private const int MaxOverheadBytes = 2 * 1024;

    /// <summary>The first byte of every TLS connection.</summary>
    private const byte HandshakeContentType = 22;

    private byte[] _readBuffer = [];
    private int _readStart;
    private int _readEnd;
    private byte[] _writeBuffer = [];
    private int _bufferedWriteBytes;
    private bool _isBufferingWrites;
    private bool _hasCheckedFirstByte;

    /// <summary>Whether the client's first byte was not TLS.</summary>
    public bool IsClientPlaintext { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Buffers writes until <see cref="SendBufferedWritesAsync"/>, or until the buffer is full.</summary>
    /// <param name="plainBytes">How many bytes will be encrypted.</param>
    public void StartBufferingWrites(int plainBytes)
    {
        _isBufferingWrites = true;
        _writeBuffer = BytePool.Rent(Math.Min(plainBytes + MaxOverheadBytes, MaxBytes));
    }

    public async ValueTask SendBufferedWritesAsync(bool more)
    {
        _isBufferingWrites = false;
        var bytes = _bufferedWriteBytes;
        _bufferedWriteBytes = 0;
        try
        {
            await socket.SendAsync(_writeBuffer.AsMemory(0, bytes), more);
        }
        finally
        {
            ReturnToPool(ref _writeBuffer);
        }
    }

    // SslStream awaits with ConfigureAwait(false). If this method resumed in the event loop's context, SslStream would
    // continue on the thread pool, and cost each request two thread switches.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_readStart == _readEnd)
        {
            if (buffer.IsEmpty || socket.Available < MinBufferedBytes)
            {
                var read = await ReceiveAsync(buffer, cancellationToken).ConfigureAwait(false);
                CheckFirstByteIsTls(buffer, read);
                return read;
            }

            _readBuffer = BytePool.Rent(MaxBytes);
            var received = await socket.ReceiveAsync(_readBuffer).ConfigureAwait(false);
            CheckFirstByteIsTls(_readBuffer, received);
            _readStart = 0;
            _readEnd = received;
        }

        var copiedBytes = Math.Min(buffer.Length, _readEnd - _readStart);
        _readBuffer.AsSpan(_readStart, copiedBytes).CopyTo(buffer.Span);
        _readStart += copiedBytes;
        if (_readStart == _readEnd)
        {
            ReturnToPool(ref _readBuffer);
        }

        return copiedBytes;
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_isBufferingWrites)
        {
            await socket.SendAsync(buffer, more: false);
            return;
        }

        if (_bufferedWriteBytes + buffer.Length > _writeBuffer.Length)
        {
            await socket.SendAsync(_writeBuffer.AsMemory(0, _bufferedWriteBytes), more: true);
            _bufferedWriteBytes = 0;
        }

        // A client may ask for short records, whose overhead is larger.
        if (buffer.Length > _writeBuffer.Length)
        {
            await socket.SendAsync(buffer, more: true);
            return;
        }

        buffer.Span.CopyTo(_writeBuffer.AsSpan(_bufferedWriteBytes));
        _bufferedWriteBytes += buffer.Length;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Does nothing: written bytes are already sent, or are buffered on purpose.</summary>
    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    // Only the handshake can be cancelled.
    private ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation) =>
        cancellation.CanBeCanceled ? ReceiveUntilCancelledAsync(buffer, cancellation) : socket.ReceiveAsync(buffer);

    private async ValueTask<int> ReceiveUntilCancelledAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        using var _ = cancellation.UnsafeRegister(static socket => ((ClientSocket)socket!).Shutdown(), socket);
        return await socket.ReceiveAsync(buffer);
    }

    private void CheckFirstByteIsTls(Memory<byte> buffer, int read)
    {
        if (!_hasCheckedFirstByte && read > 0)
        {
            _hasCheckedFirstByte = true;
            IsClientPlaintext = buffer.Span[0] != HandshakeContentType;
            if (IsClientPlaintext)
            {
                throw new IOException("The client speaks without TLS.");
            }
        }
    }

    private static void ReturnToPool(ref byte[] array)
    {
        if (array.Length > 0)
        {
            BytePool.Return(array);
            array = [];
        }
    }
}
