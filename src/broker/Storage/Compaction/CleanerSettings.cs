namespace Milena.Storage;

/// <summary>How much of the machine compaction may take, all threads together. Each is named as its broker setting, <c>log.cleaner.…</c>.</summary>
public sealed record CleanerSettings
{
    public bool Enable { get; init; } = true;
    public int Threads { get; init; } = 1;

    /// <summary>Memory for the keys that a pass can tell apart, 24 bytes each. A pass takes no more than its records need.</summary>
    public long DedupeBufferSize { get; init; } = 128 << 20;

    /// <summary>How full that memory may get.</summary>
    public double IoBufferLoadFactor { get; init; } = 0.9;

    /// <summary>Memory for what is read at once; a larger batch is read whole.</summary>
    public int IoBufferSize { get; init; } = 512 << 10;
    public double IoMaxBytesPerSecond { get; init; } = double.MaxValue;

    /// <summary>The wait of a thread that found nothing to do.</summary>
    public TimeSpan Backoff { get; init; } = TimeSpan.FromSeconds(15);
}
