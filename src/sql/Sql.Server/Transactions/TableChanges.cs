using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Transactions;

/// <summary>Finds and replaces the records of a table for one statement. Each write claims its key.</summary>
/// <param name="readIndex">As in <see cref="RowClaim"/>.</param>
internal sealed class TableChanges(SessionTransaction transaction, Source table, TopicView topic, int readIndex)
{
    private readonly long _startLength = transaction.Writes.Length;
    private readonly Dictionary<byte[], StoredRecord> _committed = new(new TableKeyComparer(table));

    /// <summary>Loads the keys that are looked up next, in place of the previous ones.</summary>
    public async Task LoadAsync(IEnumerable<byte[]> keys, CancellationToken cancellation)
    {
        _committed.Clear();
        var missing = keys.Distinct(_committed.Comparer)
            .Where(key => FindOwn(key, _startLength) is null)
            .ToList();
        if (missing.Count == 0)
        {
            return;
        }

        var reader = new TransactionReader(transaction, writtenLength: 0);
        await foreach (var record in await reader.FindRowsAsync(table, missing, cancellation))
        {
            _committed[record.Key!] = record;
        }
    }

    /// <returns>The record of the key's row, with all changes so far; null if there is no row.</returns>
    public StoredRecord? Find(byte[] key) => Find(key, transaction.Writes.Length);

    /// <summary>As <see cref="Find(byte[])"/>, but without the changes of this statement.</summary>
    public StoredRecord? FindAtStart(byte[] key) => Find(key, _startLength);

    public bool IsWrittenByStatement(byte[] key) => FindOwn(key, transaction.Writes.Length)?.Position >= _startLength;

    /// <summary>Whether another client has written the record since the statement began.</summary>
    public bool IsConcurrent(StoredRecord record) => record.Partition != PendingRecord.NoPartition
        && record.Offset >= transaction.TableReads[readIndex][record.Partition];

    /// <summary>Adds the row of a key that has none.</summary>
    public void Insert(byte[] key, byte[]? value, long? timestampMs, StoredRecord? movedFrom = null) =>
        transaction.Add(new PendingRecord(table.Topic, key, value)
        {
            TimestampMs = timestampMs,
            Headers = CopyHeaders(movedFrom),
            IsInsertedRow = true,
            Claim = ClaimNewKey(key),
        });

    public void Update(StoredRecord row, byte[] value) =>
        transaction.Add(
            new PendingRecord(table.Topic, row.Key, value) { Headers = CopyHeaders(row), Claim = ClaimRow(row) });

    public void Delete(StoredRecord row) =>
        transaction.Add(new PendingRecord(table.Topic, row.Key, Value: null) { Claim = ClaimRow(row) });

    /// <remarks>The id of a conditional append names one record, and not its successors.</remarks>
    private static List<KeyValuePair<string, byte[]?>> CopyHeaders(StoredRecord? row) =>
        [.. (row?.Headers ?? []).Where(header => header.Key != KeyIndexes.AppendIdHeader)];

    private StoredRecord? Find(byte[] key, long writtenLength)
    {
        if (FindOwn(key, writtenLength) is { } own)
        {
            return own.Value is null ? null : transaction.ToStoredRecord(own);
        }

        return _committed.TryGetValue(key, out var record) ? record : null;
    }

    private PendingRecord? FindOwn(byte[] key, long writtenLength) =>
        transaction.Writes.FindLatest(table, key, writtenLength);

    private RowClaim ClaimNewKey(byte[] key) => new(readIndex, topic.FindPartitionOfKey(key), MinTimestampMs: 0);

    private RowClaim ClaimRow(StoredRecord row)
    {
        if (row.Partition == PendingRecord.NoPartition)
        {
            return ClaimNewKey(row.Key!);
        }

        return new RowClaim(readIndex, row.Partition, row.TimestampMs + 1);
    }
}
