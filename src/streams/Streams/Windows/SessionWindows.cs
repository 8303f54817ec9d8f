namespace Milena.Streams;

/// <summary>
/// Groups the records of a key into sessions, which are separated by periods of inactivity. A session's start and end
/// are both inclusive.
/// </summary>
public sealed record SessionWindows
{
    /// <summary>Describes sessions.</summary>
    /// <param name="inactivityGap">Records that lie further apart belong to two sessions.</param>
    /// <param name="grace">How long after that gap a session still takes late records.</param>
    /// <exception cref="ArgumentOutOfRangeException">The gap is below 1 ms, or the grace is negative.</exception>
    public SessionWindows(TimeSpan inactivityGap, TimeSpan grace = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(inactivityGap, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfLessThan(grace, TimeSpan.Zero);
        InactivityGap = inactivityGap;
        Grace = grace;
    }

    /// <summary>Records that lie further apart belong to two sessions.</summary>
    public TimeSpan InactivityGap { get; }

    /// <summary>How long after the gap a session still takes late records.</summary>
    public TimeSpan Grace { get; }

    /// <summary>How long after its last record a session is closed.</summary>
    internal TimeSpan ClosesAfter => Milliseconds.Sum(InactivityGap, Grace);
}
