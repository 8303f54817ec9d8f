using Milena.Coordinators.Groups;
using Milena.Coordinators.Transactions;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>
/// Adds partitions to transactions. Clients send versions 0 to 3; brokers send later versions, with several
/// transactions at once.
/// </summary>
public sealed class AddPartitionsToTxnHandler(BrokerContext broker, TransactionRouting routing)
    : ApiHandler<AddPartitionsToTxnRequest>(
        ApiKey.AddPartitionsToTxn,
        new(0, 5),
        [
            new(Operation.Write, ResourceType.TransactionalId),
            new(Operation.Write, ResourceType.Topic),
            new(Operation.ClusterAction, ResourceType.Cluster)
        ])
{
    private const short FirstBrokerVersion = 4;
    private const short ProducerFencedVersion = 2;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AddPartitionsToTxnRequest request)
    {
        if (context.ApiVersion >= FirstBrokerVersion)
        {
            var error = context.Check(Operation.ClusterAction, Resource.Cluster);
            if (error != ErrorCode.None)
            {
                return new AddPartitionsToTxnResponse { ErrorCode = error };
            }

            var additions = request.Transactions.Select(
                transaction => AddKnownPartitionsAsync(transaction, context.ApiVersion));
            var results = await Task.WhenAll(additions);
            return new AddPartitionsToTxnResponse { ResultsByTransaction = [.. results] };
        }

        var clientTransaction = new AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction
        {
            TransactionalId = request.V3AndBelowTransactionalId,
            ProducerId = request.V3AndBelowProducerId,
            ProducerEpoch = request.V3AndBelowProducerEpoch,
            Topics = request.V3AndBelowTopics,
        };
        var result = ValidateTransaction(context, clientTransaction);
        result ??= await SendToCoordinatorAsync(clientTransaction, context.ApiVersion);
        foreach (var partition in result.TopicResults.SelectMany(topic => topic.ResultsByPartition))
        {
            partition.PartitionErrorCode = TransactionRouting.DowngradeFencedError(
                partition.PartitionErrorCode, context.ApiVersion, ProducerFencedVersion);
        }

        return new AddPartitionsToTxnResponse { ResultsByTopicV3AndBelow = result.TopicResults };
    }

    /// <returns>Null if all partitions may be added. As in Kafka, one refused partition fails all the others.</returns>
    private AddPartitionsToTxnResponse.AddPartitionsToTxnResult? ValidateTransaction(
        RequestContext context, AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction transaction)
    {
        var rejection = context.Check(Operation.Write, Resource.TransactionalId(transaction.TransactionalId));
        if (rejection != ErrorCode.None)
        {
            return TransactionResponses.Of(transaction, _ => rejection);
        }

        var areAllValid = transaction.Topics.TrueForAll(topic => topic.Partitions.TrueForAll(
            partition => ValidatePartition(context, new(topic.Name, partition)) == ErrorCode.None));
        if (areAllValid)
        {
            return null;
        }

        return TransactionResponses.Of(transaction, partition =>
        {
            var error = ValidatePartition(context, partition);
            return error == ErrorCode.None ? ErrorCode.OperationNotAttempted : error;
        });
    }

    private ErrorCode ValidatePartition(RequestContext context, TopicPartition partition)
    {
        if (!context.Allows(Operation.Write, Resource.Topic(partition.Topic)) || TopicNames.IsInternal(partition.Topic))
        {
            return ErrorCode.TopicAuthorizationFailed;
        }

        if (ReadOnlyTopics.RejectsWrites(broker.Image, partition.Topic))
        {
            return ReadOnlyTopics.Error;
        }

        return IsKnownPartition(partition) ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition;
    }

    /// <remarks>
    /// Rejects partitions that this broker does not know. The requesting broker may have learned of a new topic first.
    /// If the transaction ended now, this broker would assume that the topic was deleted, and write no marker to it.
    /// </remarks>
    private async Task<AddPartitionsToTxnResponse.AddPartitionsToTxnResult> AddKnownPartitionsAsync(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction transaction, short version)
    {
        if (transaction.VerifyOnly || AreAllPartitionsKnown(transaction))
        {
            return await SendToCoordinatorAsync(transaction, version);
        }

        return TransactionResponses.Of(
            transaction,
            partition =>
                IsKnownPartition(partition) ? ErrorCode.OperationNotAttempted : ErrorCode.UnknownTopicOrPartition);
    }

    private bool AreAllPartitionsKnown(AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction transaction) =>
        transaction.Topics.TrueForAll(
            topic => topic.Partitions.TrueForAll(partition => IsKnownPartition(new(topic.Name, partition))));

    private bool IsKnownPartition(TopicPartition partition) =>
        broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition) is not null;

    private async Task<AddPartitionsToTxnResponse.AddPartitionsToTxnResult> SendToCoordinatorAsync(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction transaction, short version)
    {
        var result = await routing.RequestAsync(
            transaction.TransactionalId, new AddPartitionsToTxnRequest { Transactions = [transaction] }, version);
        if (result.Response is not AddPartitionsToTxnResponse response)
        {
            return TransactionResponses.Of(transaction, _ => result.Error);
        }

        return response.ResultsByTransaction[0];
    }
}

/// <summary>Adds a group's partition of the offsets topic to a transaction.</summary>
public sealed class AddOffsetsToTxnHandler(BrokerContext broker, TransactionRouting routing)
    : ApiHandler<AddOffsetsToTxnRequest>(
        ApiKey.AddOffsetsToTxn,
        new(0, 4),
        [new(Operation.Write, ResourceType.TransactionalId), new(Operation.Read, ResourceType.Group)])
{
    private const short ProducerFencedVersion = 2;

    /// <summary>The AddPartitionsToTxn version that stands for a client that adds its partitions itself.</summary>
    private const short LastClientVersion = 3;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AddOffsetsToTxnRequest request)
    {
        var error = await AddOffsetsPartitionAsync(context, request);
        return new AddOffsetsToTxnResponse
        {
            ErrorCode = TransactionRouting.DowngradeFencedError(error, context.ApiVersion, ProducerFencedVersion),
        };
    }

    private async Task<ErrorCode> AddOffsetsPartitionAsync(RequestContext context, AddOffsetsToTxnRequest request)
    {
        if (!context.Allows(Operation.Write, Resource.TransactionalId(request.TransactionalId)))
        {
            return ErrorCode.TransactionalIdAuthorizationFailed;
        }

        if (!context.Allows(Operation.Read, Resource.Group(request.GroupId)))
        {
            return ErrorCode.GroupAuthorizationFailed;
        }

        if (broker.Image.FindTopic(TopicNames.ConsumerOffsets) is not { } offsetsTopic)
        {
            return ErrorCode.CoordinatorNotAvailable;
        }

        var partition = GroupCoordinator.PartitionFor(request.GroupId, offsetsTopic.Partitions.Length);
        var transaction = new AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction
        {
            TransactionalId = request.TransactionalId,
            ProducerId = request.ProducerId,
            ProducerEpoch = request.ProducerEpoch,
            Topics = [new() { Name = TopicNames.ConsumerOffsets, Partitions = [partition] }],
        };
        var result = await routing.RequestAsync(
            request.TransactionalId, new AddPartitionsToTxnRequest { Transactions = [transaction] }, LastClientVersion);
        if (result.Response is not AddPartitionsToTxnResponse response)
        {
            return result.Error;
        }

        return response.ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode;
    }
}
