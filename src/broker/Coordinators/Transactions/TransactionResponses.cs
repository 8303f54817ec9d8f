using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>Responses to AddPartitionsToTxn, also those that a broker gives in a coordinator's place.</summary>
public static class TransactionResponses
{
    /// <summary>The response for one transaction.</summary>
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
