using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Notices when the repair after <see cref="MissedTombstones"/> cannot keep up. Thread-safe.</summary>
internal sealed class RepairAttempts
{
    private const int MaxAttempts = 3;

    private readonly ConcurrentDictionary<TopicPartition, (long Committed, int Count)> _failures = new();

    /// <summary>Counts that a task may have missed tombstones.</summary>
    /// <param name="committed">The offset at which the task would continue after a restart.</param>
    /// <returns>An error that restarts the thread, or one that ends it if restarts have brought no progress.</returns>
    public StreamsException CountFailure(TopicPartition partition, long committed)
    {
        var failures = _failures.AddOrUpdate(
            partition, (committed, 1), (_, last) => (committed, last.Committed == committed ? last.Count + 1 : 1));
        if (failures.Count <= MaxAttempts)
        {
            return new MissedTombstonesException(partition);
        }

        return new StreamsException(
            $"The table in {partition} cannot be repaired: its tombstones expire faster than its keys can be read. "
                + $"Raise delete.retention.ms of the topic {partition.Topic}.");
    }
}
