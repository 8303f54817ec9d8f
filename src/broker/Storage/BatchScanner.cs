using Milena.Model;

namespace Milena.Storage;

/// <summary>Iterates over the batch headers in a range of a segment, reading ahead into the caller's buffer.</summary>
/// <remarks>
/// Stops and sets <see cref="Damaged"/> at bytes that are not a batch, or at a batch that extends past the end.
/// </remarks>
internal ref struct BatchScanner(IDiskFile file, int position, int end, Span<byte> buffer)
{
    /// <summary>Large enough to scan the batches between two index entries with one or two reads.</summary>
    public const int BufferBytes = 4096;

    private readonly Span<byte> _buffer = buffer;
    private int _nextPosition = position;
    private int _bufferedFrom = position;
    private int _bufferedBytes;

    /// <summary>
    /// The header of the current batch. A field, so that it can be passed by reference without a copy.
    /// </summary>
    public RecordBatchHeader Header;

    public int Position { get; private set; } = position;

    /// <summary>The position after the current batch.</summary>
    public readonly int NextPosition => _nextPosition;
    public bool Damaged { get; private set; }

    public bool MoveNext()
    {
        if (_nextPosition >= end || Damaged)
        {
            return false;
        }

        if (_nextPosition < 0 || end - _nextPosition < RecordBatchHeader.Size)
        {
            return StopAtDamage();
        }

        if (_nextPosition + RecordBatchHeader.Size > _bufferedFrom + _bufferedBytes)
        {
            _bufferedFrom = _nextPosition;
            _bufferedBytes = file.Read(_nextPosition, _buffer[..Math.Min(_buffer.Length, end - _nextPosition)]);
            if (_bufferedBytes < RecordBatchHeader.Size)
            {
                return StopAtDamage();
            }
        }

        var bytes = _buffer.Slice(_nextPosition - _bufferedFrom, RecordBatchHeader.Size);
        if (RecordBatchHeader.TryRead(bytes, out Header) != ErrorCode.None)
        {
            return StopAtDamage();
        }

        if (Header.SizeInBytes > end - _nextPosition || Header.LastOffsetDelta < 0 || Header.BaseOffset < 0)
        {
            return StopAtDamage();
        }

        Position = _nextPosition;
        _nextPosition += Header.SizeInBytes;
        return true;
    }

    private bool StopAtDamage()
    {
        Damaged = true;
        return false;
    }
}
