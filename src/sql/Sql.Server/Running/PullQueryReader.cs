using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Columns;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Reads topics for pull queries. Streams are read from the cluster. A table is copied by its first query
/// and then kept up to date. Key lookups in streams and tables use the topic's key index, if it has one.
/// </summary>
internal sealed class PullQueryReader(MilenaClient client) : ITopicReader, ILogReader, IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, Lazy<FollowedTable>> _tables = [];

    /// <summary>
    /// Stale copies that were replaced. They are not disposed yet, because queries may still wait for them.
    /// </summary>
    private readonly ConcurrentDictionary<FollowedTable, bool> _replaced = [];

    public ServiceMemory Memory { get; init; } = ServiceMemory.OfProcess;

    /// <inheritdoc cref="SqlOptions.SharedState"/>
    public StateMemory? SharedState { get; init; }

    /// <summary>Whether the owner calls <see cref="CompactionWatch.PollAsync"/> in a loop.</summary>
    public bool PollsCompaction { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The limit of <see cref="Cache"/>; null for an eighth of <see cref="Memory"/>.</summary>
    public long? MaxCacheBytes { get; init; }

    public ColumnCache Cache =>
        LazyInitializer.EnsureInitialized(
            ref field, () => new ColumnCache(Memory, MaxCacheBytes ?? Memory.MaxBytes / 8));

    public CompactionWatch Compaction =>
        LazyInitializer.EnsureInitialized(ref field, () => new CompactionWatch(client, Cache, PollsCompaction, Time));

    public ILogReader Logs => this;

    /// <summary>Tells up to where the topics of views are read.</summary>
    public CutFinder Cuts { get; init; } = new(client.Admin, findGroup: _ => null);

    /// <summary>How long copies of tables and cached columns are kept after their last query.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The maximum number of parallel readers for one source.</summary>
    public int MaxReaders { get; init; } = Math.Min(Environment.ProcessorCount, 16);

    /// <summary>
    /// The minimum number of records per parallel reader. Below this, an extra reader costs more than it saves.
    /// </summary>
    public int RecordsPerReader { get; init; } = 10_000;

    /// <summary>
    /// The number of offsets covered by one summary in <see cref="BlockSummaries"/>. It must be less than, or a
    /// multiple of, <see cref="ColumnBatch.MaxCount"/>.
    /// </summary>
    public int BlockLength { get; init; } = 16_384;

    private KeyIndexReader Index =>
        LazyInitializer.EnsureInitialized(ref field, () => new KeyIndexReader(client, Memory));

    public Task<bool> HasKeyIndexAsync(string topic, byte[] key, CancellationToken cancellation) =>
        Index.HasIndexAsync(topic, key, cancellation);

    public Task<IAsyncEnumerable<StoredRecord>?> LookUpAsync(
        Source source, IReadOnlyList<byte[]> keys, RecordRange range, CancellationToken cancellation) =>
        Index.LookUpAsync(source, keys, range, cancellation);

    /// <summary>
    /// Finds the partitions that hold each key of a table without windows, with their offsets and timestamps.
    /// </summary>
    /// <returns>One result for each key, in their order; null for a key without records.</returns>
    public Task<IReadOnlyList<LatestRecords?>> FindLatestAsync(
        Source table, IReadOnlyList<byte[]> keys, CancellationToken cancellation) =>
        QueryTableAsync(table, copy => copy.FindLatestAsync(keys, cancellation), cancellation);

    /// <summary>
    /// As <see cref="FindLatestAsync"/>, for the records outside the partition that murmur2 chooses, and with empty
    /// values. Only these are copied, so a topic without any takes no memory.
    /// </summary>
    public Task<IReadOnlyList<LatestRecords?>> FindMisplacedAsync(
        string topic, int partitions, IReadOnlyList<byte[]> keys, CancellationToken cancellation)
    {
        return QueryCopyAsync(
            $"{topic} misplaced among {partitions}",
            () => new FollowedTable(
                client, topic, new TableCopy(topic, windowLength: 0, Memory, SharedState), SelectMisplaced),
            copy => copy.FindLatestAsync(keys, cancellation),
            cancellation);

        StoredRecord? SelectMisplaced(StoredRecord record)
        {
            if (record.Key is null || Murmur2Hash.PartitionOf(record.Key, partitions) == record.Partition)
            {
                return null;
            }

            return record with { Value = record.Value is null ? null : [], Headers = null };
        }
    }

    public async IAsyncEnumerable<StoredRecord> ReadAsync(
        Source source, byte[]? key, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        IAsyncEnumerable<StoredRecord> records;
        if (source.IsTable)
        {
            records = ReadTableAsync(source, key, reportHidden: null, cancellation);
        }
        else
        {
            var spans = await FindOffsetSpansAsync(source.Topic, RecordRange.All, cancellation);
            records = ReadSpansAsync(source.Topic, spans, cancellation);
        }

        await foreach (var record in records)
        {
            yield return record;
        }
    }

    public async IAsyncEnumerable<StoredRecord> ReadViewKeysAsync(
        Source view, IReadOnlyList<byte[]> keys, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var record in await QueryTableAsync(view, FindKeysAsync, cancellation))
        {
            yield return record;
        }

        async Task<IEnumerable<StoredRecord>> FindKeysAsync(FollowedTable table) =>
            (await Task.WhenAll(keys.Select(key => table.FindAsync(key, cancellation)))).SelectMany(found => found);
    }

    public async Task<IReadOnlyList<IAsyncEnumerable<StoredRecord>>> SplitAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation)
    {
        if (source.IsTable)
        {
            using var snapshot = await OpenSnapshotAsync(source, key: null, range.ReportHidden, cancellation);
            if (snapshot.InMemory is not { } records)
            {
                // The part opens a snapshot of its own. If it were never read, nobody would close this one.
                return [ReadTableAsync(source, key: null, range.ReportHidden, cancellation)];
            }

            // A table's rows are sorted by key across partitions, so treat the whole table as a single partition.
            var parts = DivideAmongReaders([new OffsetSpan(0, 0, records.Count)], keepsPartitions);
            return [.. parts.Select(part => ReadSlice(records, part[0]).ToAsyncEnumerable())];
        }

        var spans = await FindOffsetSpansAsync(source.Topic, range, cancellation);
        return
        [
            .. DivideAmongReaders(spans, keepsPartitions)
                .Select(part => ReadSpansAsync(source.Topic, part, cancellation)),
        ];

        IEnumerable<StoredRecord> ReadSlice(IReadOnlyList<StoredRecord> records, OffsetSpan span)
        {
            using var reserved = ReserveMemory(Sizes.Entry * span.Length);
            for (var index = (int)span.FromOffset; index < span.EndOffset; index++)
            {
                cancellation.ThrowIfCancellationRequested();
                yield return records[index];
            }
        }
    }

    public async Task<long> CountAsync(Source source, RecordRange range, CancellationToken cancellation)
    {
        if (source.IsTable)
        {
            return await QueryTableAsync(source, table => table.CountAsync(cancellation), cancellation);
        }

        var spans = await FindOffsetSpansAsync(source.Topic, range, cancellation);
        return spans.Sum(span => span.Length);
    }

    public async Task<ScanPlan> PlanAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation)
    {
        var chunkLength = Math.Min(BlockLength, ColumnBatch.MaxCount);
        var versions = new Dictionary<int, ScanVersion>();
        var spans = await FindOffsetSpansAsync(source.Topic, range, cancellation, versions);
        var isWorthCaching = Cache.IsEnabled && spans.Exists(span => span.Length >= chunkLength);
        var isCached = isWorthCaching && await Compaction.CheckUncompactedAsync(source.Topic, cancellation);
        return new ScanPlan(DivideAmongReaders(spans, keepsPartitions), chunkLength, isCached ? versions : []);
    }

    public IBatchCursor Open(string topic) => new BatchCursor(client, topic, Memory);

    public KeylessRecords? FindKeyless(Source table) => _tables.GetValueOrDefault(GetTableKey(table))?.Value.Keyless;

    /// <summary>
    /// Waits for a while, then releases idle copies. Otherwise they would hold their memory until a table is queried
    /// again.
    /// </summary>
    public async Task SweepAsync(CancellationToken stopping)
    {
        await Task.Delay(IdleTimeout / 10, stopping);
        Cache.DropIdle(IdleTimeout);
        await DropIdleTablesAsync();
    }

    public async ValueTask DisposeAsync()
    {
        Cache.Dispose();
        var tables = _tables.Values.Select(table => table.Value).Concat(_replaced.Keys);
        await Task.WhenAll(tables.Select(table => table.DisposeAsync().AsTask()));
    }

    private static string GetTableKey(Source table) =>
        $"{table.Topic} {table.Window?.Kind} {TableKeys.DescribeEquality(table)}";

    private MemoryAccount ReserveMemory(long bytes)
    {
        var account = StatementBudget.OpenAccount(Memory, "The query");
        account.Add(bytes);
        return account;
    }

    private List<List<OffsetSpan>> DivideAmongReaders(List<OffsetSpan> spans, bool keepsPartitions)
    {
        var recordCount = spans.Sum(span => span.Length);
        var readerCount = (int)Math.Clamp(recordCount / RecordsPerReader, 1, MaxReaders);
        return OffsetSpan.Divide(spans, readerCount, keepsPartitions);
    }

    private async IAsyncEnumerable<StoredRecord> ReadTableAsync(
        Source source,
        byte[]? key,
        Action<StoredRecord>? reportHidden,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var snapshot = await OpenSnapshotAsync(source, key, reportHidden, cancellation);
        var listedCount = key is null ? snapshot.InMemory?.Count : null;
        using var reserved = ReserveMemory((long)Sizes.Entry * (listedCount ?? 0));
        foreach (var record in snapshot.Rows)
        {
            cancellation.ThrowIfCancellationRequested();
            yield return record;
        }
    }

    private Task<TableSnapshot> OpenSnapshotAsync(
        Source source, byte[]? key, Action<StoredRecord>? reportHidden, CancellationToken cancellation) =>
        QueryTableAsync(source, table => table.OpenSnapshotAsync(key, reportHidden, cancellation), cancellation);

    private FollowedTable FollowTable(Source source)
    {
        var windowLength = source.Window is { } window ? KeyWindow.LengthOf(window) : 0;
        var copy = new TableCopy(source.Topic, windowLength, Memory, SharedState)
        {
            // Only the view writes to its topic, and it may delete as many keys as it writes.
            KeepsTombstones = !source.IsMaintained,
            NormalizeKey = TableKeys.CreateNormalizer(source),
        };
        return new FollowedTable(client, source.Topic, copy, cuts: CreateCutReads(source));
    }

    private Task<T> QueryTableAsync<T>(
        Source source, Func<FollowedTable, Task<T>> query, CancellationToken cancellation) =>
        QueryCopyAsync(GetTableKey(source), () => FollowTable(source), query, cancellation);

    private async Task<T> QueryCopyAsync<T>(
        string name, Func<FollowedTable> follow, Func<FollowedTable, Task<T>> query, CancellationToken cancellation)
    {
        await DropIdleTablesAsync();
        while (true)
        {
            var table = _tables.GetOrAdd(name, _ => new Lazy<FollowedTable>(follow));
            try
            {
                var copy = table.Value;
                return await (copy.Cuts?.RunAsync(() => query(copy), cancellation) ?? query(copy));
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                if (_tables.TryRemove(KeyValuePair.Create(name, table)))
                {
                    await table.Value.DisposeAsync();
                }

                // Retry with a new copy if the topic was recreated, or if another query disposed this copy.
                if (e is not (TopicReplacedException or OperationCanceledException))
                {
                    throw;
                }
            }
        }
    }

    private CutReads? CreateCutReads(Source table) =>
        table.IsMaintained || Cuts.HasCuts(table.Topic) ? new CutReads(Cuts, table.Topic) : null;

    private async ValueTask DropIdleTablesAsync()
    {
        foreach (var idle in _tables.Where(
            table => table.Value.IsValueCreated && table.Value.Value.IdleFor > IdleTimeout))
        {
            if (_tables.TryRemove(idle))
            {
                await idle.Value.Value.DisposeAsync();
            }
        }

        foreach (var stale in _tables.Where(table => table.Value.IsValueCreated && table.Value.Value.IsStale))
        {
            if (_tables.TryRemove(stale))
            {
                _replaced[stale.Value.Value] = true;
            }
        }

        foreach (var (idle, _) in _replaced.Where(table => table.Key.IdleFor > IdleTimeout))
        {
            if (_replaced.TryRemove(idle, out _))
            {
                await idle.DisposeAsync();
            }
        }
    }

    /// <summary>The spans of a topic's current offsets that may contain records of the range.</summary>
    /// <param name="versions">Receives the log version of each partition whose topic id and epoch are known.</param>
    private async Task<List<OffsetSpan>> FindOffsetSpansAsync(
        string topic, RecordRange range, CancellationToken cancellation, Dictionary<int, ScanVersion>? versions = null)
    {
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, QueryOptions.Reading);
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation);
        versions ??= [];
        foreach (var partition in found.Partitions.Where(
            partition => found.Id != Guid.Empty && partition.LeaderEpoch >= 0))
        {
            versions[partition.Partition] = new ScanVersion(found.Id, partition.LeaderEpoch, BlockLength);
        }

        var partitions = Enumerable.Range(0, found.Partitions.Count)
            .Where(range.HasPartition)
            .Select(partition => new TopicPartition(topic, partition))
            .ToList();
        if (partitions.Count == 0)
        {
            return [];
        }

        // Fetch the end offsets first. If the timestamp lookup then finds nothing, no matching record can exist below
        // those offsets.
        var ends = Cuts.HasCuts(topic)
            ? await Cuts.FindEndsAsync(topic, cancellation)
            : await consumer.EndOffsetsAsync(partitions, cancellation);
        var starts = range.FromTimeMs switch
        {
            > 0 => await consumer.QueryOffsetsAsync(partitions, range.FromTimeMs, readCommitted: true, cancellation),
            _ => await consumer.BeginningOffsetsAsync(partitions, cancellation),
        };
        var spans = new List<OffsetSpan>();
        foreach (var partition in partitions.Where(partition => starts[partition] >= 0))
        {
            var fromOffset = Math.Max(starts[partition], range.FromOffset);
            var endOffset = Math.Min(ends[partition], range.EndOffset);
            var span = new OffsetSpan(partition.Partition, fromOffset, endOffset);
            if (span.Length <= 0)
            {
                continue;
            }

            if (range.Summaries is { } summaries && versions.TryGetValue(span.Partition, out var version))
            {
                spans.AddRange(summaries.PruneBlocks(span, version));
            }
            else
            {
                spans.Add(span);
            }
        }

        return spans;
    }

    /// <summary>Reads the records in the spans, in offset order within each partition.</summary>
    /// <param name="spans">In offset order within each partition.</param>
    private async IAsyncEnumerable<StoredRecord> ReadSpansAsync(
        string topic, List<OffsetSpan> spans, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var buffers = new FetchBuffers(Memory);
        using var reserved = ReserveMemory(buffers.Bytes);
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, buffers.Options);
        var spansByPartition = spans.GroupBy(span => span.Partition)
            .ToDictionary(group => group.Key, group => new Queue<OffsetSpan>(group));
        consumer.Assign(
            spansByPartition.ToDictionary(
                pair => new TopicPartition(topic, pair.Key), pair => pair.Value.Peek().FromOffset));
        while (spansByPartition.Count > 0)
        {
            foreach (var record in await consumer.PollAsync(cancellation))
            {
                if (spansByPartition.TryGetValue(record.Partition, out var partitionSpans)
                    && record.Offset < partitionSpans.Peek().EndOffset)
                {
                    yield return record.ToStoredRecord();
                }
            }

            foreach (var (number, pendingSpans) in spansByPartition)
            {
                var partition = new TopicPartition(topic, number);
                if (consumer.Position(partition) >= pendingSpans.Peek().EndOffset)
                {
                    pendingSpans.Dequeue();
                    if (pendingSpans.TryPeek(out var next))
                    {
                        consumer.Seek(partition, next.FromOffset);
                    }
                    else
                    {
                        spansByPartition.Remove(number);
                        consumer.Unassign(partition);
                    }
                }
            }
        }
    }
}

internal static class Reading
{
    public static StoredRecord ToStoredRecord(this ConsumedRecord<byte[], byte[]> record) =>
        new(record.Key, record.Value, record.Timestamp.ToUnixTimeMilliseconds(), record.Headers)
        {
            Partition = record.Partition,
            Offset = record.Offset,
        };
}
