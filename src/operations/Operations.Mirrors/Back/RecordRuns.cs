using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Converts a stored batch to batches that a producer may send. Brokers reject produced batches that have offset gaps,
/// a delete horizon or log append time, so the conversion removes these.
/// </summary>
internal static class RecordRuns
{
    /// <summary>
    /// The batch itself if a producer may send it; otherwise one batch for each run of consecutive records, in the same
    /// codec.
    /// </summary>
    /// <exception cref="InvalidDataException">The records cannot be read.</exception>
    public static List<StoredBatch> Split(StoredBatch batch)
    {
        var header = batch.Header;
        var hasAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        var hasGaps = header.RecordCount != header.LastOffsetDelta + 1;
        var needsRewrite = hasGaps || header.HasDeleteHorizon || hasAppendTime;
        if (header.IsControl || !needsRewrite)
        {
            return [batch];
        }

        using var section = DecompressRecords(batch);
        using var records = new PooledBytes(section.Length);
        List<StoredBatch> runs = [];
        var run = header with
        {
            Attributes = (short)(header.Attributes
                & ~(RecordBatchHeader.DeleteHorizonBit | RecordBatchHeader.TimestampTypeBit)),
            RecordCount = 0,
        };
        var reader = new RecordReader(section.Span);
        for (var recordStart = 0; reader.TryRead(out var record); recordStart = reader.Position)
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            var timestamp = hasAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta;
            if (run.RecordCount == 0 || offset != run.NextOffset)
            {
                FinishRun(run, records, runs);
                run = run with
                {
                    BaseOffset = offset,
                    BaseTimestamp = timestamp,
                    MaxTimestamp = timestamp,
                    RecordCount = 0,
                };
            }

            AppendRecord(
                section.Span[recordStart..reader.Position], timestamp - run.BaseTimestamp, run.RecordCount, records);
            run = run with
            {
                LastOffsetDelta = run.RecordCount,
                RecordCount = run.RecordCount + 1,
                MaxTimestamp = Math.Max(run.MaxTimestamp, timestamp),
            };
        }

        FinishRun(run, records, runs);
        if (reader.Failed)
        {
            throw new InvalidDataException($"The batch at offset {header.BaseOffset} has a malformed record.");
        }

        return runs;
    }

    /// <exception cref="InvalidDataException">The records cannot be read.</exception>
    public static PooledBytes DecompressRecords(StoredBatch batch)
    {
        var compressed = batch.Bytes.Span[RecordBatchHeader.Size..];
        if (!Compression.TryDecompress(
            batch.Header.Codec, compressed, Compression.MaxDecompressedBound, out var decompressed, out var reason))
        {
            throw new InvalidDataException($"The batch at offset {batch.Header.BaseOffset} cannot be read: {reason}");
        }

        return decompressed!;
    }

    /// <summary>Copies a record with other deltas. Key, value and headers keep their bytes.</summary>
    private static void AppendRecord(
        ReadOnlySpan<byte> record, long timestampDelta, int offsetDelta, PooledBytes records)
    {
        var position = 0;
        _ = Varint.TryReadInt32(record, ref position, out _); // Skip the length.
        var attributes = record[position++];
        _ = Varint.TryReadInt64(record, ref position, out _); // Skip the old timestamp delta.
        _ = Varint.TryReadInt32(record, ref position, out _); // Skip the old offset delta.
        var rest = record[position..];

        // Write the new length, the attributes (1 byte) and the new deltas, then the key, value and headers.
        var free = records.Free(Varint.MaxBytes32 + 1 + Varint.MaxBytes64 + Varint.MaxBytes32);
        var written = Varint.WriteInt32(
            free, 1 + Varint.SizeOfInt64(timestampDelta) + Varint.SizeOfInt32(offsetDelta) + rest.Length);
        free[written++] = attributes;
        written += Varint.WriteInt64(free[written..], timestampDelta);
        written += Varint.WriteInt32(free[written..], offsetDelta);
        records.Advance(written);
        records.Append(rest);
    }

    /// <summary>Ends a run, unless it is empty. The checksum is set when the batch gets its producer.</summary>
    private static void FinishRun(RecordBatchHeader run, PooledBytes records, List<StoredBatch> runs)
    {
        if (run.RecordCount == 0)
        {
            return;
        }

        using var bytes = new PooledBytes(RecordBatchHeader.Size + records.Length);
        bytes.Advance(RecordBatchHeader.Size);
        Compression.Compress(run.Codec, Compression.DefaultLevel(run.Codec), records.Span, bytes);
        var header = run with { BatchLength = bytes.Length - RecordBatchHeader.LogOverhead };
        header.Write(bytes.Span);
        runs.Add(new StoredBatch(header, bytes.Span.ToArray()));
        records.Clear();
    }
}
