namespace Milena.Storage;

/// <summary>
/// The resources that all cleaner threads together may use. Each property is named after its broker setting,
/// <c>log.cleaner.…</c>.
/// </summary>
public sealed record CleanerSettings
{
    public bool Enable { get; init; } = true;
    public int Threads { get; init; } = 1;

    /// <summary>
    /// Memory for the keys of a pass, 24 bytes per key. A pass allocates no more than its records need.
    /// </summary>
    public long DedupeBufferSize { get; init; } = 128 << 20;

    /// <summary>How full the dedupe buffer may get.</summary>
    public double IoBufferLoadFactor { get; init; } = 0.9;

    /// <summary>Bytes read at once; a larger batch is read whole.</summary>
    public int IoBufferSize { get; init; } = 512 << 10;
    public double IoMaxBytesPerSecond { get; init; } = double.MaxValue;

    /// <summary>How long a thread waits when it finds nothing to compact.</summary>
    public TimeSpan Backoff { get; init; } = TimeSpan.FromSeconds(15);
}
