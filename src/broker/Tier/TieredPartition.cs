using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>What one partition has in the store, as its leader knows it in one leader epoch: copies closed segments, and deletes those that retention no longer keeps.</summary>
/// <remarks>One caller at a time copies and deletes. Beside it any thread may read.</remarks>
public sealed partial class TieredPartition
{
    private readonly TierContext _context;
    private readonly string _folder;
    private readonly Action _woken;
    private readonly TierTraffic _traffic;
    private readonly List<string> _toDelete = [];

    /// <summary>Names that the map does not have: what an interrupted leader left, and what later objects cover.</summary>
    private readonly List<string> _others;
    private TierMap _map;
    private long _copiedTo;
    private volatile bool _isDoubtful;

    private TieredPartition(TierContext context, string folder, string topic, int leaderEpoch, IReadOnlyList<StoredObject> stored, Action woken)
    {
        (_context, _folder, LeaderEpoch, _woken, _traffic) = (context, folder, leaderEpoch, woken, context.TrafficOf(topic));
        _map = TierMap.Of(TierObject.In(folder, stored));
        var known = _map.Parts.SelectMany(part => new[] { part.Object.RecordsName(folder), part.Object.IndexName(folder) }).ToHashSet();
        _others = [.. stored.Select(one => one.Name).Where(name => !known.Contains(name))];
    }

    public int LeaderEpoch { get; }

    /// <summary>Everything below is in the store, and was read back from there, or is gone for good. Exclusive.</summary>
    public long CopiedTo => Volatile.Read(ref _copiedTo);

    /// <summary>Whether an object could not be read: perhaps another leader has deleted it, and the store's list is to be read again.</summary>
    public bool IsDoubtful => _isDoubtful;

    public TierMap Map => Volatile.Read(ref _map);

    /// <summary>Asks the store what it has of a partition.</summary>
    /// <param name="log">The leader's.</param>
    /// <param name="woken">Called when records have come for which <see cref="Read"/> was asked in vain.</param>
    public static async Task<TieredPartition> OpenAsync(
        TierContext context, Guid topicId, int partition, int leaderEpoch, Log log, Action woken, CancellationToken cancellation)
    {
        var folder = TierObject.FolderOf(topicId, partition);
        var stored = await context.Store.ListAsync(folder, cancellation).ConfigureAwait(false);
        var tier = new TieredPartition(context, folder, log.TopicPartition.Topic, leaderEpoch, stored, woken);
        tier._copiedTo = await tier.FindCopiedToAsync(log, cancellation).ConfigureAwait(false);
        return tier;
    }

    /// <summary>Behind the last record that the store has of a partition; 0 where it has none.</summary>
    public static async Task<long> FindEndAsync(TierContext context, Guid topicId, int partition, CancellationToken cancellation)
    {
        var folder = TierObject.FolderOf(topicId, partition);
        return TierMap.Of(TierObject.In(folder, await context.Store.ListAsync(folder, cancellation).ConfigureAwait(false))).Parts is [.., var last] ? last.To : 0;
    }

    /// <summary>The first offset of the partition: here, or in the local log where nothing is here.</summary>
    public long StartOffset(long localStart) => Map.StartBelow(localStart);

    /// <summary>Copies the oldest closed segment that is not in the store yet.</summary>
    /// <param name="stableOffset">What lies above it is not committed, or may still be aborted.</param>
    /// <returns>False when there is none.</returns>
    public async Task<bool> CopyNextAsync(Log log, long stableOffset, CancellationToken cancellation)
    {
        var start = Math.Max(CopiedTo, log.LogStartOffset);
        using var slice = log.Read(start, stableOffset, int.MaxValue, atLeastOneBatch: true, out var info);
        if (slice is null || log.NextSegmentBase(info.Start.SegmentBaseOffset) is not { } end || end > stableOffset)
        {
            return false;
        }

        TierObject copied;
        try
        {
            // All transactions with records in there have ended, so nothing is added to this list later.
            var index = TierIndex.Of(slice, log.AbortedTransactions(start, end), out var lastEpoch);
            var timestamp = index.Chunks.Max(chunk => chunk.Timestamp);
            copied = new TierObject(start, end, LeaderEpoch, lastEpoch, timestamp >= 0 ? timestamp : _context.Time.GetUtcNow().ToUnixTimeMilliseconds(), slice.Length);
            await CopyAsync(copied, slice, index, cancellation).ConfigureAwait(false);
        }
        catch
        {
            _traffic.CopyFailed();
            throw;
        }

        _traffic.Copied(slice.Length);
        Volatile.Write(ref _map, Map.With(copied));
        Volatile.Write(ref _copiedTo, end);
        TierEvents.Copied(_context.Logger, log.TopicPartition, start, end);
        return true;
    }

    /// <summary>Deletes the oldest objects that <c>retention.ms</c> or <c>retention.bytes</c> have outlived.</summary>
    public async Task ExpireAsync(Log log, CancellationToken cancellation)
    {
        var settings = log.Settings;
        var now = _context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        bool IsAged(TierObject one) => settings.RetentionMs >= 0 && now - one.Timestamp > settings.RetentionMs;
        var excess = settings.RetentionBytes < 0 ? 0
            : Map.Parts.Where(part => part.From < CopiedTo).Sum(part => part.Bytes) + log.BytesBetween(CopiedTo, log.LogEndOffset) - settings.RetentionBytes;
        foreach (var part in Map.Parts)
        {
            if (!IsAged(part.Object) && (settings.RetentionBytes < 0 || excess < part.Bytes))
            {
                break;
            }

            excess -= part.Bytes;
            // Readers are told first, and the index goes before the records: what is left after a crash counts whole, or not at all.
            Volatile.Write(ref _map, Map.Without(part));
            if (!Map.Has(part.Object))
            {
                _toDelete.AddRange([part.Object.IndexName(_folder), part.Object.RecordsName(_folder)]);
            }

            TierEvents.Expired(_context.Logger, log.TopicPartition, part.From, part.To);
        }

        // Not earlier: a leader that has just been replaced may still be writing one. Below the first record of disk and store, none counts any more.
        var start = Math.Min(log.LogStartOffset, Map.Parts is [var first, ..] ? first.From : long.MaxValue);
        var gone = _others.Where(name => TierObject.TryParse(_folder, name) is { } one && (IsAged(one) || one.Start < start) && !Map.Has(one)).ToList();
        _toDelete.AddRange(gone);
        _others.RemoveAll(gone.Contains);

        while (_toDelete.Count > 0)
        {
            await _context.Store.DeleteAsync(_toDelete[0], cancellation).ConfigureAwait(false);
            _toDelete.RemoveAt(0);
        }
    }

    /// <summary>Completes when records and index are in the store, and were read back from there.</summary>
    /// <remarks>
    /// What an earlier attempt left whole stays, although its answer was lost: the next leader may count on it already. For the same reason nothing is deleted here, which
    /// the store could also do late. An index vouches for what was read back before it was written, and all attempts write the same.
    /// </remarks>
    private async Task CopyAsync(TierObject copied, LogSlice slice, TierIndex index, CancellationToken cancellation)
    {
        if (!await IsWholeAsync(ReadRecordsAsync).ConfigureAwait(false))
        {
            _context.CopyLimit?.Record(slice.Length);
            await _context.Store.PutAsync(copied.RecordsName(_folder), new SliceStream(slice), cancellation).ConfigureAwait(false);
            await ReadRecordsAsync().ConfigureAwait(false);
        }

        if (!await IsWholeAsync(() => ReadIndexAsync(copied, cancellation)).ConfigureAwait(false))
        {
            await _context.Store.PutAsync(copied.IndexName(_folder), new MemoryStream(index.Write(), writable: false), cancellation).ConfigureAwait(false);
            await ReadIndexAsync(copied, cancellation).ConfigureAwait(false);
        }

        async Task ReadRecordsAsync()
        {
            foreach (var chunk in index.Chunks)
            {
                await ReadChunkAsync(copied.RecordsName(_folder), chunk, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static async Task<bool> IsWholeAsync(Func<Task> read)
    {
        try
        {
            await read().ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is FileNotFoundException or InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>How far the store goes on with what the local log begins with. After an unclean election it may hold other records than the log.</summary>
    private async Task<long> FindCopiedToAsync(Log log, CancellationToken cancellation)
    {
        var copiedTo = log.LogStartOffset;
        foreach (var part in Map.Parts.Where(part => part.To > copiedTo).ToList())
        {
            var epochEnd = log.EndOffsetForEpoch(part.Object.LastEpoch);
            var to = Math.Min(part.To, epochEnd.EndOffset);
            if (part.From > copiedTo || epochEnd.Epoch != part.Object.LastEpoch || to <= copiedTo)
            {
                break;
            }

            try
            {
                await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            }
            catch (InvalidDataException)
            {
                // Its leader did not come to look at what it had written: it is copied again.
                break;
            }

            copiedTo = to;
            if (to < part.To)
            {
                break;
            }
        }

        return copiedTo;
    }
}
