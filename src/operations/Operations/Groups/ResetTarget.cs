using Milena.Client;

namespace Milena.Operations.Groups;

/// <summary>Where a group is to go on reading.</summary>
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

    private ResetTarget(Kind kind, long number = 0, DateTimeOffset time = default) => (_kind, _number, _time) = (kind, number, time);

    /// <summary>At the first record that is left.</summary>
    public static ResetTarget Earliest { get; } = new(Kind.Earliest);

    /// <summary>At the next record that is written.</summary>
    public static ResetTarget Latest { get; } = new(Kind.Latest);

    /// <summary>Where it is; at the next record that is written, where it has not read yet.</summary>
    public static ResetTarget Current { get; } = new(Kind.Current);

    /// <summary>At an offset, the same in all partitions.</summary>
    public static ResetTarget To(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return new(Kind.Offset, offset);
    }

    /// <summary>At the first record that is as late as this, or later; at the next one that is written, where there is none.</summary>
    public static ResetTarget At(DateTimeOffset time) => new(Kind.Time, time: time);

    /// <summary>So many records further on, or back where the number is negative.</summary>
    public static ResetTarget By(long records) => new(Kind.Shift, records);

    /// <summary>What the leaders of the partitions have to be asked for, beside the ends of their logs.</summary>
    internal OffsetSpec? Question => _kind == Kind.Time ? OffsetSpec.At(_time) : null;

    /// <param name="committed">Where the group is; null where it has not read yet.</param>
    /// <param name="answer">What <see cref="Question"/> found.</param>
    /// <returns>Null where there is nothing to count from.</returns>
    internal long? From(long? committed, long start, long end, long? answer)
    {
        long? wanted = _kind switch
        {
            Kind.Earliest => start,
            Kind.Latest => end,
            Kind.Current => committed ?? end,
            Kind.Offset => _number,
            Kind.Time => answer ?? end,
            // Written so that a huge shift cannot pass the largest number.
            _ => committed is not { } from ? null : _number > 0 ? (from > end - _number ? end : from + _number) : (from < start - _number ? start : from + _number),
        };
        return wanted is { } offset ? Math.Clamp(offset, start, end) : null;
    }
}
