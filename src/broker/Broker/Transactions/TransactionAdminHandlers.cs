using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>Lists the transactional ids that this broker coordinates.</summary>
public sealed class ListTransactionsHandler(TransactionRouting routing) : ApiHandler<ListTransactionsRequest>(
    ApiKey.ListTransactions, new(0, 2), [new(Operation.Describe, ResourceType.TransactionalId)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ListTransactionsRequest request)
    {
        var response = new ListTransactionsResponse();
        if (!context.AllowsOnAny(Operation.Describe, ResourceType.TransactionalId))
        {
            return response;
        }

        var requests = routing.LocalPartitions.Select(partition => routing.RequestAsync(context, partition, request))
            .ToList();
        foreach (var pending in requests)
        {
            var result = await pending;
            if (result.Response is ListTransactionsResponse { ErrorCode: ErrorCode.None } listed)
            {
                response.UnknownStateFilters = listed.UnknownStateFilters;
                response.TransactionStates.AddRange(listed.TransactionStates);
            }
            else if (result.Response is ListTransactionsResponse rejected)
            {
                return rejected;
            }
            else if (result.Error != ErrorCode.NotCoordinator)
            {
                // Fail the whole request: the client would take a partial list for a complete one.
                return new ListTransactionsResponse { ErrorCode = result.Error };
            }
        }

        response.TransactionStates.RemoveAll(
            transaction =>
                !context.WouldAllow(Operation.Describe, Resource.TransactionalId(transaction.TransactionalId)));
        return response;
    }
}

/// <summary>Describes the state of transactional ids, including the partitions of their open transactions.</summary>
public sealed class DescribeTransactionsHandler(TransactionRouting routing) : ApiHandler<DescribeTransactionsRequest>(
    ApiKey.DescribeTransactions,
    new(0, 0),
    [new(Operation.Describe, ResourceType.TransactionalId), new(Operation.Describe, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeTransactionsRequest request)
    {
        var states = await Task.WhenAll(request.TransactionalIds.Select(id => DescribeTransactionAsync(context, id)));
        return new DescribeTransactionsResponse { TransactionStates = [.. states] };
    }

    private async Task<DescribeTransactionsResponse.TransactionStateStruct> DescribeTransactionAsync(
        RequestContext context, string id)
    {
        var error = context.Check(Operation.Describe, Resource.TransactionalId(id));
        if (error != ErrorCode.None)
        {
            return new() { TransactionalId = id, ErrorCode = error };
        }

        var result = await routing.RequestAsync(
            id, new DescribeTransactionsRequest { TransactionalIds = [id] }, context.ApiVersion);
        if (result.Response is not DescribeTransactionsResponse response)
        {
            return new() { TransactionalId = id, ErrorCode = result.Error };
        }

        var described = response.TransactionStates[0];
        described.Topics.RemoveAll(topic => !context.WouldAllow(Operation.Describe, Resource.Topic(topic.Topic)));
        return described;
    }
}

/// <summary>Lists the producers that a partition remembers, and which of them have an open transaction there.</summary>
public sealed class DescribeProducersHandler(BrokerContext broker) : ApiHandler<DescribeProducersRequest>(
    ApiKey.DescribeProducers, new(0, 0), [new(Operation.Read, ResourceType.Topic)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeProducersRequest request) =>
        ResponseTo(new DescribeProducersResponse
        {
            Topics = request.Topics.ConvertAll(topic => new DescribeProducersResponse.TopicResponse
            {
                Name = topic.Name,
                Partitions = topic.PartitionIndexes.ConvertAll(
                    partition => DescribePartition(context, new TopicPartition(topic.Name, partition))),
            }),
        });

    private DescribeProducersResponse.PartitionResponse DescribePartition(
        RequestContext context, TopicPartition partition)
    {
        var error = context.Check(Operation.Read, Resource.Topic(partition.Topic));
        if (error != ErrorCode.None)
        {
            return new() { PartitionIndex = partition.Partition, ErrorCode = error };
        }

        error = broker.FindLeader(partition, currentLeaderEpoch: -1, out var replica);
        if (error != ErrorCode.None)
        {
            return new() { PartitionIndex = partition.Partition, ErrorCode = error };
        }

        var producers = replica!.Log.DescribeProducers().Select(producer => new DescribeProducersResponse.ProducerState
        {
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.Epoch,
            LastSequence = producer.LastSequence,
            LastTimestamp = producer.LastTimestamp,
            CoordinatorEpoch = producer.CoordinatorEpoch,
            CurrentTxnStartOffset = producer.TransactionFirstOffset,
        });
        return new() { PartitionIndex = partition.Partition, ActiveProducers = [.. producers] };
    }
}
