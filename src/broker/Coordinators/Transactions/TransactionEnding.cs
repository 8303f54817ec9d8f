using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>Ends transactions: at their client's wish (EndTxn, versions 0 to 5), because another producer takes over, or because their time is up.</summary>
/// <remarks>
/// A transaction is committed or aborted when the first of two records says so. Then its partitions hear of it, and the second record
/// follows. A new coordinator finds the first record and goes on from there.
/// </remarks>
internal sealed class TransactionEnding
{
    /// <summary>From this version on the answer tells the producer id and epoch of the next transaction (KIP-890).</summary>
    public const short BumpingRequest = 5;

    public static EndTxnResponse End(Transaction? transaction, EndTxnRequest request, short apiVersion, long? spareProducerId, in TransactionStep step)
    {
        if (transaction is null)
        {
            return Refuse(ErrorCode.InvalidProducerIdMapping);
        }

        var bumps = apiVersion >= BumpingRequest;
        // The client has not heard of the end of its transaction, which gave it a new epoch or, after the last one, a new producer id.
        var isRepeated = bumps && transaction.BumpsEpochs && !transaction.IsEnding && transaction.Status is not (TransactionStatus.Ongoing or TransactionStatus.Empty)
            && (transaction.ProducerId == request.ProducerId
                ? transaction.Epoch == request.ProducerEpoch + 1 && transaction.Epoch <= Transaction.LastEpochForClients
                : transaction.PreviousProducerId == request.ProducerId && request.ProducerEpoch == Transaction.LastEpochForClients && transaction.Epoch == 0);
        if (transaction.ProducerId != request.ProducerId && !isRepeated)
        {
            // The client may have its next producer id already, and end the transaction after this one.
            return Refuse(transaction.IsEnding && transaction.NextProducerId == request.ProducerId && request.ProducerId != Transaction.NoProducerId
                ? ErrorCode.ConcurrentTransactions
                : ErrorCode.InvalidProducerIdMapping);
        }

        if (transaction.Epoch != request.ProducerEpoch && !isRepeated)
        {
            // While the transaction ends its epoch is already the next one: the same request, sent again.
            return Refuse(bumps && transaction.BumpsEpochs && transaction.IsEnding && transaction.Epoch == request.ProducerEpoch + 1
                ? WhileEnding(transaction, request.Committed)
                : ErrorCode.ProducerFenced);
        }

        switch (transaction.Status)
        {
            case TransactionStatus.Ongoing:
                break;
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort:
                // With the epoch that a client has for its next transaction, the request is about that one.
                return Refuse(bumps && transaction.BumpsEpochs ? ErrorCode.ConcurrentTransactions : WhileEnding(transaction, request.Committed));
            case TransactionStatus.CompleteCommit or TransactionStatus.CompleteAbort when isRepeated || !bumps:
                return request.Committed == (transaction.Status == TransactionStatus.CompleteCommit) ? Answer(transaction) : Refuse(ErrorCode.InvalidTxnState);
            default:
                // Clients of the second version abort what may not have begun, and rely on the new epoch.
                if (!bumps || request.Committed)
                {
                    return Refuse(ErrorCode.InvalidTxnState);
                }

                transaction.StartMs = step.NowMs;
                break;
        }

        if (bumps && transaction.IsUsedUp && spareProducerId is null)
        {
            return Refuse(ErrorCode.CoordinatorNotAvailable);
        }

        transaction.Version = bumps ? TransactionRecords.BumpingVersion : (short)0;
        Begin(transaction, request.Committed, spareProducerId, step);
        return Answer(transaction);
    }

    /// <summary>Aborts an open transaction so that its producer can do no more.</summary>
    public static void Fence(Transaction transaction, in TransactionStep step)
    {
        transaction.PreviousProducerId = Transaction.NoProducerId;
        transaction.Epoch = (short)Math.Min(transaction.Epoch + 1, short.MaxValue);
        Begin(transaction, commit: false, spareProducerId: null, step);
    }

    /// <summary>Aborts an open transaction that its own producer has given up, and which goes on with the next epoch.</summary>
    public static void AbortForSameProducer(Transaction transaction, in TransactionStep step)
    {
        transaction.PreviousProducerId = transaction.ProducerId;
        transaction.Epoch = transaction.BumpsEpochs ? transaction.Epoch : (short)Math.Min(transaction.Epoch + 1, short.MaxValue);
        Begin(transaction, commit: false, spareProducerId: null, step);
    }

    /// <summary>Has the transaction's partitions told, which is repeated by each new coordinator until it is done.</summary>
    public static void Tell(Transaction transaction, in TransactionStep step) => step.Effects.Calls.Add(new WriteMarkers(
        transaction.Id, transaction.ProducerId, transaction.Epoch, transaction.Status == TransactionStatus.PrepareCommit, transaction.Version, [.. transaction.Partitions]));

    /// <summary>All partitions have heard of the transaction's end.</summary>
    public static void Complete(Transaction transaction, in TransactionStep step)
    {
        transaction.Status = transaction.Status == TransactionStatus.PrepareCommit ? TransactionStatus.CompleteCommit : TransactionStatus.CompleteAbort;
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
        Tell(transaction, step);
    }

    private static ErrorCode WhileEnding(Transaction transaction, bool commit) =>
        commit == (transaction.Status == TransactionStatus.PrepareCommit) ? ErrorCode.ConcurrentTransactions : ErrorCode.InvalidTxnState;

    /// <summary>With the producer id and epoch that the next transaction has.</summary>
    private static EndTxnResponse Answer(Transaction transaction) => transaction.NextProducerId == Transaction.NoProducerId
        ? new() { ProducerId = transaction.ProducerId, ProducerEpoch = transaction.Epoch }
        : new() { ProducerId = transaction.NextProducerId, ProducerEpoch = 0 };

    private static EndTxnResponse Refuse(ErrorCode error) => new() { ErrorCode = error };
}
