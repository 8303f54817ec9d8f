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
    public void StartBufferingWrites() => _isBufferingWrites = true;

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

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_readStart == _readEnd)
        {
            if (buffer.IsEmpty || socket.Available < MinBufferedBytes)
            {
                var read = await ReceiveAsync(buffer, cancellationToken);
                CheckFirstByteIsTls(buffer, read);
                return read;
            }

            _readBuffer = BytePool.Rent(MaxBytes);
            var received = await socket.ReceiveAsync(_readBuffer);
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
            if (_bufferedWriteBytes > 0 && _writeBuffer.Length >= MaxBytes)
            {
                await socket.SendAsync(_writeBuffer.AsMemory(0, _bufferedWriteBytes), more: true);
                _bufferedWriteBytes = 0;
            }
            else
            {
                GrowWriteBuffer(_bufferedWriteBytes + buffer.Length);
            }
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

    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        // Only the handshake can be cancelled.
        if (!cancellation.CanBeCanceled)
        {
            return await socket.ReceiveAsync(buffer);
        }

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

    private void GrowWriteBuffer(int bytes)
    {
        var larger = BytePool.Rent(Math.Max(bytes, Math.Min(2 * _writeBuffer.Length, MaxBytes)));
        _writeBuffer.AsSpan(0, _bufferedWriteBytes).CopyTo(larger);
        ReturnToPool(ref _writeBuffer);
        _writeBuffer = larger;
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
