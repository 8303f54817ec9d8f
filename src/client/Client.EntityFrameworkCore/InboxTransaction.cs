using System.Runtime.ExceptionServices;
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

        var identities = records.Select(record => InboxIdentity.Create(record, group)).ToList();

        // A retrying execution strategy allows transactions only inside ExecuteAsync. Hide failures from the strategy,
        // because it would rerun the handler with the entities and scoped services of the failed attempt.
        ExceptionDispatchInfo? failure = null;
        var isHandled = await context.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            try
            {
                return await HandleInTransactionAsync(context, identities, group, handle, cancellation)
                    .ConfigureAwait(false);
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

    /// <returns>For each record that the group has not handled, the rows to insert.</returns>
    private static async Task<List<InboxRecord[]>> FindMissingRowsAsync(
        DbContext context, List<InboxIdentity> records, string group, CancellationToken cancellation)
    {
        var table = context.Table<InboxRecord>().AsNoTracking();
        var ids = records.SelectMany(record => record.RowIds).Distinct().ToList();
        var stored = await table.Where(row => ids.Contains(row.Id))
            .ToDictionaryAsync(row => row.Id, cancellation)
            .ConfigureAwait(false);
        var nowMs = context.NowMs();
        var missing = new List<InboxRecord[]>();
        foreach (var record in records)
        {
            if (!await IsHandledAsync(table, record, stored, cancellation).ConfigureAwait(false))
            {
                var missingIds = record.RowIds.Where(id => !stored.ContainsKey(id));
                missing.Add([.. missingIds.Select(id => CreateRow(id, record))]);
            }
        }

        return missing;

        InboxRecord CreateRow(Guid id, InboxIdentity record) => new()
        {
            Id = id,
            Group = group.Truncate(Inbox.MaxGroupCharacters),
            Topic = record.Topic,
            Partition = record.Partition,
            Offset = record.Offset,
            HandledAtMs = nowMs,
        };
    }

    private static async Task<bool> IsHandledAsync(
        IQueryable<InboxRecord> table,
        InboxIdentity record,
        Dictionary<Guid, InboxRecord> stored,
        CancellationToken cancellation)
    {
        if (stored.ContainsKey(record.ContentId ?? record.Id))
        {
            return true;
        }

        if (!stored.TryGetValue(record.Id, out var position))
        {
            return false;
        }

        // The position is known and the content is not. Either its row was written alone, for a deserialized record,
        // and matches any content. Or it was written together with the row for another content.
        var hasOtherContent = await table
            .Where(row => row.HandledAtMs == position.HandledAtMs && row.Group == position.Group)
            .Where(row => row.Topic == position.Topic && row.Partition == position.Partition)
            .AnyAsync(row => row.Offset == position.Offset && row.Id != position.Id, cancellation)
            .ConfigureAwait(false);
        return !hasOtherContent;
    }

    private static async Task<bool> HandleInTransactionAsync(
        DbContext context, List<InboxIdentity> records, string group, Func<Task> handle, CancellationToken cancellation)
    {
        var missing = await FindMissingRowsAsync(context, records, group, cancellation).ConfigureAwait(false);
        if (missing.Count == 0)
        {
            return false;
        }

        var table = context.Table<InboxRecord>();
        var rows = missing.SelectMany(rowsOfRecord => rowsOfRecord).ToList();
        var ids = rows.Select(row => row.Id).Distinct().ToList();
        if (missing.Count < records.Count || ids.Count < rows.Count)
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
            if (await FindMissingRowsAsync(context, records, group, cancellation).ConfigureAwait(false) is [])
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
        if (await table.CountAsync(row => ids.Contains(row.Id), cancellation).ConfigureAwait(false) < ids.Count)
        {
            throw new InvalidOperationException("The inbox's transaction was rolled back while the handler worked.");
        }

        await context.SaveChangesAsync(cancellation).ConfigureAwait(false);
        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        return true;
    }
}
