using Milena.Platform;

namespace Milena.Http;

/// <summary>A request's body that reserves memory for each piece before a parser gets it.</summary>
/// <remarks>
/// Memory is reserved as bytes arrive, not from Content-Length. Otherwise a few slow clients could exhaust the budget.
/// </remarks>
internal sealed class ReservingBody(Stream body, long? announcedBytes, RequestMemory memory) : Stream
{
    /// <summary>The estimated overhead of a parsed JSON value, regardless of the length of its text.</summary>
    private const int BytesPerValue = 32;

    private const int BytesPerContainer = 128;

    private long _readBytes;
    private long _unreservedBytes;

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
        var read = await body.ReadAsync(buffer, cancellationToken);
        return ReserveForPiece(buffer.Span[..read]);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) =>
        ReserveForPiece(buffer.AsSpan(offset, body.Read(buffer, offset, count)));

    public override void Flush() => body.Flush();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private int ReserveForPiece(ReadOnlySpan<byte> piece)
    {
        var minRequiredBytes = (announcedBytes ?? 0) * RequestMemory.ReservedBytesPerBodyByte;
        if (minRequiredBytes > memory.Budget.MaxBytes)
        {
            throw RequestMemory.CreateRejection(
                new MemoryLimitException(RequestMemory.Owner, minRequiredBytes, memory.Budget.MaxBytes));
        }

        _readBytes += piece.Length;
        // Estimate the number of JSON values, objects and arrays from the punctuation.
        long valueCount = piece.Count((byte)',');
        long containerCount = piece.Count((byte)'{') + piece.Count((byte)'[');
        _unreservedBytes += ((long)piece.Length * RequestMemory.ReservedBytesPerBodyByte)
            + (valueCount * BytesPerValue)
            + (containerCount * BytesPerContainer);
        if (_readBytes > RequestMemory.MaxUnreservedBytes)
        {
            memory.Reserve(_unreservedBytes);
            _unreservedBytes = 0;
        }

        return piece.Length;
    }
}
