using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using System.Text;
using Microsoft.EntityFrameworkCore;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>Runs a handler in one transaction with the inbox's rows for its records.</summary>
internal static class InboxTransaction
{
    /// <returns>False if the group has handled all the records.</returns>
    /// <exception cref="InvalidOperationException">
    /// The group has already handled some of the records, but not all. A hosted consumer then retries them one by one.
    /// </exception>
    public static async Task<bool> RunAsync<TKey, TValue>(
        DbContext context,
        IReadOnlyList<ConsumedRecord<TKey, TValue>> records,
        string group,
        Func<Task> handle,
        CancellationToken cancellation)
    {
        if (context.Database.CurrentTransaction is not null || context.ChangeTracker.HasChanges())
        {
            throw new InvalidOperationException(
                "The inbox needs a context without a transaction and without unsaved changes: it begins the transaction for the handler's changes.");
        }

        var nowMs = context.NowMs();
        var rows = records.Select(record => CreateInboxRow(record, group, nowMs)).ToList();

        // A retrying execution strategy allows transactions only inside ExecuteAsync. Hide failures from the strategy,
        // because it would rerun the handler with the entities and scoped services of the failed attempt.
        ExceptionDispatchInfo? failure = null;
        var isHandled = await context.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            try
            {
                return await HandleInTransactionAsync(context, rows, handle, cancellation).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                context.ChangeTracker.Clear();
                failure = ExceptionDispatchInfo.Capture(e);
                return false;
            }
        }).ConfigureAwait(false);
        failure?.Throw();
        return isHandled;
    }

    private static InboxRecord CreateInboxRow<TKey, TValue>(
        ConsumedRecord<TKey, TValue> record, string group, long nowMs)
    {
        // Include the timestamp, because a topic that is deleted and recreated reuses its offsets.
        var identity = OutboxHeaders.FindRecordId(record.Topic, record.Headers)
            ?? FormattableString.Invariant(
                $"{record.Topic} {record.Partition} {record.Offset} {record.Timestamp.ToUnixTimeMilliseconds()}");
        return new InboxRecord
        {
            Id = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes($"{group}\0{identity}")).AsSpan(0, 16)),
            Group = group.Truncate(Inbox.MaxGroupCharacters),
            Topic = record.Topic,
            Partition = record.Partition,
            Offset = record.Offset,
            HandledAtMs = nowMs,
        };
    }

    private static async Task<bool> HandleInTransactionAsync(
        DbContext context, List<InboxRecord> rows, Func<Task> handle, CancellationToken cancellation)
    {
        var table = context.Table<InboxRecord>();
        var ids = rows.Select(row => row.Id).Distinct().ToList();
        var storedCount = await CountStoredRowsAsync().ConfigureAwait(false);
        if (storedCount == ids.Count)
        {
            return false;
        }

        if (storedCount > 0 || ids.Count < rows.Count)
        {
            throw new InvalidOperationException(
                "The batch has new records and repeated ones. The inbox takes them one by one.");
        }

        await using var transaction = await context.Database.BeginTransactionAsync(cancellation).ConfigureAwait(false);
        table.AddRange(rows);
        try
        {
            // Insert the rows first: their primary key makes a second consumer with the same record wait here, before
            // its handler runs.
            await context.SaveChangesAsync(cancellation).ConfigureAwait(false);
        }
        catch (DbUpdateException)
        {
            await transaction.RollbackAsync(cancellation).ConfigureAwait(false);
            if (await CountStoredRowsAsync().ConfigureAwait(false) == ids.Count)
            {
                return false;
            }

            throw;
        }
        finally
        {
            rows.ForEach(row => context.Entry(row).State = EntityState.Detached);
        }

        await handle().ConfigureAwait(false);
        // An error that the handler has caught may have ended the transaction. PostgreSQL would then respond to the
        // commit with a silent rollback.
        if (await CountStoredRowsAsync().ConfigureAwait(false) < ids.Count)
        {
            throw new InvalidOperationException("The inbox's transaction was rolled back while the handler worked.");
        }

        await context.SaveChangesAsync(cancellation).ConfigureAwait(false);
        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        return true;

        Task<int> CountStoredRowsAsync() => table.CountAsync(row => ids.Contains(row.Id), cancellation);
    }
}
