using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

// Compares the store with the local log: what is copied, what the log lacks, and where they contradict each other.
public sealed partial class TieredPartition
{
    /// <summary>
    /// From this offset on, the store may have other records than the log, so neither's are copied or deleted. Null if
    /// there is no sign of that.
    /// </summary>
    /// <remarks>An old copy of a disk uses offsets a second time, and one of the metadata also leader epochs.</remarks>
    public long? ConflictOffset { get; private set; }

    /// <summary>
    /// Finds the offset after the last record with which the store continues a log, or else after the last deleted one.
    /// It is 0 if there is neither.
    /// </summary>
    public static async Task<TierEnd> FindEndAsync(
        TierContext context, Guid topicId, int partition, Log log, LogTail tail, CancellationToken cancellation)
    {
        var folder = TierObject.FolderOf(topicId, partition);
        var stored = await context.Store.ListAsync(folder, cancellation).ConfigureAwait(false);
        var tier = new TieredPartition(context, folder, log.TopicPartition.Topic, tail.LastEpoch, stored, () => { });
        var endOffset = tier.FindEndOffset(tail);
        var holdsLog = endOffset > tail.EndOffset && await tier.HoldsLogAsync(log, cancellation).ConfigureAwait(false);
        return new TierEnd(endOffset, holdsLog);
    }

    /// <summary>Whether the store has the records that precede a log, or a mark that they are deleted.</summary>
    public static async Task<bool> ReachesLogAsync(
        TierContext context, Guid topicId, Log log, CancellationToken cancellation)
    {
        var folder = TierObject.FolderOf(topicId, log.TopicPartition.Partition);
        var stored = await context.Store.ListAsync(folder, cancellation).ConfigureAwait(false);
        var tier = new TieredPartition(context, folder, log.TopicPartition.Topic, leaderEpoch: -1, stored, () => { });
        return tier.ListedEndOffset >= log.LogStartOffset && tier.FindGap(log.LogStartOffset, log.Settings) is null;
    }

    /// <summary>Sets <see cref="ConflictOffset"/> if the store continues a log beyond where it began to lead.</summary>
    /// <remarks>Call it before this object is used.</remarks>
    public async Task CheckFormerTailAsync(Log log, LogTail tail, CancellationToken cancellation)
    {
        // This leader may have deleted records meanwhile, and marked the store up to its log's start.
        var endOffset = FindEndOffset(tail);
        if (endOffset <= Math.Max(tail.EndOffset, log.LogStartOffset))
        {
            return;
        }

        // Another leader may have copied this log's later records.
        if (!await HasSameBatchAsync(log, endOffset - 1, cancellation).ConfigureAwait(false))
        {
            _copiedTo = Math.Min(_copiedTo, tail.EndOffset);
            ConflictOffset = _copiedTo;
        }
    }

    /// <summary>The missing offsets that cut off older, unexpired records; null if there are none.</summary>
    public (long From, long To)? FindGap(long localStart, LogSettings settings)
    {
        if (Map.FindGap(localStart) is not { } gap)
        {
            return null;
        }

        var lastCutOffObject = Map.Find(gap.From - 1)!.Value.Object;
        return IsTooOld(lastCutOffObject, settings, _context.Time.GetUtcNow().ToUnixTimeMilliseconds()) ? null : gap;
    }

    private long FindEndOffset(LogTail tail)
    {
        if (FindLastPart(tail.LastEpoch) is { } lastPart)
        {
            return tail.ApplyCut(lastPart.To, lastPart.Object.LastEpoch);
        }

        return _startMarks
            .Where(start => start.LeaderEpoch >= tail.LastEpoch)
            .Select(start => tail.ApplyCut(start.Offset, start.LeaderEpoch))
            .DefaultIfEmpty()
            .Max();
    }

    /// <summary>The last part that ends with this epoch or a later one, and that no election gave up.</summary>
    private TierPart? FindLastPart(int minEpoch)
    {
        TierPart? lastPart = null;
        foreach (var part in Map.Parts)
        {
            if (lastPart is { } previous && part.Object.LastEpoch < previous.Object.LastEpoch)
            {
                // Epochs also fall after a start from old metadata. But then no records were replaced.
                minEpoch = ReplacesEarlierEpoch(previous) ? previous.Object.LastEpoch : minEpoch;
            }

            if (part.Object.LastEpoch >= minEpoch)
            {
                lastPart = part;
            }
        }

        return lastPart;
    }

    /// <summary>Whether another object has a record of an earlier epoch at the part's last offset.</summary>
    private bool ReplacesEarlierEpoch(TierPart part) => Array.Exists(
        _listedObjects,
        other => other.Start < part.To && other.End >= part.To && other.LastEpoch < part.Object.LastEpoch);

    private async Task<bool> HoldsLogAsync(Log log, CancellationToken cancellation)
    {
        if (log.LogStartOffset == log.LogEndOffset)
        {
            return true;
        }

        var firstStoredOffset = Map.FindContiguousStartOffset(log.LogEndOffset);
        if (firstStoredOffset == log.LogEndOffset)
        {
            return Map.FindGap(log.LogEndOffset) is null && HaveExpiredBelow(log, log.LogEndOffset);
        }

        return MayLackRecordsBelow(log, firstStoredOffset)
            && await HasSameBatchAsync(log, log.LogEndOffset - 1, cancellation).ConfigureAwait(false);
    }

    private async Task<bool> HasSameBatchAsync(Log log, long offset, CancellationToken cancellation)
    {
        if (offset >= log.LogEndOffset || ReadLocalHeader(log, offset) is not { } local)
        {
            return false;
        }

        var stored = await ReadStoredHeaderAsync(offset, cancellation).ConfigureAwait(false);
        return stored is { } other && IsSameBatch(local, other);
    }

    /// <summary>Whether the log has no records below an offset, or the store has deleted them on purpose.</summary>
    private bool MayLackRecordsBelow(Log log, long offset)
    {
        if (offset <= log.LogStartOffset || Array.Exists(_startMarks, start => start.Offset >= offset))
        {
            return true;
        }

        // Retention deletes the oldest objects first, so it leaves no gap.
        return Map.FindGap(offset) is null
            && (UnmarkedDeletions.ArePossible(log.Settings, Map) || HaveExpiredBelow(log, offset));
    }

    /// <summary>Whether all of the log's records below an offset are older than <c>retention.ms</c>.</summary>
    private bool HaveExpiredBelow(Log log, long offset)
    {
        var hasTimestamps = ReadLocalHeader(log, offset - 1) is { MaxTimestamp: >= 0 };
        if (log.Settings.RetentionMs < 0 || !hasTimestamps)
        {
            return false;
        }

        var oldestKeptMs = Math.Max(0, _context.Time.GetUtcNow().ToUnixTimeMilliseconds() - log.Settings.RetentionMs);
        var hasRecentArrival = !log.Settings.RetentionByTimestamp && log.FindLastArrivalMs(offset) >= oldestKeptMs;
        return !hasRecentArrival && !log.FindByTimestamp(oldestKeptMs, offset).IsFound;
    }

    private async Task CompareWithLogAsync(Log log, CancellationToken cancellation)
    {
        _copiedTo = await FindCopiedToAsync(log, cancellation).ConfigureAwait(false);
        if (await HasOtherBatchAsync(log, _copiedTo - 1, cancellation).ConfigureAwait(false))
        {
            _copiedTo = log.LogStartOffset;
            ConflictOffset = _copiedTo;
        }
        else if (Map.Parts.Any(part => part.To > _copiedTo && OutranksCopiesOf(log, part)))
        {
            ConflictOffset = _copiedTo;
        }
    }

    /// <summary>Whether a part would win over this leader's copies, although this leader has not written it.</summary>
    private bool OutranksCopiesOf(Log log, TierPart part) =>
        part.Object.LeaderEpoch > LeaderEpoch || (part.Object.LeaderEpoch == LeaderEpoch && part.To > log.LogEndOffset);

    /// <summary>
    /// The offset up to which the store holds the same records as the local log, from the log's start on. After an
    /// unclean election the store may hold different records.
    /// </summary>
    private async Task<long> FindCopiedToAsync(Log log, CancellationToken cancellation)
    {
        var copiedTo = log.LogStartOffset;
        foreach (var part in Map.Parts.Where(part => part.To > copiedTo).ToList())
        {
            var epochEnd = log.EndOffsetForEpoch(part.Object.LastEpoch);
            var commonEndOffset = Math.Min(part.To, epochEnd.EndOffset);
            if (part.From > copiedTo || epochEnd.Epoch != part.Object.LastEpoch || commonEndOffset <= copiedTo)
            {
                break;
            }

            try
            {
                await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            }
            catch (InvalidDataException)
            {
                // The earlier leader did not get to verify the index that it wrote, so the segment is copied again.
                break;
            }

            copiedTo = commonEndOffset;
            if (commonEndOffset < part.To)
            {
                break;
            }
        }

        return copiedTo;
    }

    /// <summary>
    /// Whether the log and the store have different records at an offset. If the store cannot read its records there,
    /// the last readable ones before them decide. Each damaged chunk on the way is read once.
    /// </summary>
    /// <returns>False also if the log and the store have no such records to compare.</returns>
    private async Task<bool> HasOtherBatchAsync(Log log, long offset, CancellationToken cancellation)
    {
        while (offset >= log.LogStartOffset && Map.Find(offset) is { } part)
        {
            if (ReadLocalHeader(log, offset) is not { } local || !IsOriginal(local, offset))
            {
                return false;
            }

            if (await ReadStoredHeaderAsync(offset, cancellation).ConfigureAwait(false) is { } stored)
            {
                return IsOtherBatch(local, stored, offset);
            }

            var damageStart = await FindDamageStartAsync(part, offset, cancellation).ConfigureAwait(false);
            offset = damageStart - 1;
        }

        return false;
    }

    private static bool IsOtherBatch(RecordBatchHeader local, RecordBatchHeader stored, long offset)
    {
        if (stored.BaseOffset > offset)
        {
            return false;
        }

        // A changed batch keeps its leader epoch.
        return IsOriginal(stored, offset) ? !IsSameBatch(local, stored) : stored.LeaderEpoch != local.LeaderEpoch;
    }

    /// <summary>The first offset of the chunk that cannot be read, or of the part if its index cannot either.</summary>
    private async Task<long> FindDamageStartAsync(TierPart part, long offset, CancellationToken cancellation)
    {
        try
        {
            var index = await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            return Math.Clamp(index.Chunks[index.Find(offset)].FirstOffset, part.From, offset);
        }
        catch (Exception e) when (e is InvalidDataException or FileNotFoundException)
        {
            return part.From;
        }
    }

    /// <summary>Whether a batch holds the offset, and no repair or earlier compaction has changed it.</summary>
    /// <remarks>Each replica makes those changes on its own.</remarks>
    private static bool IsOriginal(RecordBatchHeader batch, long offset) =>
        batch.BaseOffset <= offset && batch.RecordCount > batch.LastOffsetDelta && !batch.HasDeleteHorizon;

    private static bool IsSameBatch(RecordBatchHeader first, RecordBatchHeader second) =>
        first.BaseOffset == second.BaseOffset && first.Crc == second.Crc;

    private static RecordBatchHeader? ReadLocalHeader(Log log, long offset)
    {
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        using var slice = log.Read(offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _);
        var bytesRead = slice?.Read(0, bytes) ?? 0;
        return RecordBatchHeader.TryRead(bytes[..bytesRead], out var header) == ErrorCode.None ? header : null;
    }

    private async Task<RecordBatchHeader?> ReadStoredHeaderAsync(long offset, CancellationToken cancellation)
    {
        if (Map.Find(offset) is not { } part)
        {
            return null;
        }

        byte[] chunk;
        try
        {
            var index = await ReadIndexAsync(part.Object, cancellation).ConfigureAwait(false);
            var name = part.Object.RecordsName(_folder);
            chunk = await ReadChunkAsync(name, index.Chunks[index.Find(offset)], cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is InvalidDataException or FileNotFoundException)
        {
            // A damaged or deleted object proves nothing. Its readers report it.
            return null;
        }

        var batch = SliceBatches(chunk, offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _) ?? default;
        return RecordBatchHeader.TryRead(batch.Span, out var header) == ErrorCode.None ? header : null;
    }
}
