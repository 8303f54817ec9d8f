using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Decides which records of a batch are kept, and rewrites the batch if some are removed.</summary>
/// <remarks>
/// A batch always keeps its base offset, last offset, sequences and leader epoch. The first pass that sees a tombstone, or the marker of a
/// transaction without records, writes the delete horizon into the batch, in place of the base timestamp (KIP-534). That is the time from which they
/// may be removed. So both stay for <c>delete.retention.ms</c>, and a consumer that reads the whole log within that time sees every deletion.
/// </remarks>
/// <param name="purgesBelow">From this offset on, tombstones and markers are kept regardless of their age.</param>
/// <param name="purgedBefore">The log's <see cref="Log.PurgedOffset"/> when the pass began.</param>
internal sealed class BatchCleaner(
    OffsetMap map, CleanerTransactions transactions, LastBatches lastBatches, long nowMs, long deleteRetentionMs, long purgesBelow,
    long purgedBefore) : IDisposable
{
    private readonly PooledBytes _records = new(64 << 10);
    private readonly PooledBytes _output = new(64 << 10);
    private readonly long _horizon = deleteRetentionMs > long.MaxValue - nowMs ? long.MaxValue : nowMs + deleteRetentionMs;

    /// <summary>Whether tombstones never expire. Markers still do.</summary>
    public bool KeepsTombstones { get; init; }

    /// <summary>The offset after the last expired tombstone or marker that was removed; 0 if none was.</summary>
    public long PurgedOffset { get; private set; }

    /// <param name="keepsPlace">Keep the batch even if it has no records left.</param>
    /// <param name="abortion">The aborted transaction that the batch ends, if any, for the transaction index.</param>
    /// <returns>The cleaned batch, valid until the next call; empty if the batch is removed.</returns>
    /// <exception cref="InvalidDataException">The records cannot be read.</exception>
    public ReadOnlySpan<byte> Clean(in RecordBatchHeader header, ReadOnlySpan<byte> batch, bool keepsPlace, out AbortedTransaction? abortion)
    {
        abortion = null;
        if (header.RecordCount == 0) return WithoutRecords(header, keepsPlace);
        if (header.IsControl) return CleanMarker(header, batch, keepsPlace, out abortion);
        transactions.OnRecords(header);
        if (transactions.IsAborted(header)) return WithoutRecords(header, keepsPlace);
        // Keep batches above the range of the map: their records may be newer than those in the map.
        if (header.BaseOffset > map.LatestOffset) return batch;
        var section = batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None) return CleanRecords(header, batch, section, keepsPlace);
        if (!Compression.TryDecompress(header.Codec, section, Compression.MaxDecompressedBound, out var unpacked, out var reason))
        {
            throw new InvalidDataException(reason);
        }
        using (unpacked) return CleanRecords(header, batch, unpacked!.Span, keepsPlace);
    }

    public void Dispose()
    {
        _records.Dispose();
        _output.Dispose();
    }

    private bool MayPurge(in RecordBatchHeader header) =>
        header.HasDeleteHorizon && nowMs >= header.BaseTimestamp && header.LastOffset < purgesBelow;

    private ReadOnlySpan<byte> CleanMarker(
        scoped in RecordBatchHeader header, ReadOnlySpan<byte> batch, bool keepsPlace, out AbortedTransaction? abortion)
    {
        abortion = null;
        if (!EndTransactionMarker.TryRead(batch, out _)) return batch;
        if (transactions.OnMarker(header, out abortion) || lastBatches.Contains(header)) return batch;
        // Removing a marker must raise the purged offset, because only then does a copy of the log notice the removal. A marker may outlive later
        // tombstones, and a copy that has adopted their purged offset may hold records of the marker's transaction.
        if (MayPurge(header) && purgedBefore < purgesBelow)
        {
            PurgedOffset = Math.Max(header.NextOffset, purgedBefore + 1);
            return WithoutRecords(header, keepsPlace);
        }
        if (header.HasDeleteHorizon) return batch;
        CopyRecords(batch[RecordBatchHeader.Size..], header.BaseTimestamp - _horizon);
        return Write(header, header.RecordCount, header.MaxTimestamp, hasHorizon: true);
    }

    private ReadOnlySpan<byte> CleanRecords(scoped in RecordBatchHeader header, ReadOnlySpan<byte> batch, ReadOnlySpan<byte> section, bool keepsPlace)
    {
        var tombstonesStay = KeepsTombstones || !MayPurge(header);
        var kept = 0;
        var latest = (long)RecordBatchHeader.None;
        var hasNewTombstone = false;
        var from = 0;
        var reader = new RecordReader(section);
        _records.Clear();
        for (var at = 0; reader.TryRead(out var record); at = reader.Position)
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            var isMapped = offset <= map.LatestOffset;
            // Records without a key are removed. They were written before the topic became compacted.
            var stays = !isMapped || (record.HasKey && offset >= map.OffsetOf(record.Key));
            if (stays && isMapped && !record.HasValue && !tombstonesStay)
            {
                stays = false;
                PurgedOffset = Math.Max(PurgedOffset, offset + 1);
            }

            if (stays)
            {
                kept++;
                latest = Math.Max(latest, header.BaseTimestamp + record.TimestampDelta);
                hasNewTombstone |= isMapped && !record.HasValue;
            }
            // Consecutive kept records are copied in one step.
            if (!stays)
            {
                _records.Append(section[from..at]);
                from = reader.Position;
            }
            else if (reader.AtEnd && from > 0)
            {
                _records.Append(section[from..]);
            }
        }
        if (reader.Failed) throw new InvalidDataException("a malformed record");
        if (kept == 0) return WithoutRecords(header, keepsPlace);
        var setsHorizon = hasNewTombstone && !KeepsTombstones && !header.HasDeleteHorizon;
        var isWhole = from == 0;
        if (isWhole && !setsHorizon) return batch;
        if (setsHorizon) CopyRecords(isWhole ? section : _records.Span.ToArray(), header.BaseTimestamp - _horizon);
        if (header.TimestampType == TimestampType.LogAppendTime) latest = header.MaxTimestamp;
        return Write(header, kept, latest, header.HasDeleteHorizon || setsHorizon);
    }

    /// <summary>Copies records and shifts their timestamp deltas, for a batch whose base timestamp changes.</summary>
    private void CopyRecords(ReadOnlySpan<byte> section, long shift)
    {
        _records.Clear();
        var reader = new RecordReader(section);
        for (var start = 0; reader.TryRead(out var record); start = reader.Position)
        {
            var at = start;
            _ = Varint.TryReadInt32(section, ref at, out _);
            var attributes = section[at++];
            _ = Varint.TryReadInt64(section, ref at, out _);
            var rest = section[at..reader.Position];
            var delta = record.TimestampDelta + shift;
            var length = 1 + Varint.SizeOfInt64(delta) + rest.Length;
            var destination = _records.Free(Varint.MaxBytes32 + length);
            var written = Varint.WriteInt32(destination, length);
            destination[written++] = attributes;
            written += Varint.WriteInt64(destination[written..], delta);
            _records.Advance(written);
            _records.Append(rest);
        }
        if (reader.Failed) throw new InvalidDataException("a malformed record");
    }

    private ReadOnlySpan<byte> WithoutRecords(scoped in RecordBatchHeader header, bool keepsPlace)
    {
        var isLast = lastBatches.Contains(header);
        if (isLast && !header.IsControl) transactions.OnRecords(header);
        if (!isLast && !keepsPlace) return default;
        var empty = header with
        {
            Attributes = (short)(header.Attributes & ~(RecordBatchHeader.CodecMask | RecordBatchHeader.DeleteHorizonBit)),
            BaseTimestamp = header.MaxTimestamp,
        };
        if (!isLast)
        {
            // This batch is kept only for its offsets. Clear its producer, because a transactional batch would keep its marker from being removed.
            empty = empty with
            {
                Attributes = (short)(header.Attributes & RecordBatchHeader.TimestampTypeBit),
                ProducerId = RecordBatchHeader.None,
                ProducerEpoch = RecordBatchHeader.None,
                BaseSequence = RecordBatchHeader.None,
            };
        }
        return Write(empty, recordCount: 0, header.MaxTimestamp, hasHorizon: false);
    }

    /// <summary>Builds a batch from the header and the records in <see cref="_records"/>.</summary>
    private ReadOnlySpan<byte> Write(scoped in RecordBatchHeader header, int recordCount, long maxTimestamp, bool hasHorizon)
    {
        _output.Clear();
        _output.Free(RecordBatchHeader.Size);
        _output.Advance(RecordBatchHeader.Size);
        if (recordCount > 0) Compression.Compress(header.Codec, Compression.DefaultLevel(header.Codec), _records.Span, _output);
        var batch = _output.Span;
        var written = header with
        {
            BatchLength = batch.Length - RecordBatchHeader.LogOverhead,
            Attributes = hasHorizon ? (short)(header.Attributes | RecordBatchHeader.DeleteHorizonBit) : header.Attributes,
            BaseTimestamp = hasHorizon && !header.HasDeleteHorizon ? _horizon : header.BaseTimestamp,
            MaxTimestamp = maxTimestamp,
            RecordCount = recordCount,
        };
        written.Write(batch);
        BinaryPrimitives.WriteUInt32BigEndian(batch[RecordBatchHeader.CrcAt..], RecordBatchHeader.ComputeCrc(batch));
        return batch;
    }
}
