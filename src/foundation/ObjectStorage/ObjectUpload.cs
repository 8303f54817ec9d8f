using System.Buffers;

namespace Milena.ObjectStorage;

/// <summary>Writes one object: in one request, or in parts of equal size if it is larger than one part.</summary>
/// <remarks>
/// Asynchronous writes keep one part in memory. Synchronous writes stay in memory until <see cref="SendPartsAsync"/>.
/// The object becomes visible with <see cref="CompleteAsync"/>; an upload that is disposed before that leaves no
/// object.
/// </remarks>
public sealed class ObjectUpload : Stream
{
    /// <summary>S3 refuses smaller parts, the last one excepted.</summary>
    public const int MinPartBytes = 5 << 20;

    /// <summary>S3 accepts no more parts per object.</summary>
    public const int MaxParts = 10_000;

    /// <summary>
    /// Beyond this size, the buffer grows directly to <see cref="MinPartBytes"/>. Repeated doubling would leave an
    /// array of every intermediate size in the pool.
    /// </summary>
    private const int MaxSmallBufferBytes = 256 << 10;

    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(10);

    private readonly Bucket _bucket;
    private readonly string _key;
    private readonly int _partBytes;
    private readonly IReadOnlyDictionary<string, string> _metadata;

    /// <summary>Rented from the shared pool.</summary>
    private byte[] _buffer;
    private int _bufferedBytes;
    private long _sentBytes;
    private IPartWriter? _partWriter;

    internal ObjectUpload(
        Bucket bucket, string key, int partBytes, long expectedBytes, IReadOnlyDictionary<string, string> metadata)
    {
        _bucket = bucket;
        _key = key;
        _partBytes = partBytes;
        _metadata = metadata;
        _buffer = ArrayPool<byte>.Shared.Rent((int)Math.Clamp(expectedBytes, 0, partBytes));
    }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _sentBytes + _bufferedBytes;

    public override long Position
    {
        get => Length;
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_buffer.Length - _bufferedBytes < buffer.Length)
        {
            var size = Math.Min(Array.MaxLength, Math.Max(_bufferedBytes + (long)buffer.Length, _buffer.Length * 2L));
            if (size > MaxSmallBufferBytes)
            {
                size = Math.Max(size, MinPartBytes);
            }

            var larger = ArrayPool<byte>.Shared.Rent((int)size);
            _buffer.AsSpan(0, _bufferedBytes).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        buffer.CopyTo(_buffer.AsSpan(_bufferedBytes));
        _bufferedBytes += buffer.Length;
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            // More bytes follow, so nothing needs to be held back to keep the final part from being empty.
            await SendFullPartsAsync(minBytesToKeep: 0, cancellationToken).ConfigureAwait(false);
            var count = Math.Min(buffer.Length, _partBytes - _bufferedBytes);
            Write(buffer.Span[..count]);
            buffer = buffer[count..];
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Sends the parts that are full. The last one waits for <see cref="CompleteAsync"/>.</summary>
    public ValueTask SendPartsAsync(CancellationToken cancellation) =>
        SendFullPartsAsync(minBytesToKeep: 1, cancellation);

    /// <summary>Completes when the object is durable. It replaces any object of the same name.</summary>
    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await SendPartsAsync(cancellation).ConfigureAwait(false);
        var last = new ArraySegment<byte>(_buffer, 0, _bufferedBytes);
        if (_partWriter is null)
        {
            await _bucket.PutWholeAsync(_key, last, _metadata, condition: null, cancellation).ConfigureAwait(false);
            return;
        }

        await _partWriter.CompleteAsync(last, cancellation).ConfigureAwait(false);
        _partWriter = null;
    }

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Aborts an incomplete upload. Its parts would cost money, and are not visible in listings.</summary>
    public override async ValueTask DisposeAsync()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        _bufferedBytes = 0;
        if (Interlocked.Exchange(ref _partWriter, null) is { } parts)
        {
            using var timeout = new CancellationTokenSource(AbortTimeout);
            try
            {
                await parts.AbortAsync(timeout.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // Do not hide the error that ended the upload. A lifecycle rule of the bucket can remove the parts.
            }
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <param name="minBytesToKeep">The fewest bytes that stay in the buffer.</param>
    private async ValueTask SendFullPartsAsync(int minBytesToKeep, CancellationToken cancellation)
    {
        var offset = 0;
        for (; _bufferedBytes - offset - minBytesToKeep >= _partBytes; offset += _partBytes)
        {
            await SendPartAsync(new ArraySegment<byte>(_buffer, offset, _partBytes), cancellation)
                .ConfigureAwait(false);
        }

        if (offset > 0)
        {
            _buffer.AsSpan(offset, _bufferedBytes - offset).CopyTo(_buffer);
            _bufferedBytes -= offset;
            _sentBytes += offset;
        }
    }

    private async Task SendPartAsync(ArraySegment<byte> bytes, CancellationToken cancellation)
    {
        _partWriter ??= await _bucket.BeginPartsAsync(_key, _metadata, cancellation).ConfigureAwait(false);
        await _partWriter.AddAsync(bytes, cancellation).ConfigureAwait(false);
    }
}
