namespace Milena.Streams;

/// <summary>How far apart in time two records of a join may be.</summary>
public sealed record JoinWindows
{
    private JoinWindows(TimeSpan before, TimeSpan after, TimeSpan grace)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(before + after, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(grace, TimeSpan.Zero);
        Before = before;
        After = after;
        Grace = grace;
    }

    /// <summary>
    /// How much earlier than a record of this stream its partner may be. A negative value requires a later partner.
    /// </summary>
    public TimeSpan Before { get; }

    /// <summary>
    /// How much later than a record of this stream its partner may be. A negative value requires an earlier partner.
    /// </summary>
    public TimeSpan After { get; }

    /// <summary>How long after its window has ended a record still finds late partners.</summary>
    public TimeSpan Grace { get; }

    /// <summary>Whether unmatched records are emitted at once, and again when a partner arrives.</summary>
    public bool EmitsEagerly { get; private init; }

    internal long BeforeMs => (long)Before.TotalMilliseconds;

    internal long AfterMs => (long)After.TotalMilliseconds;

    internal long GraceMs => (long)Grace.TotalMilliseconds;

    /// <summary>Joins records whose timestamps differ by at most <paramref name="difference"/>.</summary>
    public static JoinWindows Of(TimeSpan difference, TimeSpan grace = default) => new(difference, difference, grace);

    /// <summary>Joins records with separate limits for how much earlier and later the other record may be.</summary>
    public static JoinWindows Of(TimeSpan before, TimeSpan after, TimeSpan grace) => new(before, after, grace);

    /// <summary>
    /// Makes left and outer joins emit an unmatched record at once instead of when its window closes, like older
    /// versions of Kafka Streams.
    /// </summary>
    public JoinWindows EmitEagerly() => this with { EmitsEagerly = true };
}
