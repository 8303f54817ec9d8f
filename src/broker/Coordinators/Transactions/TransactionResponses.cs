using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>Builds AddPartitionsToTxn results, for coordinators and for brokers that respond on their behalf.</summary>
public static class TransactionResponses
{
    /// <summary>Builds the result for one transaction, with an error code for each requested partition.</summary>
    public static AddPartitionsToTxnResponse.AddPartitionsToTxnResult Of(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction asked, Func<TopicPartition, ErrorCode> errorOf)
    {
        return new()
        {
            TransactionalId = asked.TransactionalId,
            TopicResults = asked.Topics.ConvertAll(CreateTopicResult),
        };

        AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult CreateTopicResult(
            AddPartitionsToTxnRequest.AddPartitionsToTxnTopic topic) => new()
            {
                Name = topic.Name,
                ResultsByPartition = topic.Partitions.ConvertAll(
                partition => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                {
                    PartitionIndex = partition,
                    PartitionErrorCode = errorOf(new TopicPartition(topic.Name, partition)),
                }),
            };
    }
}
