using System.Collections.Immutable;
using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>What a reader gets from the store.</summary>
/// <param name="Records">
/// Consecutive batches; the last may be incomplete, the first never is. Empty while they are still being read from the
/// store, and if the first does not fit (KIP-74).
/// </param>
/// <param name="Aborted">The aborted transactions with records among them.</param>
/// <param name="IsBehind">
/// The store has no more records below the local log's start: the reader continues in the local log.
/// </param>
public readonly record struct TierRecords(
    ReadOnlyMemory<byte> Records, ImmutableArray<AbortedTransaction> Aborted, bool IsBehind);

public sealed partial class TieredPartition
{
    private const int PrefetchChunkCount = 4;

    /// <summary>The size of the first read of an index, which is enough for most.</summary>
    private const int IndexBytes = 64 << 10;

    /// <summary>The records are still being read from the store, or the first batch does not fit.</summary>
    private static TierRecords NoRecordsYet => new(Records: default, Aborted: [], IsBehind: false);

    /// <summary>The records from an offset on that are below the start of the local log. Never blocks.</summary>
    /// <returns>Null if the offset is below the store's range.</returns>
    public TierRecords? Read(long offset, long localStart, int maxBytes, bool atLeastOneBatch)
    {
        var map = Map;
        if (offset < map.FindContiguousStartOffset(localStart))
        {
            return null;
        }

        while (offset < localStart && map.Find(offset) is { } part)
        {
            var end = Math.Min(part.To, localStart);
            if (ReadFromObject(part.Object, offset, end, maxBytes, atLeastOneBatch) is { } records)
            {
                return records;
            }

            offset = part.To;
        }

        return new TierRecords(Records: default, Aborted: [], IsBehind: true);
    }

    /// <returns>Null if the object has no batch between the two offsets.</returns>
    private TierRecords? ReadFromObject(
        TierObject tierObject, long offset, long endOffset, int maxBytes, bool atLeastOneBatch)
    {
        if (GetOrRequestIndex(tierObject) is not { } index)
        {
            return NoRecordsYet;
        }

        for (var i = index.Find(offset); i < index.Chunks.Count && index.Chunks[i].FirstOffset < endOffset; i++)
        {
            if (GetOrRequestChunks(tierObject, index, i, count: 1) is not { } chunk)
            {
                return NoRecordsYet;
            }

            if (SliceBatches(chunk, offset, endOffset, maxBytes, atLeastOneBatch, out var nextOffset)
                is not { } records)
            {
                continue;
            }

            if (records.IsEmpty)
            {
                return NoRecordsYet;
            }

            PrefetchChunks(tierObject, index, i);
            var aborted = index.Aborted.Where(
                transaction => transaction.FirstOffset < nextOffset && transaction.LastOffset >= offset);
            return new TierRecords(records, [.. aborted], IsBehind: false);
        }

        return null;
    }

    /// <summary>
    /// The first record in the store whose timestamp is at least <paramref name="timestampMs"/>, and that lies below
    /// the start of the local log.
    /// </summary>
    public async Task<TimestampOffset> FindByTimestampAsync(
        long timestampMs, long localStart, CancellationToken cancellation)
    {
        foreach (var part in GetReadableParts(localStart).Where(part => part.Object.Timestamp >= timestampMs))
        {
            var index = await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            foreach (var chunk in index.Chunks.Where(chunk => chunk.Timestamp >= timestampMs))
            {
                var bytes =
                    await ReadChunkAsync(part.Object.RecordsName(_folder), chunk, cancellation).ConfigureAwait(false);
                var found = FindTimestampInBatches(bytes, part.From, timestampMs);
                if (found.IsFound && found.Offset < Math.Min(part.To, localStart))
                {
                    return found;
                }
            }
        }

        return TimestampOffset.None;
    }

    /// <summary>
    /// The first record with the largest timestamp in the store, if that is at least <paramref name="minTimestampMs"/>
    /// and the record lies below the start of the local log.
    /// </summary>
    public async Task<TimestampOffset> FindLatestAsync(
        long minTimestampMs, long localStart, CancellationToken cancellation)
    {
        // The timestamps of objects and chunks are only upper bounds, because they include deleted records.
        var largestMs = minTimestampMs - 1;
        foreach (var part in GetReadableParts(localStart).OrderByDescending(part => part.Object.Timestamp))
        {
            if (part.Object.Timestamp <= largestMs)
            {
                break;
            }

            var index = await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            var chunks = index.Chunks.Skip(index.Find(part.From)).TakeWhile(chunk => chunk.FirstOffset < part.To);
            foreach (var chunk in chunks.OrderByDescending(chunk => chunk.Timestamp))
            {
                if (chunk.Timestamp <= largestMs)
                {
                    break;
                }

                var bytes =
                    await ReadChunkAsync(part.Object.RecordsName(_folder), chunk, cancellation).ConfigureAwait(false);
                largestMs = Math.Max(largestMs, FindLargestTimestamp(bytes, part));
            }
        }

        if (largestMs < minTimestampMs)
        {
            return TimestampOffset.None;
        }

        return await FindByTimestampAsync(largestMs, localStart, cancellation).ConfigureAwait(false);
    }

    /// <summary>No record below the start of the local log has a larger timestamp; -1 if there are none.</summary>
    public long LatestTimestamp(long localStart) =>
        GetReadableParts(localStart).Select(part => part.Object.Timestamp).DefaultIfEmpty(-1).Max();

    /// <summary>The parts that lead up to the start of the local log without a gap.</summary>
    private IEnumerable<TierPart> GetReadableParts(long localStart)
    {
        var map = Map;
        var start = map.FindContiguousStartOffset(localStart);
        return map.Parts.Where(part => part.From >= start && part.From < localStart);
    }

    private static long FindLargestTimestamp(ReadOnlySpan<byte> batches, TierPart part)
    {
        var largestMs = -1L;
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None && header.BaseOffset < part.To)
        {
            if (header.MaxTimestamp > largestMs && header.LastOffset >= part.From && header.RecordCount > 0)
            {
                var timestampMs = header.BaseOffset >= part.From
                    ? header.MaxTimestamp
                    : Log.FindLatestInBatch(batches[..header.SizeInBytes], header, part.From).TimestampMs;
                largestMs = Math.Max(largestMs, timestampMs);
            }

            batches = batches[header.SizeInBytes..];
        }

        return largestMs;
    }

    private static TimestampOffset FindTimestampInBatches(ReadOnlySpan<byte> batches, long fromOffset, long timestampMs)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
        {
            if (header.MaxTimestamp >= timestampMs && header.LastOffset >= fromOffset && header.RecordCount > 0)
            {
                var found = Log.FindInBatch(batches[..header.SizeInBytes], header, fromOffset, timestampMs);
                if (found.IsFound)
                {
                    return found;
                }
            }

            batches = batches[header.SizeInBytes..];
        }

        return TimestampOffset.None;
    }

    /// <returns>
    /// Null if all batches are before the offset or after the end; empty if the first batch does not fit.
    /// </returns>
    private static ReadOnlyMemory<byte>? SliceBatches(
        byte[] chunk, long offset, long endOffset, int maxBytes, bool atLeastOneBatch, out long nextOffset)
    {
        var startPosition = -1;
        var endPosition = 0;
        var firstBatchBytes = 0;
        nextOffset = offset;
        while (RecordBatchHeader.TryRead(chunk.AsSpan(endPosition), out var header) == ErrorCode.None
            && header.BaseOffset < endOffset)
        {
            if (startPosition < 0 && header.LastOffset >= offset)
            {
                startPosition = endPosition;
                firstBatchBytes = header.SizeInBytes;
            }

            endPosition += header.SizeInBytes;
            nextOffset = header.NextOffset;
        }

        // Not a conditional expression: that would convert null to empty memory.
        if (startPosition < 0)
        {
            return null;
        }

        if (firstBatchBytes > maxBytes && !atLeastOneBatch)
        {
            return ReadOnlyMemory<byte>.Empty;
        }

        var maxLength = Math.Max(maxBytes, firstBatchBytes);
        return chunk.AsMemory(startPosition, Math.Min(endPosition - startPosition, maxLength));
    }

    /// <returns>Null if the index is not cached yet.</returns>
    private TierIndex? GetOrRequestIndex(TierObject tierObject)
    {
        return _context.Cache.Find(tierObject.IndexName(_folder), LoadIndexAsync, OnCacheReadCompleted);

        async Task<(TierIndex Value, long Size)> LoadIndexAsync(CancellationToken cancellation)
        {
            var index = await ReadIndexAsync(tierObject, cancellation).ConfigureAwait(false);
            return (index, IndexBytes);
        }
    }

    /// <summary>
    /// Prefetches the next chunk, because most readers continue. For a sequential reader it fetches several chunks with
    /// one request, because a request's latency exceeds the transfer time of a chunk.
    /// </summary>
    private void PrefetchChunks(TierObject tierObject, TierIndex index, int chunkIndex)
    {
        var isSequentialRead = chunkIndex > 0
            && _context.Cache.IsCachedOrLoading(GetChunkCacheKey(tierObject, chunkIndex - 1));
        var count = isSequentialRead ? PrefetchChunkCount : 1;
        var firstMissing = chunkIndex + 1;
        while (firstMissing <= chunkIndex + count
            && _context.Cache.IsCachedOrLoading(GetChunkCacheKey(tierObject, firstMissing)))
        {
            firstMissing++;
        }

        if (firstMissing <= chunkIndex + count && firstMissing < index.Chunks.Count)
        {
            GetOrRequestChunks(tierObject, index, firstMissing, Math.Min(count, index.Chunks.Count - firstMissing));
        }
    }

    private string GetChunkCacheKey(TierObject tierObject, int chunkIndex) =>
        $"{tierObject.RecordsName(_folder)}:{chunkIndex}";

    /// <summary>
    /// Fetches consecutive chunks with one request, unless they are cached. Each chunk is verified separately, so a
    /// damaged chunk does not make the others unreadable.
    /// </summary>
    /// <returns>The first chunk; null if it is not cached yet.</returns>
    private byte[]? GetOrRequestChunks(TierObject tierObject, TierIndex index, int firstIndex, int count)
    {
        var name = tierObject.RecordsName(_folder);
        var first = index.Chunks[firstIndex];
        var last = index.Chunks[firstIndex + count - 1];
        var totalLength = last.Position + last.Length - first.Position;
        var sharedFetch = new Lazy<Task<byte[]>>(
            () => FetchWithinQuotaAsync(name, first.Position, totalLength, _context.Cache.Stopped));
        var firstChunkBytes = GetOrRequestChunk(firstIndex);
        for (var i = firstIndex + 1; i < firstIndex + count; i++)
        {
            GetOrRequestChunk(i);
        }

        return firstChunkBytes;

        byte[]? GetOrRequestChunk(int chunkIndex) =>
            _context.Cache.Find(
                GetChunkCacheKey(tierObject, chunkIndex),
                _ => ExtractChunkAsync(index.Chunks[chunkIndex]),
                OnCacheReadCompleted);

        async Task<(byte[], long)> ExtractChunkAsync(TierChunk chunk)
        {
            var bytes = await sharedFetch.Value.ConfigureAwait(false);
            try
            {
                var start = Math.Min(chunk.Position - first.Position, bytes.Length);
                var chunkBytes = VerifyChunk(name, chunk, bytes.AsSpan(start));

                // Cache a copy, because a slice would keep all fetched chunks in memory.
                var cachedBytes = count == 1 ? bytes : chunkBytes.ToArray();
                return (cachedBytes, chunk.Length);
            }
            catch (InvalidDataException)
            {
                _traffic.RecordFailedRead();
                throw;
            }
        }
    }

    private void OnCacheReadCompleted(bool isCached)
    {
        if (isCached)
        {
            _onRecordsAvailable();
        }
        else
        {
            _isStale = true;
        }
    }

    /// <summary>Reads for a consumer, within the read quota.</summary>
    private async Task<byte[]> FetchWithinQuotaAsync(
        string name, int position, int length, CancellationToken cancellation)
    {
        while (_context.ReadLimit?.Pause is { } pause && pause > TimeSpan.Zero)
        {
            await Task.Delay(pause, cancellation).ConfigureAwait(false);
        }

        _context.ReadLimit?.Record(length);
        try
        {
            var bytes = await ReadRangeAsync(name, position, length, cancellation).ConfigureAwait(false);
            _traffic.RecordRead(bytes.Length);
            return bytes;
        }
        catch
        {
            _traffic.RecordFailedRead();
            throw;
        }
    }

    /// <returns>Fewer bytes if the object ends early.</returns>
    private async Task<byte[]> ReadRangeAsync(string name, int position, int length, CancellationToken cancellation)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(length);
        var bytesRead = await _context.Store.ReadAsync(name, position, bytes, cancellation).ConfigureAwait(false);
        return bytesRead == length ? bytes : bytes[..bytesRead];
    }

    /// <exception cref="InvalidDataException">The chunk is damaged.</exception>
    private async Task<byte[]> ReadChunkAsync(string name, TierChunk chunk, CancellationToken cancellation)
    {
        var bytes = await ReadRangeAsync(name, chunk.Position, chunk.Length, cancellation).ConfigureAwait(false);
        VerifyChunk(name, chunk, bytes);
        return bytes;
    }

    /// <param name="bytes">From the chunk's position on.</param>
    /// <exception cref="InvalidDataException">The chunk is damaged.</exception>
    private static ReadOnlySpan<byte> VerifyChunk(string name, TierChunk chunk, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < chunk.Length || Crc32C.Compute(bytes[..chunk.Length]) != chunk.Crc)
        {
            throw new InvalidDataException($"The object {name} is damaged at position {chunk.Position}.");
        }

        return bytes[..chunk.Length];
    }

    /// <exception cref="InvalidDataException">The index is damaged.</exception>
    private async Task<TierIndex> ReadIndexAsync(TierObject tierObject, CancellationToken cancellation)
    {
        var name = tierObject.IndexName(_folder);
        var bytes = new byte[IndexBytes];
        var length = 0;
        while (true)
        {
            var bytesRead = await _context.Store.ReadAsync(name, length, bytes.AsMemory(length), cancellation)
                .ConfigureAwait(false);
            length += bytesRead;
            if (length < bytes.Length)
            {
                return TierIndex.Read(bytes.AsSpan(0, length));
            }

            Array.Resize(ref bytes, bytes.Length * 2);
        }
    }
}
