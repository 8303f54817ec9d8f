using System.Collections.Concurrent;

namespace Milena.Streams;

/// <summary>Names the watermark of one partition, in the step that has this store in its topology.</summary>
internal readonly record struct RowTimeKey(string Store, int Partition);

/// <summary>What the <see cref="WatermarkRows{T}"/> of a task and the idle monitor tell each other.</summary>
internal sealed class RowTimes
{
    /// <summary>The time that each step has reached, by partition and store.</summary>
    private readonly Dictionary<int, Dictionary<string, long>> _reachedMs = [];

    public bool HasReachedTimes => _reachedMs.Count > 0;

    /// <summary>The time to which each step of an idle partition may advance.</summary>
    public ConcurrentDictionary<RowTimeKey, long> IdleMs { get; } = [];

    public void SetReachedTime(RowTimeKey key, long timeMs)
    {
        if (!_reachedMs.TryGetValue(key.Partition, out var times))
        {
            times = [];
            _reachedMs[key.Partition] = times;
        }

        times[key.Store] = timeMs;
    }

    /// <summary>The times that are committed with a partition's offset, by store.</summary>
    public IEnumerable<KeyValuePair<string, long>> ListReachedTimes(int partition) =>
        _reachedMs.GetValueOrDefault(partition) ?? [];
}
