using System.Collections.Concurrent;

namespace Milena.Streams;

/// <summary>
/// What the <see cref="WatermarkRows{T}"/> of one task and the <see cref="IdlePartitionMonitor"/> tell each other, by
/// the name of the step's store.
/// </summary>
internal sealed class RowTimes
{
    /// <summary>The time that each step has reached. It is committed with the task's offsets.</summary>
    public Dictionary<string, long> ReachedMs { get; } = [];

    /// <summary>The time to which each step of an idle partition may advance.</summary>
    public ConcurrentDictionary<string, long> IdleMs { get; } = [];
}
