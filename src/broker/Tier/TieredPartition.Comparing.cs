using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

// Compares the store with the local log: what is copied, what the log lacks, and where they contradict each other.
public sealed partial class TieredPartition
{
    /// <summary>
    /// From this offset on, the store may have other records than the log, and a copy would not replace them. Null if
    /// there is no sign of that.
    /// </summary>
    /// <remarks>A cluster that starts from old copies of its disks uses leader epochs a second time.</remarks>
    public long? ConflictOffset { get; private set; }

    /// <summary>
    /// Finds the offset after the last record with which the store continues a log, or else after the last deleted one.
    /// </summary>
    /// <param name="minLeaderEpoch">
    /// Records of earlier epochs do not count: an unclean election or a failback has given them up.
    /// </param>
    /// <returns>0 if the store does not continue the log.</returns>
    public static async Task<long> FindEndAsync(
        TierContext context, Guid topicId, int partition, Log log, int minLeaderEpoch, CancellationToken cancellation)
    {
        var folder = TierObject.FolderOf(topicId, partition);
        var stored = await context.Store.ListAsync(folder, cancellation).ConfigureAwait(false);
        var tier = new TieredPartition(context, folder, log.TopicPartition.Topic, minLeaderEpoch, stored, () => { });
        var endOffset = tier.Map.FindEndOffset(minLeaderEpoch) ?? tier.FindLastStartMark(minLeaderEpoch);
        if (endOffset <= log.LogEndOffset)
        {
            return endOffset;
        }

        var hasDiverged = await tier.HasOtherBatchAsync(log, log.LogEndOffset - 1, cancellation).ConfigureAwait(false);
        return hasDiverged ? 0 : endOffset;
    }

    private long FindLastStartMark(int minLeaderEpoch) => _startMarks
        .Where(start => start.LeaderEpoch >= minLeaderEpoch)
        .Select(start => start.Offset)
        .DefaultIfEmpty()
        .Max();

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

    /// <summary>Whether the log and the store have different records at an offset.</summary>
    /// <returns>False also if one of them has none there, or cannot read them.</returns>
    private async Task<bool> HasOtherBatchAsync(Log log, long offset, CancellationToken cancellation)
    {
        if (offset < log.LogStartOffset || ReadLocalHeader(log, offset) is not { RecordCount: > 0 } local)
        {
            return false;
        }

        var stored = await ReadStoredHeaderAsync(offset, cancellation).ConfigureAwait(false);
        return stored is { RecordCount: > 0 } other && (other.BaseOffset, other.Crc) != (local.BaseOffset, local.Crc);
    }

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
            chunk = await ReadChunkAsync(part.Object.RecordsName(_folder), index.Chunks[index.Find(offset)], cancellation)
                .ConfigureAwait(false);
        }
        catch (InvalidDataException)
        {
            // A damaged object proves nothing. Its readers report it.
            return null;
        }

        var batch = SliceBatches(chunk, offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _) ?? default;
        return RecordBatchHeader.TryRead(batch.Span, out var header) == ErrorCode.None ? header : null;
    }
}
