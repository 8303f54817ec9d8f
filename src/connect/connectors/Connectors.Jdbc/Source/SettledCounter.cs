namespace Milena.Connectors.Jdbc;

/// <summary>
/// Applies the timestamp delay to rows without a time. A transaction with a lower counter value began before a higher
/// value was seen, so it has ended one delay later.
/// </summary>
internal sealed class SettledCounter(TimeSpan delay)
{
    private long? _pending;
    private long _dueAt;

    /// <summary>The highest value that may be read; null if there is none yet.</summary>
    public long? Value { get; private set; }

    public bool IsDue => delay > TimeSpan.Zero && Environment.TickCount64 >= _dueAt;

    /// <summary>Call it only if <see cref="IsDue"/>.</summary>
    /// <param name="highest">Null for an empty table.</param>
    public void NoteHighestValue(long? highest)
    {
        Value = _pending;
        _pending = highest;
        _dueAt = Environment.TickCount64 + (long)delay.TotalMilliseconds;
    }
}
