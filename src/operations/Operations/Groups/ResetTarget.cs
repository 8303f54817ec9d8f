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

    /// <summary>At the first record that is left.</summary>
    public static ResetTarget Earliest { get; } = new(Kind.Earliest);

    /// <summary>At the next record that is written.</summary>
    public static ResetTarget Latest { get; } = new(Kind.Latest);

    /// <summary>At the committed offset, or at the next record written if there is none.</summary>
    public static ResetTarget Current { get; } = new(Kind.Current);

    /// <summary>At an offset, the same in all partitions.</summary>
    public static ResetTarget To(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return new(Kind.Offset, offset);
    }

    /// <summary>
    /// At the first record with this timestamp or a later one, or at the next record written if there is none.
    /// </summary>
    public static ResetTarget At(DateTimeOffset time) => new(Kind.Time, time: time);

    /// <summary>Forward by this number of records, or back if it is negative.</summary>
    public static ResetTarget By(long records) => new(Kind.Shift, records);

    /// <summary>
    /// The offset query that this target needs in addition to the start and end offsets; null if none.
    /// </summary>
    internal OffsetSpec? Request => _kind == Kind.Time ? OffsetSpec.At(_time) : null;

    /// <param name="committed">The committed offset; null if there is none.</param>
    /// <param name="result">What <see cref="Request"/> found.</param>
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
