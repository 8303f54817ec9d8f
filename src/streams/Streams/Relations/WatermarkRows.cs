using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>
/// Maintains a watermark: the task's latest row time minus the grace period. Drops rows that are older than the
/// watermark, and sends the watermark downstream.
/// </summary>
/// <remarks>
/// Like windows, the watermark does not advance past the slowest upstream task. It is stored, so it never moves back.
/// While the partition is idle, it follows the time that the <see cref="IdlePartitionMonitor"/> reports.
/// </remarks>
internal sealed class WatermarkRows<T>(RowOutput<T> output, string store, Func<T, long> timeMs, long graceMs)
    : RelationStep<T, T>(output)
{
    // The initial value includes graceMs, so that subtracting the grace period cannot overflow.
    private readonly LatestRowTime _latest = new(long.MinValue + graceMs);
    private TaskContext _context = null!;
    private RelationStore _store = null!;
    private long _idleMs = long.MinValue;
    private long _watermarkMs = long.MinValue;
    private long _announcedMs = long.MinValue;

    /// <summary>The watermark that the step would have if its partition had never counted as idle.</summary>
    private long _ownWatermarkMs = long.MinValue;

    /// <summary>Null if the step has its store to itself, and gets the rows of its task's own partition.</summary>
    public RowTimeKey? SharedKey { get; init; }

    /// <summary>False to let every time count at once, even if it lies far in the future.</summary>
    public bool PostponesFutureTimes { get; init; } = true;

    public override bool HoldsChanges => true;

    private RowTimeKey TimeKey => SharedKey ?? new RowTimeKey(store, _context.Id.Partition);

    private static ReadOnlySpan<byte> WatermarkKey => [0];

    /// <summary>It has an entry only while the two watermarks differ.</summary>
    private static ReadOnlySpan<byte> OwnWatermarkKey => [1];

    public override void Open(TaskContext context)
    {
        _store = RelationStore.Open(context, store);
        _context = context;
        _watermarkMs = ReadTime(WatermarkKey) ?? long.MinValue;
        _ownWatermarkMs = ReadTime(OwnWatermarkKey) ?? _watermarkMs;
        _latest.Ms = _ownWatermarkMs + graceMs;
    }

    public override void Change(T row, long count)
    {
        var rowMs = timeMs(row);
        if (PostponesFutureTimes)
        {
            _latest.Observe(rowMs);
        }
        else
        {
            _latest.Ms = Math.Max(_latest.Ms, rowMs);
        }

        UpdateWatermark();
        if (rowMs < _watermarkMs)
        {
            _context.Drop(ExplainLateness(rowMs));
            return;
        }

        Output.Change(row, count);
    }

    public override void Advance(long watermarkMs)
    {
        // Ignore upstream watermarks: this step emits its own.
    }

    public override bool Flush()
    {
        TakeIdleTime();
        UpdateWatermark();
        if (_watermarkMs == _announcedMs)
        {
            return false;
        }

        StoreWatermarks();
        _announcedMs = _watermarkMs;
        _context.RowTimes.SetReachedTime(TimeKey, _watermarkMs + graceMs);
        Output.Advance(_watermarkMs);
        return true;
    }

    private string ExplainLateness(long rowMs)
    {
        if (FutureTimes.IsFarAhead(_watermarkMs) && !FutureTimes.IsFarAhead(rowMs))
        {
            return DroppedRecords.BehindFutureTime;
        }

        return rowMs < _ownWatermarkMs ? DroppedRecords.AfterGrace : DroppedRecords.AfterIdleTimeout;
    }

    private void TakeIdleTime()
    {
        if (!_context.RowTimes.IdleMs.TryGetValue(TimeKey, out var idleMs))
        {
            return;
        }

        _idleMs = Math.Max(_idleMs, idleMs);
        if (_context.Watermarks.All.Count > 0)
        {
            // The limit of upstream writers advances only as far as the task's time.
            _context.StreamTimeMs = Math.Max(_context.StreamTimeMs, _idleMs);
        }
    }

    private void UpdateWatermark()
    {
        var limitMs = _context.Watermarks.LimitMs;
        var ownMs = Math.Min(_latest.Ms, limitMs);
        var reachedMs = Math.Max(ownMs, Math.Min(_idleMs, limitMs));
        _ownWatermarkMs = Math.Max(_ownWatermarkMs, ownMs - graceMs);
        _watermarkMs = Math.Max(_watermarkMs, reachedMs - graceMs);
    }

    private void StoreWatermarks()
    {
        WriteTime(WatermarkKey, _watermarkMs);
        if (_ownWatermarkMs < _watermarkMs)
        {
            WriteTime(OwnWatermarkKey, _ownWatermarkMs);
        }
        else if (ReadTime(OwnWatermarkKey) is not null)
        {
            _store.Remove(OwnWatermarkKey);
        }
    }

    private long? ReadTime(ReadOnlySpan<byte> key) =>
        _store.TryRead(key, out var stored) ? BinaryPrimitives.ReadInt64BigEndian(stored) : null;

    private void WriteTime(ReadOnlySpan<byte> key, long valueMs)
    {
        Span<byte> stored = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(stored, valueMs);
        _store.Write(key, stored);
    }
}
