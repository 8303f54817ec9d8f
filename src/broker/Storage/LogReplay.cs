using Milena.Model;

namespace Milena.Storage;

/// <summary>One record of a replayed log; the header is that of its batch.</summary>
public delegate void ReplayedRecord(in RecordBatchHeader header, in RecordView record);

/// <summary>The end of a transaction in a replayed log; the header is that of its control batch.</summary>
public delegate void ReplayedMarker(in RecordBatchHeader header, in EndTransactionMarker marker);

/// <summary>
/// Iterates over the decompressed records in a range of a log, to rebuild state that is stored in the log.
/// </summary>
/// <remarks>
/// Control batches are skipped, except transaction markers if the caller asks for them. Memory use is at most one
/// chunk, or one batch if that is larger.
/// </remarks>
public static class LogReplay
{
    private const int ChunkBytes = 1 << 20;

    /// <param name="from">The first offset wanted; earlier records of the same batch are skipped.</param>
    /// <param name="toExclusive">A batch boundary, such as the log's end or its high watermark.</param>
    /// <exception cref="LogIOException">The disk failed.</exception>
    /// <exception cref="ObjectDisposedException">
    /// The log was closed, as when its replica has moved to another directory.
    /// </exception>
    /// <exception cref="InvalidDataException">
    /// A batch cannot be decompressed or holds invalid records, or the log no longer holds the whole range.
    /// </exception>
    public static void Run(
        Log log, long from, long toExclusive, ReplayedRecord onRecord, ReplayedMarker? onMarker = null)
    {
        var nextOffset = from;
        while (nextOffset < toExclusive)
        {
            using var slice = log.Read(nextOffset, toExclusive, ChunkBytes, atLeastOneBatch: true, out var info);
            ObjectDisposedException.ThrowIf(info.Error == ErrorCode.NotLeaderOrFollower, log);
            if (slice is null)
            {
                if (info.Error == ErrorCode.CorruptMessage)
                {
                    throw new InvalidDataException(
                        $"The log of {log.TopicPartition} holds no whole batch at offset {nextOffset}.");
                }

                // Compaction may have removed all records at the last offsets.
                if (info.Error == ErrorCode.None && info.LogEndOffset >= toExclusive)
                {
                    return;
                }

                throw new InvalidDataException(
                    $"The log of {log.TopicPartition} was to be read from offset {nextOffset} to {toExclusive}, "
                    + $"and reaches from {info.LogStartOffset} to {info.LogEndOffset}.");
            }
            var chunkStartOffset = nextOffset;
            nextOffset = ReplayChunk(slice.ToArray(), nextOffset, toExclusive, onRecord, onMarker);
            if (nextOffset == chunkStartOffset)
            {
                throw new InvalidDataException(
                    $"The log of {log.TopicPartition} holds no whole batch at offset {nextOffset}.");
            }
        }
    }

    /// <summary>
    /// Iterates over whole batches in memory, such as those of a fetch response. An incomplete last batch is skipped.
    /// </summary>
    /// <returns>The offset after the last whole batch; <paramref name="from"/> if there is none.</returns>
    /// <exception cref="InvalidDataException">A batch cannot be decompressed or holds invalid records.</exception>
    public static long Run(
        ReadOnlySpan<byte> batches, long from, ReplayedRecord onRecord, ReplayedMarker? onMarker = null) =>
        ReplayChunk(batches, from, long.MaxValue, onRecord, onMarker);

    private static long ReplayChunk(
        ReadOnlySpan<byte> chunk, long from, long toExclusive, ReplayedRecord onRecord, ReplayedMarker? onMarker)
    {
        var nextOffset = from;
        while (RecordBatchHeader.TryRead(chunk, out var header) == ErrorCode.None && header.SizeInBytes <= chunk.Length)
        {
            if (header.BaseOffset >= toExclusive)
            {
                break;
            }

            if (header.LastOffset >= from)
            {
                var batch = chunk[..header.SizeInBytes];
                if (!header.IsControl)
                {
                    ReplayBatch(batch, header, from, onRecord);
                }
                else if (onMarker is not null && EndTransactionMarker.TryRead(batch, out var marker))
                {
                    onMarker(header, marker);
                }

                nextOffset = header.NextOffset;
            }
            chunk = chunk[header.SizeInBytes..];
        }
        return nextOffset;
    }

    private static void ReplayBatch(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, long from, ReplayedRecord onRecord)
    {
        var section = batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None)
        {
            ReplayRecords(section, header, from, onRecord);
            return;
        }
        if (!Compression.TryDecompress(
            header.Codec, section, Compression.MaxDecompressedBound, out var unpacked, out var reason))
        {
            throw new InvalidDataException($"The batch at offset {header.BaseOffset} cannot be unpacked: {reason}");
        }
        using (unpacked) ReplayRecords(unpacked!.Span, header, from, onRecord);
    }

    private static void ReplayRecords(
        ReadOnlySpan<byte> section, in RecordBatchHeader header, long from, ReplayedRecord onRecord)
    {
        var reader = new RecordReader(section);
        while (reader.TryRead(out var record))
        {
            if (header.BaseOffset + record.OffsetDelta >= from)
            {
                onRecord(header, record);
            }
        }
        if (reader.Failed)
        {
            throw new InvalidDataException($"The batch at offset {header.BaseOffset} holds a malformed record.");
        }
    }
}
