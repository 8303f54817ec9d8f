using System.Collections.Concurrent;

namespace Milena.Streams;

/// <summary>Names the watermark of one partition, in the step that has this store in its topology.</summary>
internal readonly record struct RowTimeKey(string Store, int Partition);

/// <summary>What the <see cref="WatermarkRows{T}"/> of a task and the idle monitor tell each other.</summary>
internal sealed class RowTimes
{
    /// <summary>The time that each step has reached. It is committed with its partition's offset.</summary>
    public Dictionary<RowTimeKey, long> ReachedMs { get; } = [];

    /// <summary>The time to which each step of an idle partition may advance.</summary>
    public ConcurrentDictionary<RowTimeKey, long> IdleMs { get; } = [];
}
