using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Tracks the records that were read from a consumer and handed to workers. Unlike other records, they do not count as
/// processed when the next records are read.
/// </summary>
internal interface IRecordsInProgress
{
    /// <summary>
    /// Returns the offset that is safe to commit: <paramref name="read"/>, or that of the earliest unfinished record.
    /// </summary>
    CommittedOffset Limit(TopicPartition partition, CommittedOffset read);

    /// <summary>
    /// Waits until the workers have stopped processing partitions that are being revoked. The consumer then commits
    /// their offsets, unless the partitions are lost.
    /// </summary>
    Task FinishAsync(IReadOnlyCollection<TopicPartition> partitions, bool areLost);

    /// <summary>Called when the consumer has dropped these partitions, and so commits nothing more for them.</summary>
    void Forget(IReadOnlyCollection<TopicPartition> partitions);
}
