using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>A transaction that was still open on a leader when its producer began the next one.</summary>
/// <param name="NextEpoch">The producer's epoch in the next transaction.</param>
internal sealed record LostMarker(long ProducerId, long FirstOffset, short NextEpoch)
{
    /// <summary>
    /// Whether batches that a follower is about to append have the marker. A leader that does not know yet that it was
    /// replaced lacks the markers that its successor has written.
    /// </summary>
    public bool IsFoundIn(ReadOnlySpan<byte> batches, Log log)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None
            && header.SizeInBytes <= batches.Length)
        {
            var isOfProducer = header.ProducerId == ProducerId;
            if (isOfProducer && header.IsControl)
            {
                // A marker with a later epoch, or behind the next transaction's records, ends the next transaction.
                return header.ProducerEpoch <= NextEpoch && IsOnlyFirstTransactionOpen(log);
            }

            if (isOfProducer && header.ProducerEpoch >= NextEpoch)
            {
                return false;
            }

            batches = batches[header.SizeInBytes..];
        }

        return false;
    }

    private bool IsOnlyFirstTransactionOpen(Log log) => log.DescribeProducers().Any(
        producer => producer.ProducerId == ProducerId
            && producer.TransactionFirstOffset == FirstOffset
            && producer.Epoch < NextEpoch);
}
