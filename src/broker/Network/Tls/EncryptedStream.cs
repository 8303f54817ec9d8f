using Milena.Platform;

namespace Milena.Network;

/// <summary>The stream under TLS: the client's socket, buffered so that one system call carries several TLS records of 16 KiB.</summary>
internal sealed class EncryptedStream(ClientSocket socket) : Stream
{
    /// <summary>The most bytes of one receive or send call.</summary>
    private const int MaxBytes = 256 * 1024;

    /// <summary>If fewer bytes are available, they are read straight into the caller's buffer.</summary>
    private const int MinBufferedBytes = 32 * 1024;

    /// <summary>The first byte of every TLS connection.</summary>
    private const byte Handshake = 22;

    private byte[] _ahead = [];
    private int _from;
    private int _to;
    private byte[] _gathered = [];
    private int _gatheredBytes;
    private bool _gathers;
    private bool _hasBegun;

    /// <summary>Whether the client's first byte was not TLS.</summary>
    public bool IsPlain { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Buffers writes until <see cref="SendGatheredAsync"/>, or until the buffer is full.</summary>
    public void Gather() => _gathers = true;

    public async ValueTask SendGatheredAsync(bool more)
    {
        _gathers = false;
        var bytes = _gatheredBytes;
        _gatheredBytes = 0;
        try
        {
            await socket.SendAsync(_gathered.AsMemory(0, bytes), more);
        }
        finally
        {
            Return(ref _gathered);
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_from == _to)
        {
            if (buffer.IsEmpty || socket.Available < MinBufferedBytes)
            {
                var read = await ReceiveAsync(buffer, cancellationToken);
                CheckFirstByteIsTls(buffer, read);
                return read;
            }

            _ahead = BytePool.Rent(MaxBytes);
            var received = await socket.ReceiveAsync(_ahead);
            CheckFirstByteIsTls(_ahead, received);
            _from = 0;
            _to = received;
        }

        var copiedBytes = Math.Min(buffer.Length, _to - _from);
        _ahead.AsSpan(_from, copiedBytes).CopyTo(buffer.Span);
        _from += copiedBytes;
        if (_from == _to)
        {
            Return(ref _ahead);
        }

        return copiedBytes;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_gathers)
        {
            await socket.SendAsync(buffer, more: false);
            return;
        }

        if (_gatheredBytes + buffer.Length > _gathered.Length)
        {
            if (_gatheredBytes > 0 && _gathered.Length >= MaxBytes)
            {
                await socket.SendAsync(_gathered.AsMemory(0, _gatheredBytes), more: true);
                _gatheredBytes = 0;
            }
            else
            {
                Grow(_gatheredBytes + buffer.Length);
            }
        }

        buffer.Span.CopyTo(_gathered.AsSpan(_gatheredBytes));
        _gatheredBytes += buffer.Length;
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
        if (!_hasBegun && read > 0)
        {
            _hasBegun = true;
            IsPlain = buffer.Span[0] != Handshake;
            if (IsPlain)
            {
                throw new IOException("The client speaks without TLS.");
            }
        }
    }

    private void Grow(int bytes)
    {
        var larger = BytePool.Rent(Math.Max(bytes, Math.Min(2 * _gathered.Length, MaxBytes)));
        _gathered.AsSpan(0, _gatheredBytes).CopyTo(larger);
        Return(ref _gathered);
        _gathered = larger;
    }

    private static void Return(ref byte[] array)
    {
        if (array.Length > 0)
        {
            BytePool.Return(array);
            array = [];
        }
    }
}
