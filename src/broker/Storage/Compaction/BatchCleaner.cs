using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Decides which records of a batch are kept, and rewrites the batch if some are removed.</summary>
/// <remarks>
/// A batch always keeps its base offset, last offset, sequences and leader epoch. The first pass that sees a tombstone,
/// or the marker of a transaction without records, writes the delete horizon into the batch, in place of the base
/// timestamp (KIP-534). That is the time from which they may be removed. So both stay for <c>delete.retention.ms</c>,
/// and a consumer that reads the whole log within that time sees every deletion.
/// </remarks>
/// <param name="purgesBelow">From this offset on, tombstones and markers are kept regardless of their age.</param>
/// <param name="purgedBefore">The log's <see cref="LogCompaction.PurgedOffset"/> when the pass began.</param>
internal sealed class BatchCleaner(
    OffsetMap map,
    CleanerTransactions transactions,
    LastBatches lastBatches,
    long nowMs,
    long deleteRetentionMs,
    long purgesBelow,
    long purgedBefore) : IDisposable
{
    private readonly PooledBytes _keptRecords = new(64 << 10);
    private readonly PooledBytes _output = new(64 << 10);
    private readonly long _deleteHorizonMs = deleteRetentionMs > long.MaxValue - nowMs
        ? long.MaxValue
        : nowMs + deleteRetentionMs;

    /// <summary>Delete horizons up to this time have passed.</summary>
    public required long ExpiryNowMs { get; init; }

    /// <summary>Whether tombstones never expire. Markers and <see cref="RetiredKeys"/> still do.</summary>
    public bool KeepsTombstones { get; init; }

    /// <summary>The offset after the last expired tombstone or marker that was removed; 0 if none was.</summary>
    public long PurgedOffset { get; private set; }

    /// <param name="keepsIfEmpty">Keep the batch even if it has no records left.</param>
    /// <param name="abortedTransaction">
    /// The aborted transaction that the batch ends, if any, for the transaction index.
    /// </param>
    /// <returns>The cleaned batch, valid until the next call; empty if the batch is removed.</returns>
    /// <exception cref="InvalidDataException">The records cannot be read.</exception>
    public ReadOnlySpan<byte> Clean(
        in RecordBatchHeader header,
        ReadOnlySpan<byte> batch,
        bool keepsIfEmpty,
        out AbortedTransaction? abortedTransaction)
    {
        abortedTransaction = null;
        if (header.RecordCount == 0)
        {
            return DropAllRecords(header, keepsIfEmpty);
        }

        if (header.IsControl)
        {
            return CleanMarker(header, batch, keepsIfEmpty, out abortedTransaction);
        }

        transactions.OnRecords(header);
        if (transactions.IsAborted(header))
        {
            return DropAllRecords(header, keepsIfEmpty);
        }

        // Keep batches above the range of the map: their records may be newer than those in the map.
        if (header.BaseOffset > map.LatestOffset)
        {
            return batch;
        }

        var records = batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None)
        {
            return CleanRecords(header, batch, records, keepsIfEmpty);
        }

        if (!Compression.TryDecompress(
            header.Codec, records, Compression.MaxDecompressedBound, out var decompressed, out var reason))
        {
            throw new InvalidDataException(reason);
        }
        using (decompressed) return CleanRecords(header, batch, decompressed!.Span, keepsIfEmpty);
    }

    public void Dispose()
    {
        _keptRecords.Dispose();
        _output.Dispose();
    }

    private bool CanPurge(in RecordBatchHeader header) =>
        header.HasDeleteHorizon && ExpiryNowMs >= header.BaseTimestamp && header.LastOffset < purgesBelow;

    private ReadOnlySpan<byte> CleanMarker(
        scoped in RecordBatchHeader header,
        ReadOnlySpan<byte> batch,
        bool keepsIfEmpty,
        out AbortedTransaction? abortedTransaction)
    {
        abortedTransaction = null;
        if (!EndTransactionMarker.TryRead(batch, out _))
        {
            return batch;
        }

        var hasTransactionRecords = transactions.OnMarker(header, out abortedTransaction);
        if (hasTransactionRecords || lastBatches.Contains(header))
        {
            return batch;
        }

        // Removing a marker must raise the purged offset, because that is how followers and other copies notice the
        // removal. The offset may already be past the marker, since a marker can outlive later tombstones, while a copy
        // still holds records of the marker's transaction. So raise it by at least one.
        if (CanPurge(header) && purgedBefore < purgesBelow)
        {
            PurgedOffset = Math.Max(header.NextOffset, purgedBefore + 1);
            return DropAllRecords(header, keepsIfEmpty);
        }
        if (header.HasDeleteHorizon)
        {
            return batch;
        }

        CopyWithShiftedTimestamps(batch[RecordBatchHeader.Size..], header.BaseTimestamp - _deleteHorizonMs);
        return BuildBatch(header, header.RecordCount, header.MaxTimestamp, hasHorizon: true);
    }

    private ReadOnlySpan<byte> CleanRecords(
        scoped in RecordBatchHeader header, ReadOnlySpan<byte> batch, ReadOnlySpan<byte> records, bool keepsIfEmpty)
    {
        var kept = FilterRecords(header, records);
        if (kept.Count == 0)
        {
            return DropAllRecords(header, keepsIfEmpty);
        }

        var setsHorizon = kept.HasExpiringTombstone && !header.HasDeleteHorizon;
        if (kept.IsWholeBatch && !setsHorizon)
        {
            return batch;
        }

        if (setsHorizon)
        {
            // The kept records need a copy, because the shifted ones are written to the same buffer.
            var source = kept.IsWholeBatch ? records : _keptRecords.Span.ToArray();
            CopyWithShiftedTimestamps(source, header.BaseTimestamp - _deleteHorizonMs);
        }

        var maxTimestamp = header.TimestampType == TimestampType.LogAppendTime
            ? header.MaxTimestamp
            : kept.MaxTimestamp;
        return BuildBatch(header, kept.Count, maxTimestamp, hasHorizon: header.HasDeleteHorizon || setsHorizon);
    }

    /// <summary>Copies the records that are kept to <see cref="_keptRecords"/>, unless all of them are kept.</summary>
    private KeptRecords FilterRecords(in RecordBatchHeader header, ReadOnlySpan<byte> records)
    {
        var purgesTombstones = CanPurge(header);
        var keptCount = 0;
        var maxTimestamp = (long)RecordBatchHeader.None;
        var hasExpiringTombstone = false;
        // Consecutive kept records are copied in one step. This is the position of the first one not yet copied.
        var runStart = 0;
        var reader = new RecordReader(records);
        _keptRecords.Clear();
        for (var recordStart = 0; reader.TryRead(out var record); recordStart = reader.Position)
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            var isMapped = offset <= map.LatestOffset;
            var isExpiringTombstone = isMapped && CanExpire(record);
            var isKept = !isMapped || IsLatestOfKey(record, offset);
            if (isKept && isExpiringTombstone && purgesTombstones)
            {
                isKept = false;
                PurgedOffset = Math.Max(PurgedOffset, offset + 1);
            }

            if (!isKept)
            {
                _keptRecords.Append(records[runStart..recordStart]);
                runStart = reader.Position;
                continue;
            }

            keptCount++;
            maxTimestamp = Math.Max(maxTimestamp, header.BaseTimestamp + record.TimestampDelta);
            hasExpiringTombstone |= isExpiringTombstone;
            if (reader.AtEnd && runStart > 0)
            {
                _keptRecords.Append(records[runStart..]);
            }
        }

        if (reader.Failed)
        {
            throw new InvalidDataException("a malformed record");
        }

        return new KeptRecords(keptCount, maxTimestamp, hasExpiringTombstone, IsWholeBatch: runStart == 0);
    }

    private bool CanExpire(in RecordView record) =>
        KeepsTombstones ? RetiredKeys.IsRetiredBy(record) : !record.HasValue;

    /// <summary>False for a record without a key, which was written before the topic became compacted.</summary>
    private bool IsLatestOfKey(in RecordView record, long offset) =>
        record.HasKey && offset >= map.GetOffset(record.Key);

    /// <summary>Copies records and shifts their timestamp deltas, for a batch whose base timestamp changes.</summary>
    /// <remarks>
    /// <code>
    /// length          varint   rewritten
    /// attributes      1 byte   copied
    /// timestampDelta  varlong  rewritten
    /// other fields             copied
    /// </code>
    /// </remarks>
    private void CopyWithShiftedTimestamps(ReadOnlySpan<byte> records, long shiftMs)
    {
        _keptRecords.Clear();
        var reader = new RecordReader(records);
        for (var start = 0; reader.TryRead(out var record); start = reader.Position)
        {
            var position = start;
            _ = Varint.TryReadInt32(records, ref position, out _);
            var attributes = records[position++];
            _ = Varint.TryReadInt64(records, ref position, out _);
            var otherFields = records[position..reader.Position];
            var timestampDelta = record.TimestampDelta + shiftMs;
            var length = 1 + Varint.SizeOfInt64(timestampDelta) + otherFields.Length;
            var destination = _keptRecords.Free(Varint.MaxBytes32 + length);
            var written = Varint.WriteInt32(destination, length);
            destination[written++] = attributes;
            written += Varint.WriteInt64(destination[written..], timestampDelta);
            _keptRecords.Advance(written);
            _keptRecords.Append(otherFields);
        }
        if (reader.Failed)
        {
            throw new InvalidDataException("a malformed record");
        }
    }

    private ReadOnlySpan<byte> DropAllRecords(scoped in RecordBatchHeader header, bool keepsIfEmpty)
    {
        var isLastOfProducer = lastBatches.Contains(header);
        if (isLastOfProducer && !header.IsControl)
        {
            transactions.OnRecords(header);
        }

        if (!isLastOfProducer && !keepsIfEmpty)
        {
            return default;
        }

        var empty = header with
        {
            Attributes = (short)(header.Attributes
                & ~(RecordBatchHeader.CodecMask | RecordBatchHeader.DeleteHorizonBit)),
            BaseTimestamp = header.MaxTimestamp,
        };
        if (!isLastOfProducer)
        {
            // This batch is kept only for its offsets. Clear its producer, because a transactional batch would keep its
            // marker from being removed.
            empty = empty with
            {
                Attributes = (short)(header.Attributes & RecordBatchHeader.TimestampTypeBit),
                ProducerId = RecordBatchHeader.None,
                ProducerEpoch = RecordBatchHeader.None,
                BaseSequence = RecordBatchHeader.None,
            };
        }
        return BuildBatch(empty, recordCount: 0, header.MaxTimestamp, hasHorizon: false);
    }

    /// <summary>Builds a batch from the header and the records in <see cref="_keptRecords"/>.</summary>
    private ReadOnlySpan<byte> BuildBatch(
        scoped in RecordBatchHeader header, int recordCount, long maxTimestamp, bool hasHorizon)
    {
        _output.Clear();
        _output.Free(RecordBatchHeader.Size);
        _output.Advance(RecordBatchHeader.Size);
        if (recordCount > 0)
        {
            Compression.Compress(header.Codec, Compression.DefaultLevel(header.Codec), _keptRecords.Span, _output);
        }

        var batch = _output.Span;
        var newHeader = header with
        {
            BatchLength = batch.Length - RecordBatchHeader.LogOverhead,
            MaxTimestamp = maxTimestamp,
            RecordCount = recordCount,
        };
        if (hasHorizon && !header.HasDeleteHorizon)
        {
            newHeader = newHeader with
            {
                Attributes = (short)(header.Attributes | RecordBatchHeader.DeleteHorizonBit),
                BaseTimestamp = _deleteHorizonMs,
            };
        }

        newHeader.Write(batch);
        BinaryPrimitives.WriteUInt32BigEndian(batch[RecordBatchHeader.CrcAt..], RecordBatchHeader.ComputeCrc(batch));
        return batch;
    }

    /// <param name="HasExpiringTombstone">Whether a kept tombstone in the offset map's range can expire.</param>
    private readonly record struct KeptRecords(
        int Count, long MaxTimestamp, bool HasExpiringTombstone, bool IsWholeBatch);
}
