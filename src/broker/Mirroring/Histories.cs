using System.IO.Hashing;
using Milena.Model;
using Milena.Storage;

namespace Milena.Mirroring;

/// <summary>Decides whether the source's log still continues the one here, by the batch with which the one here ends.</summary>
/// <remarks>
/// Replicas decide that by leader epochs. Those of the source are overwritten here, start again with a topic that is created again, and stay the
/// same when a broker without followers loses its newest records. The batch itself is on every replica here, so each leader decides alike.
/// </remarks>
internal static class Histories
{
    /// <param name="theirs">A batch of the source that ends within the log.</param>
    /// <param name="firstEpoch">Batches with an earlier leader epoch may have been copied from here to the source, under other producer ids.</param>
    /// <returns>False if the log holds something else where that batch ends. True also if retention or compaction has removed that here.</returns>
    /// <exception cref="InvalidDataException">One of the batches is damaged.</exception>
    public static bool Agree(Log log, ReadOnlySpan<byte> theirs, int firstEpoch)
    {
        RecordBatchHeader.TryRead(theirs, out var their);
        if (RecordBatchHeader.ComputeCrc(theirs) != their.Crc)
        {
            throw new InvalidDataException($"The source's batch at offset {their.BaseOffset} is corrupt: its CRC does not match.");
        }

        using var slice = log.Read(their.LastOffset, log.LogEndOffset, maxBytes: 1, atLeastOneBatch: true, out var info);
        if (slice is null)
        {
            if (info.Error != ErrorCode.None && their.LastOffset >= info.LogStartOffset)
            {
                throw new InvalidDataException($"The batch at offset {their.LastOffset} here cannot be read: {info.Error}.");
            }

            return true;
        }

        var ours = slice.ToArray();
        RecordBatchHeader.TryRead(ours, out var our);
        if (our.BaseOffset > their.LastOffset || (our.BaseOffset == their.BaseOffset && our.Crc == their.Crc))
        {
            return true;
        }

        return (our.LeaderEpoch < firstEpoch || MayBeCompactedFromOne(our, their)) && HaveSameRecords(ours, theirs);
    }

    /// <summary>Compaction keeps a batch's offsets and producer. It may drop the producer of a batch that has no records left.</summary>
    private static bool MayBeCompactedFromOne(in RecordBatchHeader our, in RecordBatchHeader their) =>
        (our.BaseOffset, our.LastOffset) == (their.BaseOffset, their.LastOffset)
        && (IsCompacted(our) || IsCompacted(their))
        && (our.RecordCount == 0 || their.RecordCount == 0
            || (our.ProducerId, our.ProducerEpoch, our.BaseSequence) == (their.ProducerId, their.ProducerEpoch, their.BaseSequence));

    private static bool IsCompacted(in RecordBatchHeader header) => header.HasDeleteHorizon || header.RecordCount <= header.LastOffsetDelta;

    /// <summary>Whether the offsets that both batches hold have the same keys and values.</summary>
    private static bool HaveSameRecords(ReadOnlySpan<byte> ours, ReadOnlySpan<byte> theirs)
    {
        var known = RecordsOf(ours);
        return RecordsOf(theirs).All(record => !known.TryGetValue(record.Key, out var same) || same == record.Value);
    }

    private static Dictionary<long, (ulong Key, ulong Value)> RecordsOf(ReadOnlySpan<byte> batch)
    {
        var records = new Dictionary<long, (ulong Key, ulong Value)>();
        LogReplay.Run(batch, from: 0, (in header, in record) =>
            records[header.BaseOffset + record.OffsetDelta] = (XxHash3.HashToUInt64(record.Key), XxHash3.HashToUInt64(record.Value)));
        return records;
    }
}
