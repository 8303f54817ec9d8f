using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>Each record with a value adds a row.</summary>
internal sealed class StreamRows<TKey, TValue>(RowOutput<TValue> output) : RelationSource<TKey, TValue, TValue>(output)
{
    protected override void Take(in Record<TKey, TValue> record)
    {
        if (record.HasValue)
        {
            Output.Change(record.Value, 1);
        }
    }
}

/// <summary>Each change of a table removes the row of the old value, and adds that of the new one.</summary>
internal sealed class TableRows<TKey, TValue, T>(RowOutput<T> output, Func<TKey, TValue, T> select)
    : RelationSource<TKey, Change<TValue>, T>(output)
{
    public override void Open(TaskContext context) => RelationStore.RequireExactlyOnce(context);

    protected override void Take(in Record<TKey, Change<TValue>> record)
    {
        if (record.Value is { IsLatest: true, Old.Has: true })
        {
            Output.Change(select(record.Key, record.Value.Old.Value), -1);
        }

        if (record.Value is { IsLatest: true, New.Has: true })
        {
            Output.Change(select(record.Key, record.Value.New.Value), 1);
        }
    }
}

/// <summary>
/// Maintains a watermark: the task's latest row time minus the grace period. Drops rows that are older than the
/// watermark, and sends the watermark downstream.
/// </summary>
/// <remarks>
/// Like windows, the watermark does not advance past the slowest upstream task. It is stored, so it never moves back.
/// </remarks>
internal sealed class WatermarkRows<T>(RowOutput<T> output, string store, Func<T, long> timeMs, long graceMs)
    : RelationStep<T, T>(output)
{
    private TaskContext _context = null!;
    private RelationStore _store = null!;

    // The initial value includes graceMs, so that subtracting the grace period cannot overflow.
    private long _latestMs = long.MinValue + graceMs;
    private long _watermarkMs = long.MinValue;
    private long _announcedMs = long.MinValue;

    public override bool HoldsChanges => true;

    private static ReadOnlySpan<byte> WatermarkKey => [0];

    public override void Open(TaskContext context)
    {
        _store = RelationStore.Open(context, store);
        _context = context;
        if (_store.TryRead(WatermarkKey, out var stored))
        {
            _watermarkMs = BinaryPrimitives.ReadInt64BigEndian(stored);
        }
    }

    public override void Change(T row, long count)
    {
        var rowMs = timeMs(row);
        if (rowMs < _watermarkMs)
        {
            _context.Drop("it is later than the grace period allows");
            return;
        }

        _latestMs = Math.Max(_latestMs, rowMs);
        UpdateWatermark();
        Output.Change(row, count);
    }

    public override void Advance(long watermarkMs)
    {
        // Ignore upstream watermarks: this step emits its own.
    }

    public override bool Flush()
    {
        UpdateWatermark();
        if (_watermarkMs == _announcedMs)
        {
            return false;
        }

        Span<byte> stored = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(stored, _watermarkMs);
        _store.Write(WatermarkKey, stored);
        _announcedMs = _watermarkMs;
        Output.Advance(_watermarkMs);
        return true;
    }

    private void UpdateWatermark()
    {
        var reachedMs = Math.Min(_latestMs, _context.Watermarks.LimitMs);
        _watermarkMs = Math.Max(_watermarkMs, reachedMs - graceMs);
    }
}

/// <summary>Forwards all rows. The task of partition 0 also emits the constant rows, once.</summary>
internal sealed class ConstantRows<T>(RowOutput<T> output, string store, IReadOnlyList<T> rows)
    : RelationStep<T, T>(output)
{
    private RelationStore _store = null!;
    private bool _mustEmitConstants;

    public override bool HoldsChanges => true;

    private static ReadOnlySpan<byte> EmittedMarkerKey => [0];

    public override void Open(TaskContext context)
    {
        _store = RelationStore.Open(context, store);
        _mustEmitConstants = context.Id.Partition == 0 && !_store.TryRead(EmittedMarkerKey, out _);
    }

    public override void Change(T row, long count)
    {
        Flush();
        Output.Change(row, count);
    }

    public override void Advance(long watermarkMs)
    {
        Flush();
        Output.Advance(watermarkMs);
    }

    public override bool Flush()
    {
        if (!_mustEmitConstants)
        {
            return false;
        }

        _mustEmitConstants = false;
        _store.Write(EmittedMarkerKey, [1]);
        foreach (var row in rows)
        {
            Output.Change(row, 1);
        }

        return true;
    }
}
