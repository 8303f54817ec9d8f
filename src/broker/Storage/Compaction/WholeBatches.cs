using Milena.Model;

namespace Milena.Storage;

/// <summary>Iterates over the batches of a sealed segment and their bytes, using large reads.</summary>
/// <exception cref="UncleanableLogException">The file holds something other than whole batches with correct CRCs.</exception>
internal sealed class WholeBatches(Segment segment, int position, PooledBytes buffer, int readBytes, CleanerThrottle throttle)
{
    private readonly int _end = segment.Size;
    private int _next = position;
    private int _bufferedFrom = position;
    private int _buffered;
    private int _at;
    private RecordBatchHeader _header;

    public ref readonly RecordBatchHeader Header => ref _header;

    public Span<byte> Batch => buffer.Span.Slice(_at, _header.SizeInBytes);

    public bool IsLast => _next == _end;

    public bool MoveNext()
    {
        if (_next >= _end) return false;
        if (!Buffered(RecordBatchHeader.Size) || !TryReadHeader() || !Buffered(_header.SizeInBytes)) throw Damaged("no whole batch");
        // Check the CRC now: a rewritten batch gets a new CRC, which would hide earlier damage.
        if (RecordBatchHeader.ComputeCrc(Batch) != _header.Crc) throw Damaged("a batch with a wrong CRC");
        _next += _header.SizeInBytes;
        return true;
    }

    public UncleanableLogException Damaged(string what) =>
        new($"There is {what} at position {_bufferedFrom + _at} of {Path.GetFileName(segment.Path)}.");

    private bool TryReadHeader() =>
        RecordBatchHeader.TryRead(buffer.Span[_at..], out _header) == ErrorCode.None && _header.LastOffsetDelta >= 0;

    /// <summary>Ensures that the buffer holds this many bytes from the current position on. False if the file has fewer.</summary>
    private bool Buffered(int bytes)
    {
        _at = _next - _bufferedFrom;
        if (_at + bytes <= _buffered) return true;
        if (bytes > _end - _next) return false;
        var wanted = Math.Min(Math.Max(bytes, readBytes), _end - _next);
        buffer.Clear();
        buffer.Free(wanted);
        buffer.Advance(wanted);
        (_bufferedFrom, _at) = (_next, 0);
        throttle.Take(wanted);
        _buffered = segment.File.Read(_next, buffer.Span);
        return _buffered >= bytes;
    }
}
