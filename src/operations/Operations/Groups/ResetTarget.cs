using Milena.Client;

namespace Milena.Operations.Groups;

/// <summary>The position at which a group continues after a reset.</summary>
public readonly record struct ResetTarget
{
    private enum Kind
    {
        Earliest,
        Latest,
        Current,
        Offset,
        Time,
        Shift,
    }

    private readonly Kind _kind;
    private readonly long _number;
    private readonly DateTimeOffset _time;

    private ResetTarget(Kind kind, long number = 0, DateTimeOffset time = default)
    {
        _kind = kind;
        _number = number;
        _time = time;
    }

    /// <summary>Resets to the log start offset.</summary>
    public static ResetTarget Earliest { get; } = new(Kind.Earliest);

    /// <summary>Resets to the end offset.</summary>
    public static ResetTarget Latest { get; } = new(Kind.Latest);

    /// <summary>Keeps the committed offset, or uses the end offset if there is none.</summary>
    public static ResetTarget Current { get; } = new(Kind.Current);

    /// <summary>Resets all partitions to the given offset.</summary>
    public static ResetTarget To(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return new(Kind.Offset, offset);
    }

    /// <summary>
    /// Resets to the first record at or after a timestamp, or to the end offset if there is no such record.
    /// </summary>
    public static ResetTarget At(DateTimeOffset time) => new(Kind.Time, time: time);

    /// <summary>Forward by this number of records, or back if it is negative.</summary>
    public static ResetTarget By(long records) => new(Kind.Shift, records);

    /// <summary>
    /// The offset query that this target needs in addition to the start and end offsets; null if none.
    /// </summary>
    internal OffsetSpec? Request => _kind == Kind.Time ? OffsetSpec.At(_time) : null;

    /// <param name="committed">The committed offset; null if there is none.</param>
    /// <param name="result">The offset returned for <see cref="Request"/>, if any.</param>
    /// <returns>Null for a shift without a committed offset.</returns>
    internal long? ResolveOffset(long? committed, long start, long end, long? result)
    {
        long? wanted = _kind switch
        {
            Kind.Earliest => start,
            Kind.Latest => end,
            Kind.Current => committed ?? end,
            Kind.Offset => _number,
            Kind.Time => result ?? end,
            _ => committed is { } from ? ShiftOffset(from, start, end) : null,
        };
        return wanted is { } offset ? Math.Clamp(offset, start, end) : null;
    }

    private long ShiftOffset(long from, long start, long end)
    {
        // Compare before adding, so that a huge shift cannot overflow.
        if (_number > 0)
        {
            return from > end - _number ? end : from + _number;
        }

        return from < start - _number ? start : from + _number;
    }
}
