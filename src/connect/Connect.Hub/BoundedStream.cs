namespace Milena.Connect.Hub;

/// <summary>Writes to another stream, up to a limit, because a small package may unpack to any size.</summary>
internal sealed class BoundedStream(Stream inner, long maxBytes, string packageName) : Stream
{
    public const long MaxPackageBytes = 1L << 30;

    private long _writtenBytes;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => inner.Length;

    public override long Position
    {
        get => inner.Position;
        set => throw new NotSupportedException();
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        CountAgainstLimit(buffer.Length);
        inner.Write(buffer);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        CountAgainstLimit(buffer.Length);
        return inner.WriteAsync(buffer, cancellationToken);
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush() => inner.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

    private void CountAgainstLimit(int bytes)
    {
        if (_writtenBytes + bytes > maxBytes)
        {
            throw new HubException($"{packageName} is refused: it has more than {maxBytes >> 20} MiB.");
        }

        _writtenBytes += bytes;
    }
}
