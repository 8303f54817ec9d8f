using Milena.Model;

namespace Milena.Client;

/// <summary>
/// The records that a reader has taken from its consumer and handed to workers. Asking for further records does not
/// make them processed.
/// </summary>
internal interface IRecordsInProgress
{
    /// <summary>
    /// What may be committed: <paramref name="read"/>, or the offset of an earlier record that is not finished.
    /// </summary>
    CommittedOffset Limit(TopicPartition partition, CommittedOffset read);

    /// <summary>
    /// Ends the work on partitions that go to other members. The consumer commits them afterwards, unless they are
    /// lost.
    /// </summary>
    Task FinishAsync(IReadOnlyCollection<TopicPartition> partitions, bool areLost);

    /// <summary>Called when the consumer has dropped these partitions, and so commits nothing more for them.</summary>
    void Forget(IReadOnlyCollection<TopicPartition> partitions);
}
