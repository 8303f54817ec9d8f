namespace Milena.Streams;

/// <summary>How long a table's updates are held back. Only the last update of each key is emitted.</summary>
public sealed record Suppressed
{
    private Suppressed(TimeSpan? limit, BufferConfig? buffer)
    {
        Limit = limit;
        Buffer = buffer ?? new BufferConfig();
    }

    /// <summary>The limits for the updates that wait, and what happens when they are reached.</summary>
    public BufferConfig Buffer { get; }

    /// <summary>Null to wait until the window closes.</summary>
    internal TimeSpan? Limit { get; }

    internal bool UntilClose => Limit is null;

    /// <summary>Emits each window's result once, when the window closes. For windowed tables.</summary>
    /// <exception cref="ArgumentException">The buffer is set to emit early, so results would not be final.</exception>
    public static Suppressed UntilWindowCloses(BufferConfig? buffer = null)
    {
        if (buffer?.WhenFull == BufferFullStrategy.EmitEarly)
        {
            throw new ArgumentException(
                "A buffer that emits early when it is full tells of windows that are still open. Use UntilTimeLimit, or BufferFullStrategy.ShutDown.",
                nameof(buffer));
        }

        return new Suppressed(limit: null, buffer);
    }

    /// <summary>
    /// Emits a key's update when this much stream time has passed since its first buffered update. Stream time advances
    /// only when records arrive.
    /// </summary>
    public static Suppressed UntilTimeLimit(TimeSpan limit, BufferConfig? buffer = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, TimeSpan.Zero);
        return new Suppressed(limit, buffer);
    }
}

/// <summary>The size limits of a suppression buffer, and what happens when they are exceeded.</summary>
public sealed record BufferConfig
{
    /// <summary>The maximum number of buffered records; null for no limit.</summary>
    public long? MaxRecords { get; init; }

    /// <summary>The maximum size of the buffered keys, values and metadata; null for no limit.</summary>
    public long? MaxBytes { get; init; }

    /// <summary>
    /// What happens when a limit is exceeded. If null, suppression by time limit uses
    /// <see cref="BufferFullStrategy.EmitEarly"/>, and suppression until window close uses
    /// <see cref="BufferFullStrategy.ShutDown"/>.
    /// </summary>
    public BufferFullStrategy? WhenFull { get; init; }

    /// <summary>
    /// Whether the buffer has a changelog topic. Without one, a task that moves loses the buffered updates.
    /// </summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Settings of the changelog topic, such as <c>min.insync.replicas</c>.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();
}

/// <summary>What happens when a suppression buffer exceeds its limits.</summary>
public enum BufferFullStrategy
{
    /// <summary>The oldest updates are emitted early.</summary>
    EmitEarly,

    /// <summary>The task stops with an error.</summary>
    ShutDown,
}
