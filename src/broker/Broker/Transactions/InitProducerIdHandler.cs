using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>
/// Assigns a producer id and epoch (KIP-98). For a transactional id, the new epoch fences all earlier producers.
/// </summary>
/// <remarks>
/// Version 6 is not served: Kafka does not advertise it either while two-phase commit (KIP-939) is not stable.
/// </remarks>
public sealed class InitProducerIdHandler(BrokerContext broker, TransactionRouting routing, ProducerIds ids)
    : ApiHandler<InitProducerIdRequest>(
        ApiKey.InitProducerId,
        new(0, 5),
        [
            new(Operation.Write, ResourceType.TransactionalId),
            new(Operation.IdempotentWrite, ResourceType.Cluster),
            new(Operation.Write, ResourceType.Topic)
        ])
{
    private const short ProducerFencedVersion = 4;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, InitProducerIdRequest request)
    {
        var hasProducerId = request.ProducerId >= 0;
        var hasProducerEpoch = request.ProducerEpoch >= 0;
        if (request.TransactionalId is "" || hasProducerId != hasProducerEpoch)
        {
            return CreateErrorResponse(ErrorCode.InvalidRequest);
        }

        if (request.TransactionalId is { } transactionalId)
        {
            if (!context.Allows(Operation.Write, Resource.TransactionalId(transactionalId)))
            {
                return CreateErrorResponse(ErrorCode.TransactionalIdAuthorizationFailed);
            }

            return await InitTransactionalProducerAsync(context, transactionalId, request);
        }

        // Write permission on any topic implies IdempotentWrite (KIP-679).
        if (!context.AllowsOnAny(Operation.Write, ResourceType.Topic)
            && !context.Allows(Operation.IdempotentWrite, Resource.Cluster))
        {
            return CreateErrorResponse(ErrorCode.ClusterAuthorizationFailed);
        }

        var (error, id) = await ids.TakeAsync(context.Connection.Closed);
        if (error != ErrorCode.None)
        {
            return CreateErrorResponse(error);
        }

        return new InitProducerIdResponse { ProducerId = id, ProducerEpoch = 0 };
    }

    private async Task<InitProducerIdResponse> InitTransactionalProducerAsync(
        RequestContext context, string transactionalId, InitProducerIdRequest request)
    {
        if (routing.PartitionOf(transactionalId) is not { } partition
            || broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition)?.Leader != broker.BrokerId)
        {
            return CreateErrorResponse(ErrorCode.NotCoordinator);
        }

        // The coordinator needs a spare producer id only for a new transactional id, or to replace an exhausted or
        // retired producer id. So continue if the allocation fails, unless the cluster has retired any.
        var allocation = await ids.TakeAsync(context.Connection.Closed);
        var hasRetiredIds = ProducerIdRanges.IsRetired(producerId: 0, broker.Image.NextProducerId);
        if (allocation.Error != ErrorCode.None && hasRetiredIds)
        {
            return CreateErrorResponse(allocation.Error);
        }

        long? spareProducerId = allocation.Error == ErrorCode.None ? allocation.Id : null;
        var result = await routing.RequestAsync(transactionalId, request, context.ApiVersion, spareProducerId);
        var response = (InitProducerIdResponse?)result.Response ?? CreateErrorResponse(result.Error);
        response.ErrorCode = TransactionRouting.DowngradeFencedError(
            response.ErrorCode, context.ApiVersion, ProducerFencedVersion);
        return response;
    }

    private static InitProducerIdResponse CreateErrorResponse(ErrorCode error) =>
        new() { ErrorCode = error, ProducerId = -1, ProducerEpoch = -1 };
}
