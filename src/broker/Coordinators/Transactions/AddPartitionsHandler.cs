using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// AddPartitionsToTxn in the form of versions 4 and 5: adds partitions to a transaction, or verifies that they are in
/// it.
/// </summary>
internal sealed class AddPartitionsHandler(TransactionSettings settings)
{
    /// <returns>The same result for all partitions, unless the request only verifies them.</returns>
    public AddPartitionsToTxnResponse.AddPartitionsToTxnResult Add(
        Transaction? transaction,
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction request,
        short version,
        in TransactionStep step)
    {
        var error = ValidateProducer(transaction, request);
        if (error == ErrorCode.None && !request.VerifyOnly)
        {
            error = AddPartitions(transaction!, request, version, step);
        }

        if (error == ErrorCode.None && request.VerifyOnly)
        {
            return TransactionResponses.Of(request, partition => VerifyPartition(transaction!, partition));
        }

        return TransactionResponses.Of(request, _ => error);
    }

    private static ErrorCode VerifyPartition(Transaction transaction, TopicPartition partition)
    {
        var isAdded = transaction.Status == TransactionStatus.Ongoing && transaction.Partitions.Contains(partition);
        return isAdded ? ErrorCode.None : ErrorCode.TransactionAbortable;
    }

    private static ErrorCode ValidateProducer(
        Transaction? transaction, AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction request)
    {
        if (transaction is null)
        {
            return ErrorCode.InvalidProducerIdMapping;
        }

        if (transaction.IsEnding && transaction.IsNextProducerId(request.ProducerId))
        {
            return ErrorCode.ConcurrentTransactions;
        }

        if (transaction.ProducerId != request.ProducerId)
        {
            return ErrorCode.InvalidProducerIdMapping;
        }

        if (transaction.Epoch != request.ProducerEpoch)
        {
            return ErrorCode.ProducerFenced;
        }

        return transaction.IsEnding ? ErrorCode.ConcurrentTransactions : ErrorCode.None;
    }

    private ErrorCode AddPartitions(
        Transaction transaction,
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction request,
        short version,
        in TransactionStep step)
    {
        var newPartitions = request.Topics.SelectMany(
            topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition)))
            .Where(partition => !transaction.Partitions.Contains(partition)).ToHashSet();
        if (newPartitions.Count == 0)
        {
            return ErrorCode.None;
        }

        var bytes = transaction.PartitionBytes + newPartitions.Sum(partition => TransactionRecords.BytesOf(partition));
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

        transaction.Partitions.UnionWith(newPartitions);
        transaction.PartitionBytes = bytes;
        step.AppendState(transaction);
        return ErrorCode.None;
    }
}
