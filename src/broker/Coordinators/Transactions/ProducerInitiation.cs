using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Handles InitProducerId, versions 0 to 5. A producer takes over a transactional id, and the new epoch fences all
/// earlier producers of that id.
/// </summary>
internal sealed class ProducerInitiation(TransactionSettings settings, Dictionary<string, Transaction> transactions)
{
    /// <returns>
    /// Null if the id's open transaction is being aborted first. The request must be handled again after that.
    /// </returns>
    public InitProducerIdResponse? Initiate(
        InitProducerIdRequest request, long? spareProducerId, in TransactionStep step)
    {
        if (request.TransactionTimeoutMs <= 0 || request.TransactionTimeoutMs > settings.MaxTimeout.TotalMilliseconds)
        {
            return CreateErrorResponse(ErrorCode.InvalidTransactionTimeout);
        }

        if (!transactions.TryGetValue(request.TransactionalId!, out var transaction))
        {
            if (spareProducerId is null)
            {
                return CreateErrorResponse(ErrorCode.CoordinatorNotAvailable);
            }

            transaction = new Transaction(request.TransactionalId!) { ProducerId = spareProducerId.Value, Epoch = 0 };
            transactions.Add(transaction.Id, transaction);
            return ResetTransactionAndRespond(transaction, request, step);
        }

        var isRecovering = request.ProducerId != Transaction.NoProducerId;
        if (isRecovering && !IsLatestProducer(transaction, request) && !IsRetry(transaction, request))
        {
            // Only the latest producer of a transactional id may recover from an error (KIP-360).
            return CreateErrorResponse(ErrorCode.ProducerFenced);
        }

        if (transaction.Status == TransactionStatus.Ongoing)
        {
            if (isRecovering)
            {
                // Do not fence the producer: when this request is handled again after the abort, the producer must
                // still be accepted as the latest one.
                TransactionCompleter.AbortForSameProducer(transaction, step);
            }
            else
            {
                TransactionCompleter.Fence(transaction, step);
            }

            return null;
        }

        if (isRecovering
            && transaction.Epoch <= Transaction.LastEpochForClients
            && !IsLatestProducer(transaction, request))
        {
            // This is a retry of a request whose response was lost, so return the same id and epoch again.
            return new() { ProducerId = transaction.ProducerId, ProducerEpoch = transaction.Epoch };
        }

        // A retired producer id is replaced. A recovering producer keeps its id, though, because the coordinator
        // recognizes a retry of the request by that id.
        var isRetired = !isRecovering
            && spareProducerId is { } spare
            && ProducerIdRanges.IsRetired(transaction.ProducerId, spare);
        if (!transaction.IsEpochExhausted && !isRetired)
        {
            transaction.PreviousProducerId = isRecovering ? transaction.ProducerId : Transaction.NoProducerId;
            transaction.Epoch++;
            return ResetTransactionAndRespond(transaction, request, step);
        }

        if (spareProducerId is null)
        {
            return CreateErrorResponse(ErrorCode.CoordinatorNotAvailable);
        }

        transaction.PreviousProducerId = isRecovering ? transaction.ProducerId : Transaction.NoProducerId;
        transaction.ProducerId = spareProducerId.Value;

        // The replacement of a retired id starts at epoch 1. Applications that probe for leftover transactions
        // interpret epoch 0 as "this transactional id was never used".
        transaction.Epoch = isRetired ? (short)1 : (short)0;
        return ResetTransactionAndRespond(transaction, request, step);
    }

    private static bool IsLatestProducer(Transaction transaction, InitProducerIdRequest request) =>
        transaction.ProducerId == request.ProducerId && transaction.Epoch == request.ProducerEpoch;

    /// <summary>
    /// Whether the request repeats one that took effect but whose response was lost. Such a request carries the
    /// previous epoch and its producer id. If another producer has taken over since, there is no previous epoch.
    /// </summary>
    private static bool IsRetry(Transaction transaction, InitProducerIdRequest request)
    {
        if (transaction.Status == TransactionStatus.Ongoing || request.ProducerEpoch == Transaction.NoEpoch)
        {
            return false;
        }

        var lastProducerId = transaction.Epoch == 0 ? transaction.PreviousProducerId : transaction.ProducerId;
        return request.ProducerEpoch == transaction.LastEpoch && request.ProducerId == lastProducerId;
    }

    private static InitProducerIdResponse ResetTransactionAndRespond(
        Transaction transaction, InitProducerIdRequest request, in TransactionStep step)
    {
        transaction.Status = TransactionStatus.Empty;
        transaction.TimeoutMs = request.TransactionTimeoutMs;
        transaction.StartMs = -1;
        transaction.ClearPartitions();
        step.AppendState(transaction);
        return new() { ProducerId = transaction.ProducerId, ProducerEpoch = transaction.Epoch };
    }

    private static InitProducerIdResponse CreateErrorResponse(ErrorCode error) =>
        new() { ErrorCode = error, ProducerId = Transaction.NoProducerId, ProducerEpoch = Transaction.NoEpoch };
}
