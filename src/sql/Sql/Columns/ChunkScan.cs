using System.Diagnostics;
using System.Runtime.CompilerServices;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>One read of a stream. It takes each chunk from the cache, or else fetches and decodes it.</summary>
/// <param name="slots">
/// The indexes of the columns that the chunks must contain. Empty for a source with a custom decoder: such a source has
/// one row per record, so its chunks only count records.
/// </param>
internal sealed class ChunkScan(Source source, int[] slots, ScanPlan plan, ILogReader logs, IDialect dialect, Run run)
{
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly Dictionary<int, ColumnCache.Log> _cachedLogs = OpenCachedLogs(source, plan, logs);

    /// <summary>Reads the offset ranges that are assigned to one reader.</summary>
    public async IAsyncEnumerable<Chunk> ReadAsync(
        List<OffsetSpan> spans, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var cursor = logs.Open(source.Topic);
        var capacity = (int)Math.Min(plan.ChunkLength, spans.Max(span => span.Length));
        using var columnDecoder = source.Decoder is null
            ? new ChunkDecoder(source, slots, capacity, dialect, run)
            : null;
        var decoder = columnDecoder ?? (IChunkDecoder)new RecordCounter();
        foreach (var span in spans)
        {
            var batch = default(StoredBatch);
            var position = 0;
            var cursorOffset = -1L;
            var from = span.FromOffset;
            while (from < span.EndOffset)
            {
                cancellation.ThrowIfCancellationRequested();
                var end = Math.Min(AlignToChunk(from) + plan.ChunkLength, span.EndOffset);
                var isWholeChunk = end - from == plan.ChunkLength;
                var log = isWholeChunk ? _cachedLogs.GetValueOrDefault(span.Partition) : null;
                if (log is not null && logs.Cache.Find(log, from) is { } cachedChunk && HasNeededColumns(cachedChunk))
                {
                    yield return cachedChunk;
                    from = end;
                    continue;
                }

                if (cursorOffset != from)
                {
                    cursor.Seek(span.Partition, from);
                    batch = default;
                    position = 0;
                }

                decoder.Begin(new OffsetSpan(span.Partition, from, end));
                while (!decoder.Decode(batch, ref position))
                {
                    if (decoder.IsFull)
                    {
                        // A chunk with large values is returned in several pieces, and is not cached.
                        log = null;
                        yield return decoder.Take();
                    }
                    else
                    {
                        batch = await cursor.NextAsync(cancellation);
                        position = 0;
                    }
                }

                var chunk = decoder.Take();
                if (log is not null)
                {
                    logs.Cache.Add(log, chunk, _startedAt);
                }

                yield return chunk;

                // Skip ahead, because compaction and retention can leave offset gaps that span many chunks.
                var next = batch.Records.IsEmpty ? batch.NextOffset : batch.Header.BaseOffset;
                from = Math.Max(end, AlignToChunk(next));
                cursorOffset = from;
            }
        }
    }

    /// <returns>The cache of each partition. Partitions without a known log version are not cached.</returns>
    private static Dictionary<int, ColumnCache.Log> OpenCachedLogs(Source source, ScanPlan plan, ILogReader logs)
    {
        var cachedLogs = new Dictionary<int, ColumnCache.Log>();
        foreach (var spans in plan.Parts.SelectMany(part => part).GroupBy(span => span.Partition))
        {
            if (plan.Versions.TryGetValue(spans.Key, out var version))
            {
                var coveringSpan = spans.First() with { EndOffset = spans.Last().EndOffset };
                cachedLogs.Add(spans.Key, logs.Cache.Open(source, coveringSpan, version));
            }
        }

        return cachedLogs;
    }

    private long AlignToChunk(long offset) => offset - (offset % plan.ChunkLength);

    private bool HasNeededColumns(Chunk chunk) => Array.TrueForAll(slots, slot => chunk.Columns[slot] is not null);
}
