using System.Collections.Immutable;
using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>What a reader gets from the store.</summary>
/// <param name="Records">
/// Consecutive batches; the last may be incomplete, the first never is. Empty while they are still being read from the store, and if the first does
/// not fit (KIP-74).
/// </param>
/// <param name="Aborted">The aborted transactions with records among them.</param>
/// <param name="IsBehind">The store has no more records below the local log's start: the reader continues in the local log.</param>
public readonly record struct TierRecords(ReadOnlyMemory<byte> Records, ImmutableArray<AbortedTransaction> Aborted, bool IsBehind);

public sealed partial class TieredPartition
{
    /// <summary>The records from an offset on that are below the start of the local log. Never blocks.</summary>
    /// <returns>Null if the offset is below the store's range.</returns>
    public TierRecords? Read(long offset, long localStart, int maxBytes, bool atLeastOneBatch)
    {
        var map = Map;
        if (offset < map.StartBelow(localStart))
        {
            return null;
        }

        while (offset < localStart && map.Find(offset) is { } part)
        {
            var end = Math.Min(part.To, localStart);
            if (FindIndex(part.Object) is not { } index)
            {
                return new TierRecords(default, [], IsBehind: false);
            }

            for (var at = index.Find(offset); at < index.Chunks.Count && index.Chunks[at].FirstOffset < end; at++)
            {
                if (FindChunks(part.Object, index, at, 1) is not { } chunk)
                {
                    return new TierRecords(default, [], IsBehind: false);
                }

                if (Cut(chunk, offset, end, maxBytes, atLeastOneBatch, out var next) is { } records)
                {
                    if (records.IsEmpty)
                    {
                        return new TierRecords(default, [], IsBehind: false);
                    }

                    ReadAhead(part.Object, index, at);
                    return new TierRecords(
                        records, [.. index.Aborted.Where(aborted => aborted.FirstOffset < next && aborted.LastOffset >= offset)], IsBehind: false);
                }
            }

            offset = part.To;
        }

        return new TierRecords(default, [], IsBehind: true);
    }

    /// <summary>
    /// The first record in the store whose timestamp is at least <paramref name="timestampMs"/>, and that lies below the start of the local log.
    /// </summary>
    public async Task<TimestampOffset> FindByTimestampAsync(long timestampMs, long localStart, CancellationToken cancellation)
    {
        var map = Map;
        var start = map.StartBelow(localStart);
        foreach (var part in map.Parts.Where(part => part.From >= start && part.From < localStart && part.Object.Timestamp >= timestampMs))
        {
            var index = await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            foreach (var chunk in index.Chunks.Where(chunk => chunk.Timestamp >= timestampMs))
            {
                var bytes = await ReadChunkAsync(part.Object.RecordsName(_folder), chunk, cancellation).ConfigureAwait(false);
                if (FindIn(bytes, part.From, timestampMs) is { IsFound: true } found && found.Offset < Math.Min(part.To, localStart))
                {
                    return found;
                }
            }
        }

        return TimestampOffset.None;
    }

    /// <summary>The largest timestamp of the records below the start of the local log; -1 if there are none.</summary>
    public long LatestTimestamp(long localStart)
    {
        var map = Map;
        var start = map.StartBelow(localStart);
        return map.Parts.Where(part => part.From >= start && part.From < localStart).Select(part => part.Object.Timestamp).DefaultIfEmpty(-1).Max();
    }

    private static TimestampOffset FindIn(ReadOnlySpan<byte> batches, long fromOffset, long timestampMs)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
        {
            if (header.MaxTimestamp >= timestampMs && header.LastOffset >= fromOffset && header.RecordCount > 0
                && Log.FindInBatch(batches[..header.SizeInBytes], header, fromOffset, timestampMs) is { IsFound: true } found)
            {
                return found;
            }

            batches = batches[header.SizeInBytes..];
        }

        return TimestampOffset.None;
    }

    /// <returns>Null if all batches are before the offset or after the end; empty if the first batch does not fit.</returns>
    private static ReadOnlyMemory<byte>? Cut(byte[] chunk, long offset, long end, int maxBytes, bool atLeastOneBatch, out long next)
    {
        var from = -1;
        var to = 0;
        var first = 0;
        next = offset;
        while (RecordBatchHeader.TryRead(chunk.AsSpan(to), out var header) == ErrorCode.None && header.BaseOffset < end)
        {
            if (from < 0 && header.LastOffset >= offset)
            {
                from = to;
                first = header.SizeInBytes;
            }

            to += header.SizeInBytes;
            next = header.NextOffset;
        }

        // Not a conditional expression: that would convert null to empty memory.
        if (from < 0)
        {
            return null;
        }

        return chunk.AsMemory(from, first > maxBytes && !atLeastOneBatch ? 0 : Math.Min(to - from, Math.Max(maxBytes, first)));
    }

    private TierIndex? FindIndex(TierObject one) => _context.Cache.Find(
        one.IndexName(_folder),
        async cancellation => (await ReadIndexAsync(one, cancellation).ConfigureAwait(false), (long)IndexBytes),
        OnRead);

    /// <summary>
    /// Prefetches the next chunk, because most readers continue. A reader that has also read the previous chunk gets several by one request,
    /// because a request takes a store longer than the transfer of a chunk.
    /// </summary>
    private void ReadAhead(TierObject one, TierIndex index, int at)
    {
        var count = at > 0 && _context.Cache.IsKnown(ChunkKey(one, at - 1)) ? ChunksAhead : 1;
        var from = at + 1;
        while (from <= at + count && _context.Cache.IsKnown(ChunkKey(one, from)))
        {
            from++;
        }

        if (from <= at + count && from < index.Chunks.Count)
        {
            FindChunks(one, index, from, Math.Min(count, index.Chunks.Count - from));
        }
    }

    private string ChunkKey(TierObject one, int at) => $"{one.RecordsName(_folder)}:{at}";

    /// <summary>Reads the missing ones of consecutive chunks by one request. Each is checked alone, so a damaged chunk hides no other.</summary>
    /// <returns>The first chunk; null if it is not cached yet.</returns>
    private byte[]? FindChunks(TierObject one, TierIndex index, int from, int count)
    {
        var name = one.RecordsName(_folder);
        var first = index.Chunks[from];
        var last = index.Chunks[from + count - 1];
        var run = new Lazy<Task<byte[]>>(
            () => FetchAsync(name, first.Position, last.Position + last.Length - first.Position, _context.Cache.Stopped));
        var found = Find(from);
        for (var at = from + 1; at < from + count; at++)
        {
            Find(at);
        }

        return found;

        byte[]? Find(int at) => _context.Cache.Find(ChunkKey(one, at), _ => CutAsync(index.Chunks[at]), OnRead);

        async Task<(byte[], long)> CutAsync(TierChunk chunk)
        {
            var bytes = await run.Value.ConfigureAwait(false);
            try
            {
                // A copy, because a slice would keep the whole run in memory.
                var own = Checked(name, chunk, bytes.AsSpan(Math.Min(chunk.Position - first.Position, bytes.Length)));
                return (count == 1 ? bytes : own.ToArray(), chunk.Length);
            }
            catch (InvalidDataException)
            {
                _traffic.ReadFailed();
                throw;
            }
        }
    }

    private void OnRead(bool isHere)
    {
        if (isHere)
        {
            _woken();
        }
        else
        {
            _isStale = true;
        }
    }

    /// <summary>Reads for a consumer, within the read quota.</summary>
    private async Task<byte[]> FetchAsync(string name, int position, int length, CancellationToken cancellation)
    {
        while (_context.ReadLimit?.Pause is { } pause && pause > TimeSpan.Zero)
        {
            await Task.Delay(pause, cancellation).ConfigureAwait(false);
        }

        _context.ReadLimit?.Record(length);
        try
        {
            var bytes = await ReadAsync(name, position, length, cancellation).ConfigureAwait(false);
            _traffic.Read(bytes.Length);
            return bytes;
        }
        catch
        {
            _traffic.ReadFailed();
            throw;
        }
    }

    /// <returns>Fewer bytes if the object ends early.</returns>
    private async Task<byte[]> ReadAsync(string name, int position, int length, CancellationToken cancellation)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(length);
        var read = await _context.Store.ReadAsync(name, position, bytes, cancellation).ConfigureAwait(false);
        return read == length ? bytes : bytes[..read];
    }

    /// <exception cref="InvalidDataException">The chunk is damaged.</exception>
    private async Task<byte[]> ReadChunkAsync(string name, TierChunk chunk, CancellationToken cancellation)
    {
        var bytes = await ReadAsync(name, chunk.Position, chunk.Length, cancellation).ConfigureAwait(false);
        Checked(name, chunk, bytes);
        return bytes;
    }

    /// <param name="bytes">From the chunk's position on.</param>
    /// <exception cref="InvalidDataException">The chunk is damaged.</exception>
    private static ReadOnlySpan<byte> Checked(string name, TierChunk chunk, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < chunk.Length || Crc32C.Compute(bytes[..chunk.Length]) != chunk.Crc)
        {
            throw new InvalidDataException($"The object {name} is damaged at position {chunk.Position}.");
        }

        return bytes[..chunk.Length];
    }

    /// <exception cref="InvalidDataException">The index is damaged.</exception>
    private async Task<TierIndex> ReadIndexAsync(TierObject one, CancellationToken cancellation)
    {
        var name = one.IndexName(_folder);
        var bytes = new byte[IndexBytes];
        var length = 0;
        while (true)
        {
            var read = await _context.Store.ReadAsync(name, length, bytes.AsMemory(length), cancellation).ConfigureAwait(false);
            length += read;
            if (length < bytes.Length)
            {
                return TierIndex.Read(bytes.AsSpan(0, length));
            }

            Array.Resize(ref bytes, bytes.Length * 2);
        }
    }

    private const int ChunksAhead = 4;

    /// <summary>The size of the first read of an index, which is enough for most.</summary>
    private const int IndexBytes = 64 << 10;
}
