using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Transactional ids as records of <c>__transaction_state</c>, in Kafka's schemas, so that its tools can read them.
/// </summary>
internal static class TransactionRecords
{
    /// <summary>The first transaction protocol version that bumps the epoch after every transaction.</summary>
    public const short FirstVersionWithEpochBump = 2;

    private const short ValueVersion = 1;
    private const long MaxBytesPerChar = 3;
    private const int RecordOverheadBytes = 128;
    private const int PartitionOverheadBytes = 16;

    public static CoordinatorRecord Of(Transaction transaction) =>
        new(CreateKey(transaction.Id), new TransactionLogValue
        {
            ProducerId = transaction.ProducerId,
            PreviousProducerId = transaction.PreviousProducerId,
            NextProducerId = transaction.NextProducerId,
            ProducerEpoch = transaction.Epoch,
            TransactionTimeoutMs = transaction.TimeoutMs,
            TransactionStatus = (sbyte)transaction.Status,
            TransactionPartitions = transaction.Status == TransactionStatus.Empty ? null : GroupPartitions(transaction),
            TransactionLastUpdateTimestampMs = transaction.UpdateMs,
            TransactionStartTimestampMs = transaction.StartMs,
            ClientTransactionVersion = transaction.Version,
        }, ValueVersion);

    public static CoordinatorRecord Tombstone(string transactionalId) => new(CreateKey(transactionalId), Value: null);

    /// <summary>Returns an upper bound for the size of a record without its partitions.</summary>
    public static long MaxBytesOf(string transactionalId) =>
        (MaxBytesPerChar * transactionalId.Length) + RecordOverheadBytes;

    /// <summary>Returns an upper bound for the bytes that one partition adds to a record.</summary>
    public static long BytesOf(in TopicPartition partition) =>
        (MaxBytesPerChar * partition.Topic.Length) + PartitionOverheadBytes;

    /// <returns>False for a record of another kind, or one that cannot be read.</returns>
    public static bool TryRead(byte[] key, byte[]? value, out string id, out Transaction? transaction)
    {
        id = "";
        transaction = null;
        if (!RecordPrefix.TrySplit(key, out var keyType, out var keyBody) || keyType != TransactionLogKey.ApiKey
            || !TransactionLogKey.TryRead(keyBody, version: 0, out var logKey))
        {
            return false;
        }

        id = logKey.TransactionalId;
        if (value is null)
        {
            return true;
        }

        if (!RecordPrefix.TryReadValue(value, out TransactionLogValue? recorded)
            || !Enum.IsDefined((TransactionStatus)recorded.TransactionStatus))
        {
            return false;
        }

        transaction = ToTransaction(id, recorded);
        return true;
    }

    private static List<TransactionLogValue.PartitionsSchema> GroupPartitions(Transaction transaction) =>
        transaction.Partitions
            .GroupBy(partition => partition.Topic)
            .OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .Select(topic => new TransactionLogValue.PartitionsSchema
            {
                Topic = topic.Key,
                PartitionIds = [.. topic.Select(partition => partition.Partition).Order()]
            })
            .ToList();

    private static Transaction ToTransaction(string id, TransactionLogValue recorded)
    {
        var transaction = new Transaction(id)
        {
            ProducerId = recorded.ProducerId,
            PreviousProducerId = recorded.PreviousProducerId,
            NextProducerId = recorded.NextProducerId,
            Epoch = recorded.ProducerEpoch,
            TimeoutMs = recorded.TransactionTimeoutMs,
            Status = (TransactionStatus)recorded.TransactionStatus,
            StartMs = recorded.TransactionStartTimestampMs,
            UpdateMs = recorded.TransactionLastUpdateTimestampMs,
            Version = recorded.ClientTransactionVersion,
        };
        foreach (var topic in recorded.TransactionPartitions ?? [])
        {
            foreach (var index in topic.PartitionIds)
            {
                var partition = new TopicPartition(topic.Topic, index);
                if (transaction.Partitions.Add(partition))
                {
                    transaction.PartitionBytes += BytesOf(partition);
                }
            }
        }

        return transaction;
    }

    private static TransactionLogKey CreateKey(string id) => new() { TransactionalId = id };
}
