using System.IO.Hashing;
using Milena.Model;
using Milena.Storage;

namespace Milena.Mirroring;

/// <summary>
/// Decides whether the source's log still continues the local log, by comparing the last local batch.
/// </summary>
/// <remarks>
/// Replicas detect divergence by leader epochs, but a mirror cannot. The source's epochs are overwritten locally, start
/// again when a topic is recreated, and stay the same when a broker without followers loses its newest records. The
/// batch itself is on every local replica, so each leader decides alike.
/// </remarks>
internal static class Histories
{
    /// <param name="sourceBatch">A batch of the source that ends within the log.</param>
    /// <param name="firstEpoch">
    /// Batches with an earlier leader epoch may have been copied from this cluster to the source, with different
    /// producer ids.
    /// </param>
    /// <returns>
    /// False if the local log has different data at the source batch's last offset. True if the data matches, or if
    /// local retention or compaction has removed it.
    /// </returns>
    /// <exception cref="InvalidDataException">One of the batches is damaged.</exception>
    public static bool Agree(Log log, ReadOnlySpan<byte> sourceBatch, int firstEpoch)
    {
        RecordBatchHeader.TryRead(sourceBatch, out var sourceHeader);
        if (RecordBatchHeader.ComputeCrc(sourceBatch) != sourceHeader.Crc)
        {
            throw new InvalidDataException(
                $"The source's batch at offset {sourceHeader.BaseOffset} is corrupt: its CRC does not match.");
        }

        using var slice = log.Read(
            sourceHeader.LastOffset, log.LogEndOffset, maxBytes: 1, atLeastOneBatch: true, out var info);
        if (slice is null)
        {
            if (info.Error != ErrorCode.None && sourceHeader.LastOffset >= info.LogStartOffset)
            {
                throw new InvalidDataException(
                    $"The batch at offset {sourceHeader.LastOffset} here cannot be read: {info.Error}.");
            }

            return true;
        }

        var localBatch = slice.ToArray();
        RecordBatchHeader.TryRead(localBatch, out var localHeader);
        var wasRemovedLocally = localHeader.BaseOffset > sourceHeader.LastOffset;
        var isIdentical = localHeader.BaseOffset == sourceHeader.BaseOffset && localHeader.Crc == sourceHeader.Crc;
        if (wasRemovedLocally || isIdentical)
        {
            return true;
        }

        var mayBeRewritten = localHeader.LeaderEpoch < firstEpoch
            || MayBeCompactedFromSameBatch(localHeader, sourceHeader);
        return mayBeRewritten && HaveSameRecords(localBatch, sourceBatch);
    }

    /// <summary>
    /// Compaction keeps a batch's offsets and producer. It may drop the producer of a batch that has no records left.
    /// </summary>
    private static bool MayBeCompactedFromSameBatch(in RecordBatchHeader local, in RecordBatchHeader source)
    {
        if (local.BaseOffset != source.BaseOffset || local.LastOffset != source.LastOffset)
        {
            return false;
        }

        if (!IsCompacted(local) && !IsCompacted(source))
        {
            return false;
        }

        if (local.RecordCount == 0 || source.RecordCount == 0)
        {
            return true;
        }

        return local.ProducerId == source.ProducerId
            && local.ProducerEpoch == source.ProducerEpoch
            && local.BaseSequence == source.BaseSequence;
    }

    private static bool IsCompacted(in RecordBatchHeader header) =>
        header.HasDeleteHorizon || header.RecordCount <= header.LastOffsetDelta;

    /// <summary>Whether the offsets that both batches hold have the same keys and values.</summary>
    private static bool HaveSameRecords(ReadOnlySpan<byte> localBatch, ReadOnlySpan<byte> sourceBatch)
    {
        var localRecords = HashRecordsByOffset(localBatch);
        return HashRecordsByOffset(sourceBatch)
            .All(record => !localRecords.TryGetValue(record.Key, out var localHashes) || localHashes == record.Value);
    }

    private static Dictionary<long, (ulong Key, ulong Value)> HashRecordsByOffset(ReadOnlySpan<byte> batch)
    {
        var records = new Dictionary<long, (ulong Key, ulong Value)>();
        LogReplay.Run(batch, from: 0, (in header, in record) =>
            records[header.BaseOffset + record.OffsetDelta] = (XxHash3.HashToUInt64(record.Key),
                XxHash3.HashToUInt64(record.Value)));
        return records;
    }
}
