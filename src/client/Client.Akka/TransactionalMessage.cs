using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>A record of a transactional source.</summary>
/// <param name="Record">The record that was read.</param>
/// <param name="PartitionOffset">Use it as the pass-through of the single output message for this record.</param>
public sealed record TransactionalMessage<TKey, TValue>(
    ConsumedRecord<TKey, TValue> Record, PartitionOffset PartitionOffset);

/// <summary>
/// The position of an input record. Only a transactional sink or flow can commit it, in the same transaction as the
/// output records.
/// </summary>
public sealed class PartitionOffset
{
    internal PartitionOffset(PartitionLease lease, long offset, int leaderEpoch)
    {
        Lease = lease;
        PreviousEndOffset = lease.PreviousEndOffset;
        Next = new(offset + 1, "", leaderEpoch);
    }

    /// <summary>The partition that the record was read from.</summary>
    public TopicPartition Partition => Lease.Partition;

    /// <summary>The offset of the record itself. The group resumes after it.</summary>
    public long Offset => Next.Offset - 1;

    internal PartitionLease Lease { get; }

    /// <summary>
    /// The offset after the record that the source emitted before this one; 0 for none. Offsets in between have no
    /// record.
    /// </summary>
    internal long PreviousEndOffset { get; }

    internal CommittedOffset Next { get; }

    /// <param name="endOffset">The offset after the last record that has reached the sink.</param>
    internal InvalidOperationException CreateOutOfOrderError(long endOffset)
    {
        var problem = Offset < endOffset
            ? "again. "
            : $"before offset {PreviousEndOffset - 1}, which a commit would lose. ";
        return new InvalidOperationException(
            $"Offset {Offset} of {Partition} has reached a transactional sink {problem}"
                + "Keep the order of each partition, and make exactly one message of each record: "
                + "ProducerMessage.PassThrough sends nothing, and ProducerMessage.Multi several records.");
    }
}
