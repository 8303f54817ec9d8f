using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>
/// Commits or aborts a transaction. The response is sent when the decision is committed, before the markers are
/// written.
/// </summary>
public sealed class EndTxnHandler(TransactionRouting routing, ProducerIds ids, CommitPause pause)
    : ApiHandler<EndTxnRequest>(ApiKey.EndTxn, new(0, 5), [new(Operation.Write, ResourceType.TransactionalId)])
{
    private const short ProducerFencedVersion = 2;

    /// <summary>
    /// At this epoch the producer id is exhausted, so the coordinator may need a new id for the next transaction.
    /// </summary>
    private const short LastEpoch = short.MaxValue - 1;

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, EndTxnRequest request)
    {
        var error = context.Check(Operation.Write, Resource.TransactionalId(request.TransactionalId));
        if (error != ErrorCode.None)
        {
            return new EndTxnResponse { ErrorCode = error };
        }

        await pause.Ended;
        long? spareProducerId = null;
        if (request.ProducerEpoch >= LastEpoch)
        {
            var allocation = await ids.TakeAsync(context.Connection.Closed);
            if (allocation.Error == ErrorCode.None)
            {
                spareProducerId = allocation.Id;
            }
        }

        var result = await routing.RequestAsync(request.TransactionalId, request, context.ApiVersion, spareProducerId);
        var response = (EndTxnResponse?)result.Response ?? new EndTxnResponse { ErrorCode = result.Error };
        response.ErrorCode = TransactionRouting.DowngradeFencedError(
            response.ErrorCode, context.ApiVersion, ProducerFencedVersion);
        return response;
    }
}
