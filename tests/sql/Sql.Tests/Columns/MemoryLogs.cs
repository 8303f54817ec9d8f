using Milena.Model;
using Milena.Platform;
using Milena.Sql.Columns;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Tests.Columns;

/// <summary>Topics in memory, as records for the row path and as record batches for the vector path.</summary>
internal sealed class MemoryLogs : ITopicReader, ILogReader, IDisposable
{
    private readonly Dictionary<string, List<StoredRecord>[]> _records = [];
    private readonly Dictionary<string, List<StoredBatch>[]> _batches = [];
    private int _fetched;

    public MemoryLogs(long memoryBytes = 1L << 30, long cacheBytes = 1L << 28)
    {
        Memory = new ServiceMemory(memoryBytes);
        Cache = new ColumnCache(Memory, cacheBytes);
    }

    public ServiceMemory Memory { get; }

    public ColumnCache Cache { get; }

    public bool UsesVectors { get; set; } = true;

    public int Readers { get; set; } = 1;

    public int ChunkLength { get; init; } = ColumnBatch.MaxCount;

    public int LeaderEpoch { get; set; }

    public ILogReader? Logs => UsesVectors ? this : null;

    /// <summary>How many record batches were read since the last call.</summary>
    public int TakeFetched() => Interlocked.Exchange(ref _fetched, 0);

    /// <summary>Replaces a topic.</summary>
    /// <param name="random">
    /// Chooses the sizes of batches, and gaps between them. Null for batches of 100 records without gaps.
    /// </param>
    public void Fill(string topic, IEnumerable<StoredRecord> records, int partitions = 1, Random? random = null)
    {
        _records[topic] = [.. Enumerable.Range(0, partitions).Select(_ => new List<StoredRecord>())];
        _batches[topic] = [.. Enumerable.Range(0, partitions).Select(_ => new List<StoredBatch>())];
        foreach (var partitionRecords in records.GroupBy(record => record.Partition))
        {
            var offset = 0L;
            for (var remaining = new Queue<StoredRecord>(partitionRecords); remaining.Count > 0;)
            {
                offset += random?.Next(8) == 0 ? random.Next(3 * ChunkLength) : 0;
                using var builder = new RecordBatchBuilder { BaseOffset = offset };
                for (var count = random?.Next(1, 60) ?? 100; count > 0 && remaining.TryDequeue(out var record); count--)
                {
                    builder.Add(record.TimestampMs, record.Key, record.Value);
                    _records[topic][partitionRecords.Key].Add(record with { Offset = offset++ });
                }

                var bytes = builder.Build();
                Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(bytes, out var header));
                _batches[topic][partitionRecords.Key].Add(
                    new StoredBatch(header, bytes.AsMemory(RecordBatchHeader.Size), header.NextOffset));
            }
        }
    }

    public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
        _records[source.Topic].SelectMany(partition => partition).ToAsyncEnumerable();

    public Task<IReadOnlyList<IAsyncEnumerable<StoredRecord>>> SplitAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<IAsyncEnumerable<StoredRecord>>>(
        [
            .. Divide(source, range, keepsPartitions).Select(part => part
                .SelectMany(span => _records[source.Topic][span.Partition]
                    .Where(record => record.Offset >= span.FromOffset && record.Offset < span.EndOffset))
                .ToAsyncEnumerable())
        ]);

    public Task<long> CountAsync(Source source, RecordRange range, CancellationToken cancellation) =>
        Task.FromResult(_records[source.Topic].Sum(partition => (long)partition.Count));

    public Task<ScanPlan> PlanAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation) => Task.FromResult(
        new ScanPlan(
            Divide(source, range, keepsPartitions),
            ChunkLength,
            Enumerable.Range(0, _records[source.Topic].Length)
                .ToDictionary(partition => partition, _ => new ScanVersion(default, LeaderEpoch, 0))));

    public IBatchCursor Open(string topic) => new Cursor(this, _batches[topic]);

    public void Dispose() => Cache.Dispose();

    private List<List<OffsetSpan>> Divide(Source source, RecordRange range, bool keepsPartitions) => OffsetSpan.Divide(
        _batches[source.Topic].Index()
            .Where(log => log.Item.Count > 0 && range.HasPartition(log.Index))
            .Select(
                log => new OffsetSpan(log.Index, range.FromOffset, Math.Min(range.EndOffset, log.Item[^1].NextOffset))),
        Readers,
        keepsPartitions);

    private sealed class Cursor(MemoryLogs logs, List<StoredBatch>[] partitions) : IBatchCursor
    {
        private int _partition;
        private int _next;

        public void Seek(int partition, long offset)
        {
            _next = partitions[partition].FindIndex(batch => batch.NextOffset > offset);
            _partition = partition;
        }

        public ValueTask<StoredBatch> NextAsync(CancellationToken cancellation)
        {
            Interlocked.Increment(ref logs._fetched);
            return ValueTask.FromResult(partitions[_partition][_next++]);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
