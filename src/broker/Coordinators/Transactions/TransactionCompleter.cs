using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Ends transactions: on EndTxn (versions 0 to 5), when another producer takes over, or when they time out.
/// </summary>
/// <remarks>
/// A transaction ends in three steps. A PrepareCommit or PrepareAbort record fixes the outcome, the markers are written
/// to the partitions, and a CompleteCommit or CompleteAbort record follows. After a failover, the new coordinator
/// resumes from the prepare record.
/// </remarks>
internal sealed class TransactionCompleter
{
    /// <summary>
    /// From this version on, the response carries the producer id and epoch of the next transaction (KIP-890).
    /// </summary>
    public const short FirstEndTxnVersionWithEpochBump = 5;

    public static EndTxnResponse End(
        Transaction? transaction,
        EndTxnRequest request,
        short apiVersion,
        long? spareProducerId,
        in TransactionStep step)
    {
        if (transaction is null)
        {
            return CreateErrorResponse(ErrorCode.InvalidProducerIdMapping);
        }

        // Since KIP-890, the end of a transaction bumps the producer epoch. A retry is recognized by its older epoch
        // only if both the request and the stored transaction use that protocol.
        var bumpsEpoch = apiVersion >= FirstEndTxnVersionWithEpochBump;
        var bothBumpEpochs = bumpsEpoch && transaction.BumpsEpochs;
        var isRetry = bothBumpEpochs && IsRetryAfterCompletion(transaction, request);
        if (transaction.ProducerId != request.ProducerId && !isRetry)
        {
            // The client may already have its next producer id, and be ending the following transaction.
            if (transaction.IsEnding && transaction.IsNextProducerId(request.ProducerId))
            {
                return CreateErrorResponse(ErrorCode.ConcurrentTransactions);
            }

            return CreateErrorResponse(ErrorCode.InvalidProducerIdMapping);
        }

        if (transaction.Epoch != request.ProducerEpoch && !isRetry)
        {
            // While a transaction ends, its epoch is already raised. A request with the epoch before that is a retry.
            if (bothBumpEpochs && transaction.IsEnding && transaction.Epoch == request.ProducerEpoch + 1)
            {
                return CreateErrorResponse(GetErrorWhileEnding(transaction, request.Committed));
            }

            return CreateErrorResponse(ErrorCode.ProducerFenced);
        }

        switch (transaction.Status)
        {
            case TransactionStatus.Ongoing:
                break;
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort when bothBumpEpochs:
                // The epoch was raised, so a request that carries the new epoch is about the client's next transaction.
                return CreateErrorResponse(ErrorCode.ConcurrentTransactions);
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort:
                return CreateErrorResponse(GetErrorWhileEnding(transaction, request.Committed));
            case TransactionStatus.CompleteCommit or TransactionStatus.CompleteAbort when isRetry || !bumpsEpoch:
                var wasCommitted = transaction.Status == TransactionStatus.CompleteCommit;
                if (request.Committed != wasCommitted)
                {
                    return CreateErrorResponse(ErrorCode.InvalidTxnState);
                }

                return CreateResponse(transaction);
            default:
                // Clients of protocol version 2 may abort a transaction that never began, and rely on getting a new
                // epoch.
                if (!bumpsEpoch || request.Committed)
                {
                    return CreateErrorResponse(ErrorCode.InvalidTxnState);
                }

                transaction.StartMs = step.WallTimeMs;
                break;
        }

        if (bumpsEpoch && transaction.IsEpochExhausted && spareProducerId is null)
        {
            return CreateErrorResponse(ErrorCode.CoordinatorNotAvailable);
        }

        transaction.Version = bumpsEpoch ? TransactionRecords.FirstVersionWithEpochBump : (short)0;
        PrepareCommitOrAbort(transaction, request.Committed, spareProducerId, step);
        return CreateResponse(transaction);
    }

    /// <summary>Aborts an open transaction, and bumps the epoch so that its producer can no longer write.</summary>
    public static void Fence(Transaction transaction, in TransactionStep step)
    {
        transaction.PreviousProducerId = Transaction.NoProducerId;
        BumpEpoch(transaction);
        PrepareCommitOrAbort(transaction, commit: false, spareProducerId: null, step);
    }

    /// <summary>
    /// Aborts an open transaction that its own producer has abandoned. The producer continues with the next epoch.
    /// </summary>
    public static void AbortForSameProducer(Transaction transaction, in TransactionStep step)
    {
        transaction.PreviousProducerId = transaction.ProducerId;
        if (!transaction.BumpsEpochs)
        {
            // Older protocols need an explicit bump. In version 2, PrepareCommitOrAbort bumps the epoch itself.
            BumpEpoch(transaction);
        }

        PrepareCommitOrAbort(transaction, commit: false, spareProducerId: null, step);
    }

    /// <summary>
    /// Requests the markers for the transaction's partitions. Each new coordinator repeats this until they are written.
    /// </summary>
    public static void RequestMarkers(Transaction transaction, in TransactionStep step) =>
        step.Effects.Calls.Add(new WriteMarkers(
            transaction.Id,
            transaction.ProducerId,
            transaction.Epoch,
            transaction.Status == TransactionStatus.PrepareCommit,
            transaction.Version,
            [.. transaction.Partitions]));

    /// <summary>Completes a transaction whose markers are all written.</summary>
    public static void Complete(Transaction transaction, in TransactionStep step)
    {
        var isCommit = transaction.Status == TransactionStatus.PrepareCommit;
        transaction.Status = isCommit ? TransactionStatus.CompleteCommit : TransactionStatus.CompleteAbort;
        transaction.ClearPartitions();
        if (transaction.NextProducerId != Transaction.NoProducerId)
        {
            transaction.PreviousProducerId = transaction.ProducerId;
            transaction.ProducerId = transaction.NextProducerId;
            transaction.Epoch = 0;
            transaction.NextProducerId = Transaction.NoProducerId;
        }

        step.AppendState(transaction);
    }

    /// <summary>
    /// Whether the client missed the response that gave it a new epoch or, after the last epoch, a new producer id.
    /// </summary>
    private static bool IsRetryAfterCompletion(Transaction transaction, EndTxnRequest request)
    {
        if (transaction.Status is not (TransactionStatus.CompleteCommit or TransactionStatus.CompleteAbort))
        {
            return false;
        }

        if (transaction.ProducerId == request.ProducerId)
        {
            return transaction.Epoch == request.ProducerEpoch + 1
                && transaction.Epoch <= Transaction.LastEpochForClients;
        }

        return transaction.PreviousProducerId == request.ProducerId
            && request.ProducerEpoch == Transaction.LastEpochForClients
            && transaction.Epoch == 0;
    }

    private static void BumpEpoch(Transaction transaction) =>
        transaction.Epoch = (short)Math.Min(transaction.Epoch + 1, short.MaxValue);

    private static void PrepareCommitOrAbort(
        Transaction transaction, bool commit, long? spareProducerId, in TransactionStep step)
    {
        transaction.Status = commit ? TransactionStatus.PrepareCommit : TransactionStatus.PrepareAbort;
        if (transaction.BumpsEpochs)
        {
            if (transaction.IsEpochExhausted && spareProducerId is { } next)
            {
                transaction.NextProducerId = next;
            }

            BumpEpoch(transaction);
        }

        if (transaction.Partitions.Count == 0)
        {
            Complete(transaction, step);
            return;
        }

        step.AppendState(transaction);
        RequestMarkers(transaction, step);
    }

    private static ErrorCode GetErrorWhileEnding(Transaction transaction, bool commit)
    {
        var isCommitting = transaction.Status == TransactionStatus.PrepareCommit;
        return commit == isCommitting ? ErrorCode.ConcurrentTransactions : ErrorCode.InvalidTxnState;
    }

    /// <summary>The response, with the producer id and epoch of the next transaction.</summary>
    private static EndTxnResponse CreateResponse(Transaction transaction)
    {
        if (transaction.NextProducerId != Transaction.NoProducerId)
        {
            return new() { ProducerId = transaction.NextProducerId, ProducerEpoch = 0 };
        }

        return new() { ProducerId = transaction.ProducerId, ProducerEpoch = transaction.Epoch };
    }

    private static EndTxnResponse CreateErrorResponse(ErrorCode error) => new() { ErrorCode = error };
}
