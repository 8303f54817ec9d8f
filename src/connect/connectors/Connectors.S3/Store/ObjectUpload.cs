using System.Buffers;
using Amazon.S3.Model;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>Uploads one object: in one request, or in parts of equal size if it is larger than one part.</summary>
/// <remarks>
/// Synchronous writes stay in memory until <see cref="SendPartsAsync"/>. An upload that is disposed before <see cref="CompleteAsync"/>
/// leaves nothing in the store.
/// </remarks>
internal sealed class ObjectUpload(ObjectStore store, string key, int expectedBytes) : Stream
{
    private readonly List<PartETag> _parts = [];
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(Math.Clamp(expectedBytes, 1024, store.PartSize));
    private int _length;
    private long _sent;
    private string? _upload;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _sent + _length;

    public override long Position
    {
        get => Length;
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_buffer.Length - _length < buffer.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(
                checked((int)Math.Min(Array.MaxLength, Math.Max(_length + (long)buffer.Length, _buffer.Length * 2L))));
            _buffer.AsSpan(0, _length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        buffer.CopyTo(_buffer.AsSpan(_length));
        _length += buffer.Length;
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        await SendPartsAsync(cancellationToken);
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Sends the parts that are full. The last one waits for <see cref="CompleteAsync"/>.</summary>
    public async ValueTask SendPartsAsync(CancellationToken cancellation)
    {
        var at = 0;
        for (; _length - at > store.PartSize; at += store.PartSize)
        {
            await SendPartAsync(new ArraySegment<byte>(_buffer, at, store.PartSize), cancellation);
        }

        if (at > 0)
        {
            _buffer.AsSpan(at, _length - at).CopyTo(_buffer);
            _length -= at;
        }
    }

    /// <summary>Completes the upload. Only then does the object become visible in the store.</summary>
    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await SendPartsAsync(cancellation);
        if (_upload is null)
        {
            await store.PutAsync(key, new ArraySegment<byte>(_buffer, 0, _length), cancellation);
            return;
        }

        await SendPartAsync(new ArraySegment<byte>(_buffer, 0, _length), cancellation);
        await store.CompleteAsync(key, _upload, _parts, cancellation);
        _upload = null;
    }

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override async ValueTask DisposeAsync()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        if (_upload is not null)
        {
            try
            {
                await store.AbortAsync(key, _upload, CancellationToken.None);
            }
            catch (ConnectException)
            {
                // The store is unavailable. The leftover parts are removed when the same object is written again.
            }
        }

        await base.DisposeAsync();
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private async Task SendPartAsync(ArraySegment<byte> bytes, CancellationToken cancellation)
    {
        _upload ??= await store.BeginAsync(key, cancellation);
        _parts.Add(await store.PutPartAsync(key, _upload, _parts.Count + 1, bytes, cancellation));
        _sent += bytes.Count;
    }
}
