using Milena.Model;

namespace Milena.Storage;

/// <summary>Reads the batches that entries of the key index point to.</summary>
public static class KeyBatches
{
    /// <summary>Reads the batch that holds an entry's offset, or else the next one. Thread-safe.</summary>
    /// <param name="batch">
    /// Cleared, then filled with the verified batch. It stays empty on an error and at the log's end.
    /// </param>
    /// <returns>As <see cref="LogReadInfo.Error"/>.</returns>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public static ErrorCode Read(Log log, in KeyEntry entry, PooledBytes batch)
    {
        batch.Clear();
        if (TryReadAtHintedPosition(log, entry, batch))
        {
            return ErrorCode.None;
        }

        using var slice = log.Read(entry.Offset, long.MaxValue, maxBytes: 0, atLeastOneBatch: true, out var info);
        if (slice is null)
        {
            return info.Error;
        }

        var destination = batch.Free(info.FirstBatchBytes)[..info.FirstBatchBytes];
        var bytesRead = slice.Read(0, destination);
        if (bytesRead < info.FirstBatchBytes)
        {
            // The log was truncated during the read, which happens only on a follower.
            return ErrorCode.NotLeaderOrFollower;
        }

        batch.Advance(info.FirstBatchBytes);
        return ErrorCode.None;
    }

    /// <returns>The records of a compressed batch; null for any other.</returns>
    /// <exception cref="InvalidDataException">The records cannot be decompressed.</exception>
    public static PooledBytes? Unpack(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (header.Codec == CompressionCodec.None || header.RecordCount == 0)
        {
            return null;
        }

        var section = batch[RecordBatchHeader.Size..];
        if (!Compression.TryDecompress(
            header.Codec, section, Compression.MaxDecompressedBound, out var records, out var reason))
        {
            throw new InvalidDataException($"The batch at offset {header.BaseOffset} cannot be unpacked: {reason}");
        }

        return records;
    }

    /// <inheritdoc cref="KeyTable.AppendIdOf"/>
    public static ReadOnlySpan<byte> AppendIdOf(scoped in RecordView record) => KeyTable.AppendIdOf(record);

    /// <summary>From this offset on, no cleaner has changed the log or is changing it.</summary>
    internal static long GetFirstUncompactedOffset(Log log)
    {
        var compactedOffset = log.Compaction.CompactedOffset;
        var isCompacted = log.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact);
        var cleanableEndOffset = isCompacted ? log.Segments.Active.BaseOffset : 0;
        return Math.Max(compactedOffset, cleanableEndOffset);
    }

    private static bool IsIntactBatchOfEntry(ReadOnlySpan<byte> bytes, in KeyEntry entry)
    {
        if (RecordBatchHeader.TryRead(bytes, out var header) != ErrorCode.None)
        {
            return false;
        }

        return header.SizeInBytes == bytes.Length
            && header.BaseOffset + entry.OffsetDelta == entry.Offset
            && RecordBatchHeader.ComputeCrc(bytes) == header.Crc;
    }

    private static bool TryReadAtHintedPosition(Log log, in KeyEntry entry, PooledBytes batch)
    {
        var segments = log.Segments.All;
        if (entry.Position == KeyEntry.NoPosition
            || entry.Offset < Math.Max(log.LogStartOffset, GetFirstUncompactedOffset(log)))
        {
            return false;
        }

        if (log.Failure is not null || entry.Offset < segments[0].BaseOffset)
        {
            return false;
        }

        var segment = segments[LogSegments.FindFloorIndex(segments, entry.Offset)];
        if (!segment.TryAcquire())
        {
            return false;
        }

        try
        {
            var bytes = batch.Free(entry.BatchBytes)[..entry.BatchBytes];
            var bytesRead = segment.File.Read(entry.Position, bytes);
            if (bytesRead != bytes.Length || !IsIntactBatchOfEntry(bytes, entry))
            {
                return false;
            }

            batch.Advance(bytes.Length);
            return true;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw log.Segments.Folder.Fail(error);
        }
        finally
        {
            log.Segments.Release(segment);
        }
    }
}
