using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Columns;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Reads topics for pull queries. Streams are read from the cluster. A table is loaded into memory by its first query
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

    /// <summary>The limit of <see cref="Cache"/>; null for an eighth of <see cref="Memory"/>.</summary>
    public long? MaxCacheBytes { get; init; }

    public ColumnCache Cache =>
        LazyInitializer.EnsureInitialized(
            ref field, () => new ColumnCache(Memory, MaxCacheBytes ?? Memory.MaxBytes / 8));

    public ILogReader Logs => this;

    /// <summary>Tells up to where the topics of views are read.</summary>
    public CutFinder Cuts { get; init; } = new(client.Admin, findGroup: _ => null);

    /// <summary>How long in-memory tables and cached columns are kept after their last query.</summary>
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

    public async IAsyncEnumerable<StoredRecord> ReadAsync(
        Source source, byte[]? key, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        if (!source.IsTable)
        {
            var spans = await FindOffsetSpansAsync(source.Topic, RecordRange.All, cancellation);
            await foreach (var record in ReadSpansAsync(source.Topic, spans, cancellation))
            {
                yield return record;
            }

            yield break;
        }

        IReadOnlyList<StoredRecord> records;
        var listBytes = 0L;
        if (key is null)
        {
            records = await QueryTableAsync(source, table => table.ReadAllAsync(cancellation), cancellation);
            listBytes = (long)Sizes.Entry * records.Count;
        }
        else
        {
            records = await QueryTableAsync(source, table => table.FindAsync(key, cancellation), cancellation);
        }

        using var reserved = ReserveMemory(listBytes);
        foreach (var record in records)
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
            // A table's rows are sorted by key across partitions, so treat the whole table as a single partition.
            var records = await QueryTableAsync(source, table => table.ReadAllAsync(cancellation), cancellation);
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
        var isCached = isWorthCaching && await IsUncompactedAsync(source.Topic, cancellation);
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

    private static string GetTableKey(Source table) => $"{table.Topic} {table.Window?.Kind}";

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

    private async Task<T> QueryTableAsync<T>(
        Source source, Func<FollowedTable, Task<T>> query, CancellationToken cancellation)
    {
        await DropIdleTablesAsync();
        var name = GetTableKey(source);
        while (true)
        {
            var table = _tables.GetOrAdd(
                name,
                _ => new Lazy<FollowedTable>(
                    () => new FollowedTable(client, source.Topic, source.Window, Memory, CreateCutReads(source))));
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

    /// <summary>
    /// Returns true if the topic is known to be uncompacted. Otherwise, evicts the topic's cached columns, because the
    /// cache cannot detect that the log cleaner has removed records.
    /// </summary>
    private async Task<bool> IsUncompactedAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            var configs =
                await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation: cancellation);
            if (configs.GetValueOrDefault("cleanup.policy")?.Value is { } policy
                && !policy.Contains("compact", StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // On an external cluster, the node may be allowed to read a topic but not to describe its configuration.
        }

        Cache.Forget(topic);
        return false;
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
