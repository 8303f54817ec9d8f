using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Server.Transactions;

/// <summary>Writes the rows of a session's transaction in one Kafka transaction: all of them, or none.</summary>
internal sealed class Commit(SessionTransaction transaction)
{
    private readonly TransactionHost _host = transaction.Host;
    private readonly CommitRecords _records = new(transaction);
    private readonly ConflictCheck _conflicts = new(transaction);
    private bool _mayBePartial;

    /// <summary>Commits, and waits until queries see the rows.</summary>
    /// <exception cref="SqlException">
    /// Nothing is written, unless the SQLSTATE is <see cref="SqlError.StatementCompletionUnknown"/>.
    /// </exception>
    /// <exception cref="ClientException">The cluster rejects a record. Nothing is written.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        try
        {
            // Most conflicts are found before anything is sent, so they leave no aborted records.
            if (await _conflicts.FindAsync(_records.Written, cancellation) is { } conflict)
            {
                throw await WaitAndCreateErrorAsync(conflict, cancellation);
            }

            await _records.LocateKeysAsync(cancellation);
            await SendWithAcceptedTimestampsAsync(cancellation);
        }
        catch (ClientException e) when (_mayBePartial)
        {
            throw CreatePartialCommitError(e);
        }
        catch (ClientException e) when (IsTemporary(e))
        {
            throw new SqlException($"The transaction is rolled back, and can be run again: {e.Message}", e)
            {
                State = SqlError.TransactionRollback,
            };
        }
    }

    private static bool IsTemporary(ClientException error) => error.IsRetriable
        || error.Code is ErrorCode.TransactionAbortable or ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch
            or ErrorCode.InvalidProducerIdMapping or ErrorCode.InvalidTxnState;

    private static SqlException CreateUnknownOutcomeError(Exception cause) =>
        new($"It is unknown whether the transaction has committed. Read its rows to find out. {cause.Message}", cause)
        {
            State = SqlError.StatementCompletionUnknown,
        };

    private static SqlException CreatePartialCommitError(ClientException cause) =>
        new($"The commit is not atomic, so some of its rows may be stored. {cause.Message}", cause)
        {
            State = SqlError.StatementCompletionUnknown,
        };

    private async Task SendWithAcceptedTimestampsAsync(CancellationToken cancellation)
    {
        try
        {
            await SendAsync(cancellation);
        }
        catch (ClientException) when (_records.AreTombstonesTooOld)
        {
            await SendAsync(cancellation);
        }
    }

    private Task SendAsync(CancellationToken cancellation) => _conflicts.IsNeeded || !_records.IsSingleRecord
        ? SendInTransactionAsync(cancellation)
        : SendWithoutTransactionAsync(cancellation);

    private async Task SendInTransactionAsync(CancellationToken cancellation)
    {
        using var lease = await _host.Producers.RentAsync(transaction.Writes.Length, cancellation);
        Transaction open;
        try
        {
            open = await lease.Producer.BeginTransactionAsync(cancellation);
        }
        catch (ClientException e) when (FindRemedy(e) is { } remedy)
        {
            await SendOrRefuseWithoutTransactionAsync(e, remedy, cancellation);
            return;
        }

        // After an exception, the lease closes the producer, which aborts the transaction.
        await _records.SendAsync(lease.Producer, cancellation);
        if (await _conflicts.FindAsync(_records.Written, cancellation) is { } conflict)
        {
            await open.AbortAsync(cancellation);
            lease.HasEnded = true;
            throw await WaitAndCreateErrorAsync(conflict, cancellation);
        }

        try
        {
            await open.CommitAsync(CancellationToken.None);
        }
        catch (Exception e) when (e is ClientException or ObjectDisposedException or OperationCanceledException)
        {
            throw CreateUnknownOutcomeError(e);
        }

        lease.HasEnded = true;
        await WaitUntilVisibleAsync(cancellation);
    }

    /// <returns>How to let transactions begin; null if the error does not rule them out.</returns>
    private string? FindRemedy(ClientException error) => error.Code switch
    {
        ErrorCode.TransactionalIdAuthorizationFailed =>
            $"The SQL service needs Write on the transactional ids that begin with {_host.Producers.IdPrefix}.",
        ErrorCode.UnsupportedVersion => "The cluster must be Milena, or Kafka from 4.0 on.",
        ErrorCode.InvalidTransactionTimeout => "The brokers need a higher transaction.max.timeout.ms.",
        _ => null,
    };

    /// <summary>Plain inserts have never needed transactions, so they go on working where there are none.</summary>
    private Task SendOrRefuseWithoutTransactionAsync(
        ClientException cause, string remedy, CancellationToken cancellation)
    {
        if (transaction.TableReads.Count > 0)
        {
            var isDenied = cause.Code == ErrorCode.TransactionalIdAuthorizationFailed;
            throw new SqlException($"Without a Kafka transaction, a concurrent change could be lost. {remedy}", cause)
            {
                State = isDenied ? SqlError.InsufficientPrivilege : SqlError.FeatureNotSupported,
            };
        }

        var lacking = _conflicts.IsNeeded ? "neither atomic nor serializable" : "not atomic";
        transaction.Warn($"This commit is {lacking}. {remedy}");
        _mayBePartial = !_records.IsSingleRecord;
        return SendWithoutTransactionAsync(cancellation);
    }

    private async Task SendWithoutTransactionAsync(CancellationToken cancellation)
    {
        try
        {
            await _records.SendAsync(_host.Producers.Plain, cancellation);
        }
        catch (ClientException e) when (IsTemporary(e))
        {
            throw CreateUnknownOutcomeError(e);
        }

        await WaitUntilVisibleAsync(cancellation);
    }

    private async Task WaitUntilVisibleAsync(CancellationToken cancellation)
    {
        try
        {
            var stuck = await _host.Stable.WaitAsync(_records.Written.Ends, _records.Written, cancellation);
            foreach (var topic in stuck.Keys.Select(partition => partition.Topic).Distinct())
            {
                transaction.Warn(
                    $"The rows are committed. Queries see them when an earlier transaction in the topic {topic} ends.");
            }
        }
        catch (ClientException e)
        {
            transaction.Warn($"The rows are committed, but queries may not see them yet: {e.Message}");
        }
    }

    /// <summary>Waits until a retry reads the other client's record, and no longer meets the aborted ones.</summary>
    private async Task<SqlException> WaitAndCreateErrorAsync(Conflict conflict, CancellationToken cancellation)
    {
        var ends = _records.Written.Ends;
        ends[conflict.Partition] = Math.Max(conflict.EndOffset, ends.GetValueOrDefault(conflict.Partition));
        await _host.Stable.WaitAsync(ends, _records.Written, cancellation);
        return Conflict.CreateError(conflict.Partition.Topic);
    }
}
