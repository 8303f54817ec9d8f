using System.Runtime.CompilerServices;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Columns;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Transactions;

/// <summary>Reads topics for one statement: up to the snapshot, if any, and with the transaction's own rows.</summary>
/// <param name="writtenLength">The length of the write log that the statement sees; 0 for no own rows.</param>
internal sealed class TransactionReader(SessionTransaction transaction, long writtenLength) : ITopicReader, ILogReader
{
    /// <summary>With more keys, the copy of a table is faster than one request to the key index for each.</summary>
    private const int MaxIndexLookups = 100;

    private readonly PullQueryReader _committed = transaction.Host.Reader;
    private readonly Snapshot? _snapshot = transaction.Snapshot;

    public ServiceMemory Memory => _committed.Memory;

    /// <summary>Own rows are in no record batch.</summary>
    public ILogReader? Logs => writtenLength == 0 ? this : null;

    public ColumnCache Cache => _committed.Cache;

    public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
        Adjust(source, _committed.ReadAsync(source, key, cancellation), key is null ? null : [key], cancellation);

    public IAsyncEnumerable<StoredRecord> ReadViewKeysAsync(
        Source view, IReadOnlyList<byte[]> keys, CancellationToken cancellation) =>
        Adjust(view, _committed.ReadViewKeysAsync(view, keys, cancellation), keys, cancellation);

    public async Task<IReadOnlyList<IAsyncEnumerable<StoredRecord>>> SplitAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation)
    {
        var parts = await _committed.SplitAsync(source, range, keepsPartitions, cancellation);
        if (_snapshot is null && !HasOwnRows(source))
        {
            return parts;
        }

        if (source.IsTable)
        {
            return [Adjust(source, parts.ToAsyncEnumerable().SelectMany(part => part), keys: null, cancellation)];
        }

        var ends = await BeginReadAsync(source, keys: null, cancellation);
        return [.. parts.Select(part => CutOff(part, ends)), ReadOwnRecords(source).ToAsyncEnumerable()];
    }

    public Task<bool> HasKeyIndexAsync(string topic, byte[] key, CancellationToken cancellation) =>
        _committed.HasKeyIndexAsync(topic, key, cancellation);

    public async Task<IAsyncEnumerable<StoredRecord>?> LookUpAsync(
        Source source, IReadOnlyList<byte[]> keys, RecordRange range, CancellationToken cancellation)
    {
        var records = await _committed.LookUpAsync(source, keys, range, cancellation);
        return records is null ? null : Adjust(source, records, keys, cancellation);
    }

    public Task<long> CountAsync(Source source, RecordRange range, CancellationToken cancellation) =>
        _committed.CountAsync(source, range, cancellation);

    public KeylessRecords? FindKeyless(Source table) => _committed.FindKeyless(table);

    public async Task<ScanPlan> PlanAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation)
    {
        var plan = await _committed.PlanAsync(source, range, keepsPartitions, cancellation);
        if (await BeginReadAsync(source, keys: null, cancellation) is not { } ends)
        {
            return plan;
        }

        var parts = plan.Parts.Select(part => part.Select(CutOffSpan).Where(span => span.Length > 0).ToList());
        return plan with { Parts = [.. parts.Where(part => part.Count > 0)] };

        OffsetSpan CutOffSpan(OffsetSpan span) =>
            span with { EndOffset = Math.Min(span.EndOffset, ends[span.Partition]) };
    }

    public IBatchCursor Open(string topic) => _committed.Open(topic);

    /// <summary>Reads the rows of many keys of a table without windows.</summary>
    /// <param name="keys">One or more distinct keys.</param>
    public async Task<IAsyncEnumerable<StoredRecord>> FindRowsAsync(
        Source table, IReadOnlyList<byte[]> keys, CancellationToken cancellation)
    {
        var fitsIndex = keys.Count <= MaxIndexLookups && keys.All(key => key.Length <= KeyIndexes.MaxKeyBytes);
        if (fitsIndex && await LookUpAsync(table, keys, RecordRange.All, cancellation) is { } indexed)
        {
            return indexed;
        }

        // Concurrent lookups share their requests to the cluster.
        var found = await Task.WhenAll(
            keys.Select(key => _committed.ReadAsync(table, key, cancellation).ToListAsync(cancellation).AsTask()));
        return Adjust(table, found.SelectMany(records => records).ToAsyncEnumerable(), keys, cancellation);
    }

    private static IAsyncEnumerable<StoredRecord> CutOff(IAsyncEnumerable<StoredRecord> records, TopicEnds? ends) =>
        ends is null ? records : records.Where(record => record.Offset < ends[record.Partition]);

    private static Func<byte[], bool> CreateKeyFilter(Source table, IReadOnlyList<byte[]>? keys)
    {
        if (keys is null)
        {
            return _ => true;
        }

        if (table.Window is not null)
        {
            return key => keys.Any(prefix => key.AsSpan().StartsWith(prefix));
        }

        return keys.ToHashSet(new TableKeyComparer(table)).Contains;
    }

    private bool HasOwnRows(Source source) => transaction.Writes.HasRecords(source.Topic, writtenLength);

    private IAsyncEnumerable<StoredRecord> Adjust(
        Source source,
        IAsyncEnumerable<StoredRecord> committed,
        IReadOnlyList<byte[]>? keys,
        CancellationToken cancellation) =>
        source.IsTable
            ? ReadTableAsync(source, committed, keys, cancellation)
            : ReadStreamAsync(source, committed, cancellation);

    /// <returns>The ends of the snapshot; null without one.</returns>
    private async Task<TopicEnds?> BeginReadAsync(
        Source source, IReadOnlyList<byte[]>? keys, CancellationToken cancellation)
    {
        if (_snapshot is null)
        {
            return null;
        }

        var ends = await _snapshot.GetEndsAsync(source.Topic, cancellation);
        transaction.Reads?.Add(source, ends, keys);
        return ends;
    }

    private async IAsyncEnumerable<StoredRecord> ReadStreamAsync(
        Source stream,
        IAsyncEnumerable<StoredRecord> committed,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var record in CutOff(committed, await BeginReadAsync(stream, keys: null, cancellation)))
        {
            yield return record;
        }

        foreach (var record in ReadOwnRecords(stream))
        {
            yield return record;
        }
    }

    private async IAsyncEnumerable<StoredRecord> ReadTableAsync(
        Source table,
        IAsyncEnumerable<StoredRecord> committed,
        IReadOnlyList<byte[]>? keys,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var isWanted = CreateKeyFilter(table, keys);
        var rows = committed.Where(record => isWanted(record.Key!));
        if (await BeginReadAsync(table, keys, cancellation) is { } ends)
        {
            var maxRows = table.Window is null ? keys?.Count : null;
            rows = new TableHistory(transaction.Host.Logs, table, ends, cancellation)
                .RewindAsync(rows, isWanted, maxRows, cancellation);
        }

        await foreach (var record in rows)
        {
            if (FindOwn(table, record.Key!) is null)
            {
                yield return record;
            }
        }

        foreach (var record in ReadOwnRows(table, keys).Where(record => record.Value is not null))
        {
            cancellation.ThrowIfCancellationRequested();
            yield return record;
        }
    }

    private PendingRecord? FindOwn(Source table, byte[] key) =>
        transaction.Writes.FindLatest(table, key, writtenLength);

    /// <summary>The last own record of each key.</summary>
    private IEnumerable<StoredRecord> ReadOwnRows(Source table, IReadOnlyList<byte[]>? keys)
    {
        if (keys is not null)
        {
            return keys.Select(key => FindOwn(table, key)).OfType<PendingRecord>().Select(transaction.ToStoredRecord);
        }

        return ReadOwnRecords(table).Where(record => record.Key is { } key && IsLatest(key, record.Offset));

        bool IsLatest(byte[] key, long position) => FindOwn(table, key)!.Position == position;
    }

    private IEnumerable<StoredRecord> ReadOwnRecords(Source source)
    {
        if (!HasOwnRows(source))
        {
            return [];
        }

        return transaction.Writes.Read(writtenLength)
            .Where(record => record.Topic == source.Topic)
            .Select(transaction.ToStoredRecord);
    }
}
