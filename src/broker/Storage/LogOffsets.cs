namespace Milena.Storage;

/// <summary>
/// The offsets that a log's writer and flushes publish to other threads. <see cref="Log"/> describes each.
/// </summary>
internal sealed class LogOffsets(long start, long highWatermark, long end)
{
    private const long None = -1;

    private long _start = start;
    private long _firstUnstable = None;
    private long _highWatermark = Math.Clamp(highWatermark, start, end);
    private long _end = end;
    private long _flushed;
    private long _recoveryPoint;

    public long Start { get => Volatile.Read(ref _start); set => Volatile.Write(ref _start, value); }
    public long HighWatermark
    {
        get => Volatile.Read(ref _highWatermark);
        set => Volatile.Write(ref _highWatermark, value);
    }
    public long End { get => Volatile.Read(ref _end); set => Volatile.Write(ref _end, value); }
    public long Flushed { get => Volatile.Read(ref _flushed); set => Volatile.Write(ref _flushed, value); }
    public long RecoveryPoint
    {
        get => Volatile.Read(ref _recoveryPoint);
        set => Volatile.Write(ref _recoveryPoint, value);
    }

    /// <remarks>
    /// Retention may have deleted the start of an open transaction. The offset is then raised to the log start offset,
    /// so that consumers never get a deleted offset.
    /// </remarks>
    public long? FirstUnstable
    {
        get
        {
            var offset = Volatile.Read(ref _firstUnstable);
            return offset is not None ? offset : null;
        }

        set
        {
            var offset = value is null ? None : Math.Max(value.Value, _start);
            Volatile.Write(ref _firstUnstable, offset);
        }
    }

    public long LastStable(long highWatermark) => Math.Min(FirstUnstable ?? highWatermark, highWatermark);
}
