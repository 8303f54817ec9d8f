using System.Collections;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>
/// Filters a partition's changes down to the schedules that are due by <c>endMs</c>, and their removals.
/// </summary>
/// <remarks>An index of only these is small, and quick to build.</remarks>
internal sealed class Horizon(long endMs)
{
    /// <summary>
    /// A Bloom filter with one hash, of the keys that were emitted. A collision only emits a needless removal.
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
                // A replacement for a later time counts as a cancel.
                yield return (key, null);
            }
        }
    }
}
