namespace Milena.Streams;

/// <summary>How long changes of a table are held back. Only the last one of each key goes on.</summary>
public sealed record Suppressed
{
    private Suppressed(TimeSpan? limit, BufferConfig? buffer) => (Limit, Buffer) = (limit, buffer ?? new BufferConfig());

    public BufferConfig Buffer { get; }

    /// <summary>Null for windows, which have a time of their own.</summary>
    internal TimeSpan? Limit { get; }

    internal bool UntilClose => Limit is null;

    /// <summary>Tells of each window once, when it takes no more records. For tables whose keys have windows.</summary>
    /// <exception cref="ArgumentException">The buffer is to emit early: results would not be the last ones.</exception>
    public static Suppressed UntilWindowCloses(BufferConfig? buffer = null) =>
        buffer?.WhenFull == BufferFullStrategy.EmitEarly
            ? throw new ArgumentException("A buffer that emits early when it is full tells of windows that are still open. Use UntilTimeLimit, or BufferFullStrategy.ShutDown.", nameof(buffer))
            : new Suppressed(null, buffer);

    /// <summary>Tells of a key when so much time has passed since its first change, by the times of records. They have to come for it to pass.</summary>
    public static Suppressed UntilTimeLimit(TimeSpan limit, BufferConfig? buffer = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, TimeSpan.Zero);
        return new Suppressed(limit, buffer);
    }
}

/// <summary>How much a suppressed table holds back, and what becomes of more.</summary>
public sealed record BufferConfig
{
    /// <summary>Null for any number.</summary>
    public long? MaxRecords { get; init; }

    /// <summary>Of keys, values and what is kept with them; null for any number.</summary>
    public long? MaxBytes { get; init; }

    /// <summary>Null for <see cref="BufferFullStrategy.EmitEarly"/> with a time limit, and <see cref="BufferFullStrategy.ShutDown"/> for windows.</summary>
    public BufferFullStrategy? WhenFull { get; init; }

    /// <summary>Whether a topic keeps what waits. Without it, a task that moves loses that.</summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Settings of that topic, such as <c>min.insync.replicas</c>.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();
}

/// <summary>What happens when a suppressed table would hold more back than it may.</summary>
public enum BufferFullStrategy
{
    /// <summary>The changes that have waited longest go on.</summary>
    EmitEarly,

    /// <summary>The task stops with an error.</summary>
    ShutDown,
}
