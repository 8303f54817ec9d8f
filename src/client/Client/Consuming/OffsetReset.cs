namespace Milena.Client;

/// <summary>Where reading begins when there is no valid offset (<c>auto.offset.reset</c>).</summary>
public readonly record struct OffsetReset
{
    private enum Kind
    {
        Earliest,
        Latest,
        None,
        ByDuration,
    }

    private readonly Kind _kind;
    private readonly TimeSpan _age;

    private OffsetReset(Kind kind, TimeSpan age = default)
    {
        _kind = kind;
        _age = age;
    }

    /// <summary>At the first record that there is.</summary>
    public static OffsetReset Earliest { get; } = new(Kind.Earliest);

    /// <summary>At the end, so that only new records are read.</summary>
    public static OffsetReset Latest { get; } = new(Kind.Latest);

    /// <summary>Disables the reset: reading fails with an <see cref="OffsetLostException"/>.</summary>
    public static OffsetReset None { get; } = new(Kind.None);

    /// <summary>At the first record that is not older than this, or at the end if there is none (KIP-1106).</summary>
    public static OffsetReset ByDuration(TimeSpan age)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(age, TimeSpan.Zero);
        return new(Kind.ByDuration, age);
    }

    /// <summary>The name of the choice, with its duration if it has one.</summary>
    public override string ToString() => _kind == Kind.ByDuration ? $"{_kind}({_age})" : _kind.ToString();

    /// <summary>The timestamp for a ListOffsets request; null for <see cref="None"/>.</summary>
    internal long? GetLookupTimestamp(DateTimeOffset now) => _kind switch
    {
        Kind.Earliest => OffsetQuery.Start,
        Kind.Latest => OffsetQuery.End,
        Kind.ByDuration => Math.Max(0, now.ToUnixTimeMilliseconds() - (long)_age.TotalMilliseconds),
        _ => null,
    };
}
