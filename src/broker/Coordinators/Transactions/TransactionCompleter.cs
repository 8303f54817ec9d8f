using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Ends transactions: at their client's wish (EndTxn, versions 0 to 5), because another producer takes over, or because their time is up.
/// </summary>
/// <remarks>
/// The first of two records decides whether a transaction is committed or aborted. Then the markers are written to its partitions, and the second
/// record follows. A new coordinator finds the first record and continues from there.
/// </remarks>
internal sealed class TransactionCompleter
{
    /// <summary>From this version on, the response carries the producer id and epoch of the next transaction (KIP-890).</summary>
    public const short BumpingRequest = 5;

    public static EndTxnResponse End(
        Transaction? transaction, EndTxnRequest request, short apiVersion, long? spareProducerId, in TransactionStep step)
    {
        if (transaction is null)
        {
            return Reject(ErrorCode.InvalidProducerIdMapping);
        }

        var bumps = apiVersion >= BumpingRequest;
        // A retry: the client missed the response that gave it a new epoch or, after the last epoch, a new producer id.
        var isRepeated = bumps && transaction.BumpsEpochs && !transaction.IsEnding
            && transaction.Status is not (TransactionStatus.Ongoing or TransactionStatus.Empty)
            && (transaction.ProducerId == request.ProducerId
                ? transaction.Epoch == request.ProducerEpoch + 1 && transaction.Epoch <= Transaction.LastEpochForClients
                : transaction.PreviousProducerId == request.ProducerId && request.ProducerEpoch == Transaction.LastEpochForClients
                    && transaction.Epoch == 0);
        if (transaction.ProducerId != request.ProducerId && !isRepeated)
        {
            // The client may already have its next producer id, and be ending the following transaction.
            return Reject(transaction.IsEnding && transaction.NextProducerId == request.ProducerId && request.ProducerId != Transaction.NoProducerId
                ? ErrorCode.ConcurrentTransactions
                : ErrorCode.InvalidProducerIdMapping);
        }

        if (transaction.Epoch != request.ProducerEpoch && !isRepeated)
        {
            // While a transaction ends, its epoch is already raised. A request with the epoch before that is a retry.
            return Reject(bumps && transaction.BumpsEpochs && transaction.IsEnding && transaction.Epoch == request.ProducerEpoch + 1
                ? WhileEnding(transaction, request.Committed)
                : ErrorCode.ProducerFenced);
        }

        switch (transaction.Status)
        {
            case TransactionStatus.Ongoing:
                break;
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort:
                // If the epoch was raised, a request that carries the new epoch is about the client's next transaction.
                return Reject(bumps && transaction.BumpsEpochs ? ErrorCode.ConcurrentTransactions : WhileEnding(transaction, request.Committed));
            case TransactionStatus.CompleteCommit or TransactionStatus.CompleteAbort when isRepeated || !bumps:
                return request.Committed == (transaction.Status == TransactionStatus.CompleteCommit)
                    ? Respond(transaction)
                    : Reject(ErrorCode.InvalidTxnState);
            default:
                // Clients of protocol version 2 may abort a transaction that never began, and rely on getting a new epoch.
                if (!bumps || request.Committed)
                {
                    return Reject(ErrorCode.InvalidTxnState);
                }

                transaction.StartMs = step.WallTimeMs;
                break;
        }

        if (bumps && transaction.IsUsedUp && spareProducerId is null)
        {
            return Reject(ErrorCode.CoordinatorNotAvailable);
        }

        transaction.Version = bumps ? TransactionRecords.BumpingVersion : (short)0;
        Begin(transaction, request.Committed, spareProducerId, step);
        return Respond(transaction);
    }

    /// <summary>Aborts an open transaction so that its producer can do no more.</summary>
    public static void Fence(Transaction transaction, in TransactionStep step)
    {
        transaction.PreviousProducerId = Transaction.NoProducerId;
        transaction.Epoch = (short)Math.Min(transaction.Epoch + 1, short.MaxValue);
        Begin(transaction, commit: false, spareProducerId: null, step);
    }

    /// <summary>Aborts an open transaction that its own producer has abandoned. The producer continues with the next epoch.</summary>
    public static void AbortForSameProducer(Transaction transaction, in TransactionStep step)
    {
        transaction.PreviousProducerId = transaction.ProducerId;
        transaction.Epoch = transaction.BumpsEpochs ? transaction.Epoch : (short)Math.Min(transaction.Epoch + 1, short.MaxValue);
        Begin(transaction, commit: false, spareProducerId: null, step);
    }

    /// <summary>Requests the markers for the transaction's partitions. Each new coordinator repeats this until they are written.</summary>
    public static void RequestMarkers(Transaction transaction, in TransactionStep step) => step.Effects.Calls.Add(new WriteMarkers(
        transaction.Id, transaction.ProducerId, transaction.Epoch, transaction.Status == TransactionStatus.PrepareCommit, transaction.Version,
        [.. transaction.Partitions]));

    /// <summary>Completes a transaction whose markers are all written.</summary>
    public static void Complete(Transaction transaction, in TransactionStep step)
    {
        transaction.Status = transaction.Status == TransactionStatus.PrepareCommit
            ? TransactionStatus.CompleteCommit
            : TransactionStatus.CompleteAbort;
        transaction.Clear();
        if (transaction.NextProducerId != Transaction.NoProducerId)
        {
            (transaction.PreviousProducerId, transaction.ProducerId, transaction.Epoch) = (transaction.ProducerId, transaction.NextProducerId, 0);
            transaction.NextProducerId = Transaction.NoProducerId;
        }

        step.Record(transaction);
    }

    private static void Begin(Transaction transaction, bool commit, long? spareProducerId, in TransactionStep step)
    {
        transaction.Status = commit ? TransactionStatus.PrepareCommit : TransactionStatus.PrepareAbort;
        if (transaction.BumpsEpochs)
        {
            if (transaction.IsUsedUp && spareProducerId is { } next)
            {
                transaction.NextProducerId = next;
            }

            transaction.Epoch = (short)Math.Min(transaction.Epoch + 1, short.MaxValue);
        }

        if (transaction.Partitions.Count == 0)
        {
            Complete(transaction, step);
            return;
        }

        step.Record(transaction);
        RequestMarkers(transaction, step);
    }

    private static ErrorCode WhileEnding(Transaction transaction, bool commit) =>
        commit == (transaction.Status == TransactionStatus.PrepareCommit) ? ErrorCode.ConcurrentTransactions : ErrorCode.InvalidTxnState;

    /// <summary>The response, with the producer id and epoch of the next transaction.</summary>
    private static EndTxnResponse Respond(Transaction transaction) => transaction.NextProducerId == Transaction.NoProducerId
        ? new() { ProducerId = transaction.ProducerId, ProducerEpoch = transaction.Epoch }
        : new() { ProducerId = transaction.NextProducerId, ProducerEpoch = 0 };

    private static EndTxnResponse Reject(ErrorCode error) => new() { ErrorCode = error };
}
