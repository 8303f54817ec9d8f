using System.Collections;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>Reduces a partition's changes to those that decide what is due up to a time. Their index is small, and quick to build.</summary>
internal sealed class Horizon(long endMs)
{
    /// <summary>By the hashes of the keys that were passed on. A collision only passes on a needless removal.</summary>
    private readonly BitArray _mayHaveKey = new(1 << 21);

    public IEnumerable<(byte[] Key, Schedule? Schedule)> Filter(IEnumerable<(byte[] Key, Schedule? Schedule)> changes)
    {
        foreach (var (key, schedule) in changes)
        {
            var bit = (int)(Crc32C.Compute(key) % _mayHaveKey.Length);
            if (schedule?.DueMs <= endMs)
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
