using System.Collections;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>
/// Filters a partition's changes down to the schedules that are due by <c>endMs</c>, and their removals.
/// </summary>
/// <remarks>An index of only these schedules is small and quick to build.</remarks>
internal sealed class Horizon(long endMs)
{
    /// <summary>
    /// A single-hash Bloom filter of the keys that have passed the filter. A collision only causes a needless removal.
    /// </summary>
    private readonly BitArray _mayHaveKey = new(1 << 21);

    public IEnumerable<(byte[] Key, Schedule? Schedule)> Filter(IEnumerable<(byte[] Key, Schedule? Schedule)> changes)
    {
        foreach (var (key, schedule) in changes)
        {
            var bit = (int)(Crc32C.Compute(key) % _mayHaveKey.Length);
            if (schedule is not null && schedule.DueMs <= endMs)
            {
                _mayHaveKey[bit] = true;
                yield return (key, schedule);
            }
            else if (_mayHaveKey[bit])
            {
                // The schedule was removed, or moved beyond the horizon. Either way, it leaves this index.
                yield return (key, null);
            }
        }
    }
}
