using System.Runtime.CompilerServices;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Transactions;

/// <summary>One read of a table as it was at a snapshot.</summary>
/// <remarks>
/// Rows that have not changed come from the table's current state. The earlier rows of the other keys come from the
/// log, which is then read from its start.
/// </remarks>
internal sealed class TableHistory(PartitionLogs logs, Source table, TopicEnds snapshot, CancellationToken cancellation)
{
    private const int BitsPerWord = 64;

    /// <summary>A bitmap of the offsets of the rows that were returned unchanged.</summary>
    private readonly Dictionary<(int Partition, long Word), ulong> _returned = [];

    /// <param name="current">The current rows with the wanted keys.</param>
    /// <param name="maxRows">How many rows the wanted keys can have; null if that is unknown.</param>
    /// <exception cref="SqlException">The log no longer has what the table held.</exception>
    public async IAsyncEnumerable<StoredRecord> RewindAsync(
        IAsyncEnumerable<StoredRecord> current,
        Func<byte[], bool> isWanted,
        int? maxRows,
        [EnumeratorCancellation] CancellationToken enumeration = default)
    {
        using var memory = StatementBudget.OpenAccount(logs.Memory, "The snapshot");
        var count = 0L;
        await foreach (var record in current.WithCancellation(enumeration))
        {
            if (record.Offset < snapshot[record.Partition])
            {
                MarkReturned(record, memory);
                count++;
                yield return record;
            }
        }

        if (count == maxRows)
        {
            yield break;
        }

        // The changes are read after the rows, so that they cover all that the rows have shown.
        foreach (var record in await ReadEarlierRowsAsync(isWanted, memory))
        {
            yield return record;
        }
    }

    private async Task<List<StoredRecord>> ReadEarlierRowsAsync(Func<byte[], bool> isWanted, MemoryAccount memory)
    {
        var now = await logs.FetchEndsAsync(snapshot.Topic, isStable: true, cancellation);
        if (now.Id != snapshot.Id)
        {
            throw CreateLostError("the topic was created again");
        }

        // For each changed key, its last record below the snapshot in each partition.
        var versions = new Dictionary<byte[], List<StoredRecord>>(new TableKeyComparer(table));
        var changes = snapshot.GetSpansUntil(now).Where(span => !span.IsEmpty).ToList();
        await foreach (var record in logs.ReadRecordsAsync(changes, readCommitted: true, cancellation))
        {
            if (record.Key is { } key && isWanted(key) && versions.TryAdd(key, []))
            {
                memory.Add((2 * Sizes.Entry) + key.Length);
            }
        }

        var history = versions.Count > 0 ? await logs.FetchSpansBelowAsync(snapshot, cancellation) : [];
        await foreach (var record in logs.ReadRecordsAsync(history, readCommitted: true, cancellation))
        {
            if (record.Key is not null && versions.TryGetValue(record.Key, out var ofKey))
            {
                ReplaceVersion(ofKey, record.ToStoredRecord(), memory);
            }
        }

        await Task.WhenAll(changes.Select(span => CheckNotCompactedAsync(span, history)));
        return [.. versions.Values.SelectMany(FindRowToReturn)];
    }

    private static void ReplaceVersion(List<StoredRecord> versions, StoredRecord record, MemoryAccount memory)
    {
        var index = versions.FindIndex(version => version.Partition == record.Partition);
        if (index >= 0)
        {
            memory.Add(-EstimateSize(versions[index]));
            versions.RemoveAt(index);
        }

        memory.Add(EstimateSize(record));
        versions.Add(record);
    }

    private static long EstimateSize(StoredRecord record) =>
        (4 * Sizes.Entry) + record.Key!.LongLength + (record.Value?.LongLength ?? 0);

    /// <returns>Nothing if the key had no row, or if its row was returned before it changed.</returns>
    private IEnumerable<StoredRecord> FindRowToReturn(List<StoredRecord> versions)
    {
        if (versions.Count == 0)
        {
            return [];
        }

        var row = versions.Aggregate((winner, version) => LatestRecords.Beats(version, winner) ? version : winner);
        if (versions.Exists(version => version.Partition != row.Partition && IsReturned(version)))
        {
            throw CreateLostError("a key has changed that lies in several partitions");
        }

        return row.Value is null || IsReturned(row) ? [] : [row];
    }

    /// <summary>Checks that the records after the snapshot have not made compaction remove anything.</summary>
    /// <param name="history">The spans below the snapshot that were read.</param>
    private async Task CheckNotCompactedAsync(LogSpan changes, List<LogSpan> history)
    {
        var wasEmpty = changes.FromOffset == 0;
        if (wasEmpty
            || await logs.FindCleanableEndAsync(changes.Partition, snapshot.Id, cancellation) <= changes.FromOffset)
        {
            return;
        }

        var read = history.Where(span => span.Partition == changes.Partition).DefaultIfEmpty(changes).First();
        if (await HasGapAsync(changes with { FromOffset = Math.Min(read.FromOffset, changes.FromOffset) }))
        {
            throw CreateLostError("compaction may have removed rows that have changed");
        }
    }

    private async Task<bool> HasGapAsync(LogSpan span)
    {
        var expected = span.FromOffset;
        await foreach (var (_, header) in logs.ReadBatchesAsync([span], cancellation))
        {
            if (header.BaseOffset > expected || header.RecordCount <= header.LastOffsetDelta)
            {
                return true;
            }

            expected = header.NextOffset;
        }

        return expected < span.EndOffset;
    }

    private void MarkReturned(StoredRecord record, MemoryAccount memory)
    {
        var word = (record.Partition, record.Offset / BitsPerWord);
        if (!_returned.TryGetValue(word, out var bits))
        {
            memory.Add(Sizes.Entry);
        }

        _returned[word] = bits | GetBit(record);
    }

    private bool IsReturned(StoredRecord record) =>
        (_returned.GetValueOrDefault((record.Partition, record.Offset / BitsPerWord)) & GetBit(record)) != 0;

    private static ulong GetBit(StoredRecord record) => 1UL << (int)(record.Offset % BitsPerWord);

    private SqlException CreateLostError(string reason) => SqlError.Of(
        SqlError.SerializationFailure,
        $"the table in the topic {snapshot.Topic} cannot be read as of the snapshot: {reason}. "
            + "Run the transaction again, or use READ COMMITTED.");
}
