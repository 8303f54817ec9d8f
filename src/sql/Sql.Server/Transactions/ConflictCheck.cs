using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Server.Transactions;

/// <summary>Looks for records that others have written to what a committing transaction depends on.</summary>
/// <remarks>
/// The check that decides runs when the transaction's records are in the log, and before they are committed. It counts
/// the records of open transactions too. So of two transactions that conflict, at least one sees the other. In one
/// partition, the earlier offset wins. No lock is needed, and no help from brokers or other producers.
/// </remarks>
internal sealed class ConflictCheck(SessionTransaction transaction)
{
    private readonly PartitionLogs _logs = transaction.Host.Logs;

    /// <summary>For each topic that matters, the offsets below which nothing conflicts.</summary>
    private readonly Dictionary<string, TopicEnds> _checkedEnds = transaction.TableReads
        .Concat(transaction.Reads?.Topics.Values.Select(reads => reads.Snapshot) ?? [])
        .DistinctBy(ends => ends.Topic)
        .ToDictionary(ends => ends.Topic);

    public bool IsNeeded => _checkedEnds.Count > 0;

    /// <summary>Checks the records that have arrived since the last call.</summary>
    /// <param name="written">The transaction's own records.</param>
    /// <returns>Null if nothing conflicts.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<Conflict?> FindAsync(WrittenOffsets written, CancellationToken cancellation)
    {
        foreach (var from in _checkedEnds.Values.ToList())
        {
            var ends = await _logs.FetchEndsAsync(from.Topic, isStable: false, cancellation);
            if (ends.Id != from.Id)
            {
                return new Conflict(new TopicPartition(from.Topic, 0), EndOffset: 0);
            }

            // A deposed leader may still report an older high watermark.
            foreach (var partition in ends.Partitions)
            {
                var writtenEnd = written.FindEnd(partition) ?? 0;
                ends.Offsets[partition.Partition] = Math.Max(ends[partition.Partition], writtenEnd);
            }

            var spans = from.GetSpansUntil(ends).Select(written.Trim).Where(span => !span.IsEmpty).ToList();
            var conflict = await FindChangedRowAsync(from.Topic, spans, written, cancellation)
                ?? await FindAppendedTransactionAsync(from.Topic, spans, written, cancellation);
            if (conflict is not null)
            {
                return conflict;
            }

            _checkedEnds[from.Topic] = ends;
        }

        return null;
    }

    private async Task<Conflict?> FindChangedRowAsync(
        string topic, List<LogSpan> spans, WrittenOffsets written, CancellationToken cancellation)
    {
        var reads = transaction.Reads?.Topics.GetValueOrDefault(topic);
        var hasClaims = transaction.TableReads.Any(read => read.Topic == topic);
        if (spans.Count == 0 || (!hasClaims && reads is not { IsReadAsTable: true }))
        {
            return null;
        }

        // Above the last stable offset, a consumer cannot tell which records are aborted, so all of them count.
        var stable = await _logs.FetchEndsAsync(spans.Select(span => span.Partition), isStable: true, cancellation);
        var decided = spans.Select(span => span with { EndOffset = Math.Min(span.EndOffset, stable[span.Partition]) });
        var open = spans.Select(span => span with { FromOffset = Math.Max(span.FromOffset, stable[span.Partition]) });
        var record = await _logs.ReadRecordsAsync(decided, readCommitted: true, cancellation)
            .Concat(_logs.ReadRecordsAsync(open, readCommitted: false, cancellation))
            .FirstOrDefaultAsync(candidate => IsConflict(candidate, reads, written), cancellation);
        return record is null ? null : new Conflict(record.TopicPartition, record.Offset + 1);
    }

    private bool IsConflict(ConsumedRecord<byte[], byte[]> record, ReadSet.TopicReads? reads, WrittenOffsets written)
    {
        if (record.Key is not { } key || written.Contains(record.TopicPartition, record.Offset))
        {
            return false;
        }

        if (transaction.FindClaim(record.Topic, key) is not { } claim)
        {
            return reads is not null && reads.HasKey(key);
        }

        // Such a record replaces this transaction's row, or its own writer finds the conflict.
        var comesLater = record.Partition == claim.Partition && record.Offset >= written.FindEnd(record.TopicPartition);
        return !comesLater && record.Offset >= transaction.TableReads[claim.ReadIndex][record.Partition];
    }

    /// <remarks>
    /// A plain producer's record does not count, or no transaction that reads a busy stream could commit. It has read
    /// nothing, so it is as if it came later.
    /// </remarks>
    private async Task<Conflict?> FindAppendedTransactionAsync(
        string topic, List<LogSpan> spans, WrittenOffsets written, CancellationToken cancellation)
    {
        if (transaction.Reads?.Topics.GetValueOrDefault(topic) is not { IsReadAsStream: true })
        {
            return null;
        }

        return await _logs.ReadBatchesAsync(spans, cancellation)
            .Where(batch => batch.Header is { IsTransactional: true, IsControl: false })
            .Where(batch => !written.Contains(batch.Partition, batch.Header.BaseOffset))
            .Select(batch => new Conflict(batch.Partition, batch.Header.NextOffset))
            .FirstOrDefaultAsync(cancellation);
    }
}

/// <param name="EndOffset">The offset after the other client's record.</param>
internal sealed record Conflict(TopicPartition Partition, long EndOffset)
{
    /// <remarks>Some frameworks recognize the message by its first words.</remarks>
    public static SqlException CreateError(string topic) => SqlError.Of(
        SqlError.SerializationFailure,
        $"could not serialize access: another client has changed what this transaction read in the topic {topic}. "
            + "Run the transaction again.");
}
