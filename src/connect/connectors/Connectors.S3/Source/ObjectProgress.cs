namespace Milena.Connectors.S3;

/// <summary>Decides which records of one object are new, and advances the position of its series. No I/O.</summary>
/// <param name="offsets">Null if the object does not store its offsets.</param>
/// <param name="start">The position before the object is read.</param>
internal sealed class ObjectProgress(SinkObject stored, ObjectOffsets? offsets, ReadPosition start)
{
    private readonly ReadPosition _start = start;
    private long _recordCount;

    /// <summary>The position after the last new record.</summary>
    public ReadPosition Position { get; private set; } = start.NoteGapBefore(stored);

    /// <summary>Whether the records that were read before can only be found by counting.</summary>
    public bool LacksOffsets => offsets is null || _start.Ranges is null;

    /// <summary>Whether a new record may lie before one that was read earlier.</summary>
    public bool HasLateRecord { get; private set; }

    /// <summary>Call it for each record of the object, in order.</summary>
    /// <returns>False if the record was read before.</returns>
    public bool TakeNextRecord()
    {
        var index = _recordCount++;
        var bounds = offsets?.FindBounds(index);
        if (IsRead(index, bounds))
        {
            return false;
        }

        ReadRanges? ranges = null;
        if (bounds is { Min: var min })
        {
            // Counting is exact within one object, so its remaining records are not late.
            var continuesCount = !offsets!.IsExact && stored.Offset == _start.Object;
            HasLateRecord |= stored.Offset + min < _start.Ranges?.End && !continuesCount;
            ranges = (Position.Ranges ?? ReadRanges.Below(stored.Offset)).Add(stored.Offset, stored.Offset + min);
        }

        Position = Position with
        {
            Object = stored.Offset,
            Next = stored.Offset + index + 1,
            IsDone = false,
            Ranges = ranges,
        };
        return true;
    }

    /// <summary>Call it after the object's last record.</summary>
    public void Complete()
    {
        // An object has more records than the sink has written if a byte array contains the separator.
        ReadRanges? ranges = null;
        if (offsets is not null && _recordCount <= offsets.Count)
        {
            ranges = Position.Ranges?.Add(stored.Offset, stored.Offset + offsets.Last);
        }

        Position = Position.AdvancePast(stored) with { Ranges = ranges };
    }

    private bool IsRead(long index, (long Min, long Max)? bounds)
    {
        if (bounds is not var (min, max) || _start.Ranges is not { } ranges)
        {
            return IsCounted(index);
        }

        // In an earlier object, counting could skip unread records.
        var mayCount = !offsets!.IsExact && stored.Offset >= _start.Object;
        return ranges.Covers(stored.Offset + min, stored.Offset + max) || (mayCount && IsCounted(index));
    }

    private bool IsCounted(long index)
    {
        // In the bytes format, a value that contains the separator is read as several records. The previous object's
        // record count is therefore unreliable, and must not be used to skip records of this object.
        var isCountUnreliable = stored.Main.Format == FormatConfig.Bytes && stored.Offset > _start.Object;
        return !isCountUnreliable && stored.Offset + index < _start.Next;
    }
}
