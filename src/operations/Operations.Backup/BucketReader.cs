using Milena.ObjectStorage;

namespace Milena.Operations.Backup;

/// <summary>
/// Reads an object sequentially with one request per chunk, so that only one chunk is fetched again after a
/// connection failure.
/// </summary>
/// <param name="length">The expected length in bytes.</param>
internal sealed class BucketReader(Bucket bucket, string name, long length) : Stream
{
    private const int ChunkBytes = 4 << 20;

    /// <summary>
    /// How often to try a chunk whose response is interrupted. The bucket client does not retry once a response has
    /// begun.
    /// </summary>
    private const int MaxAttempts = 5;

    /// <summary>
    /// The read buffer. For a small object it has one spare byte, so that the first read is short and reveals the end.
    /// </summary>
    private readonly byte[] _chunk = new byte[Math.Min(length + 1, ChunkBytes)];
    private long _position;
    private int _chunkPosition;
    private int _chunkLength;
    private bool _isAtEnd;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_chunkPosition == _chunkLength && !_isAtEnd)
        {
            _chunkLength = await ReadChunkAsync(cancellationToken).ConfigureAwait(false);
            _chunkPosition = 0;
            _position += _chunkLength;
            _isAtEnd = _chunkLength < _chunk.Length;
        }

        var count = Math.Min(buffer.Length, _chunkLength - _chunkPosition);
        _chunk.AsMemory(_chunkPosition, count).CopyTo(buffer);
        _chunkPosition += count;
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Not supported: a synchronous read would block a thread until the store responds.</summary>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private async Task<int> ReadChunkAsync(CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await bucket.ReadAsync(name, _position, _chunk, cancellation).ConfigureAwait(false);
            }
            catch (IOException e)
                when (attempt < MaxAttempts && e.InnerException is IOException or HttpRequestException)
            {
                await Task.Delay(TimeSpan.FromSeconds(attempt), cancellation).ConfigureAwait(false);
            }
        }
    }
}
