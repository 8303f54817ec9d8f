using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>AddPartitionsToTxn in the form of versions 4 and 5: adds partitions to a transaction, or verifies that they are in it.</summary>
internal sealed class AddPartitionsHandler(TransactionSettings settings)
{
    /// <returns>The same result for all partitions, unless the request only verifies them.</returns>
    public AddPartitionsToTxnResponse.AddPartitionsToTxnResult Add(
        Transaction? transaction, AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction request, short version, in TransactionStep step)
    {
        var error = Check(transaction, request);
        if (error == ErrorCode.None && !request.VerifyOnly)
        {
            error = AddPartitions(transaction!, request, version, step);
        }

        return TransactionResponses.Of(request, partition => error != ErrorCode.None || !request.VerifyOnly ? error
            : transaction!.Status == TransactionStatus.Ongoing && transaction.Partitions.Contains(partition) ? ErrorCode.None
            : ErrorCode.TransactionAbortable);
    }

    private static ErrorCode Check(Transaction? transaction, AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction request) =>
        transaction is null ? ErrorCode.InvalidProducerIdMapping
        : transaction.IsEnding && transaction.NextProducerId != Transaction.NoProducerId && transaction.NextProducerId == request.ProducerId
            ? ErrorCode.ConcurrentTransactions
        : transaction.ProducerId != request.ProducerId ? ErrorCode.InvalidProducerIdMapping
        : transaction.Epoch != request.ProducerEpoch ? ErrorCode.ProducerFenced
        : transaction.IsEnding ? ErrorCode.ConcurrentTransactions
        : ErrorCode.None;

    private ErrorCode AddPartitions(
        Transaction transaction, AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction request, short version, in TransactionStep step)
    {
        var added = request.Topics.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition)))
            .Where(partition => !transaction.Partitions.Contains(partition)).ToHashSet();
        if (added.Count == 0)
        {
            return ErrorCode.None;
        }

        var bytes = transaction.PartitionBytes + added.Sum(partition => TransactionRecords.BytesOf(partition));
        if (bytes > settings.MaxBatchBytes / 2)
        {
            // The record of the transaction would not fit into a batch.
            return ErrorCode.MessageTooLarge;
        }

        if (transaction.Status != TransactionStatus.Ongoing)
        {
            transaction.Status = TransactionStatus.Ongoing;
            transaction.Version = version;
            transaction.StartMs = step.WallTimeMs;
            transaction.Deadline = step.Now.AddMilliseconds(transaction.TimeoutMs);
        }

        transaction.Partitions.UnionWith(added);
        transaction.PartitionBytes = bytes;
        step.Record(transaction);
        return ErrorCode.None;
    }
}
