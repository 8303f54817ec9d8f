using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Sharing;

/// <summary>Visits the records of a batch, for the cases in which the broker itself must read them.</summary>
internal static class BatchRecords
{
    public delegate void Visitor(in RecordBatchHeader header, in RecordView record, long offset);

    /// <param name="position">Where the batch begins in the slice.</param>
    /// <returns>False where the batch is damaged.</returns>
    public static bool TryVisit(IRecordsSource slice, int position, in RecordBatchHeader header, Visitor visit)
    {
        using var batch = new PooledBytes(header.SizeInBytes);
        var bytes = batch.Free(header.SizeInBytes)[..header.SizeInBytes];
        if (slice.Read(position, bytes) < header.SizeInBytes)
        {
            return false;
        }

        ReadOnlySpan<byte> records = bytes[RecordBatchHeader.Size..];
        PooledBytes? decompressed = null;
        try
        {
            if (header.Codec != CompressionCodec.None && header.RecordCount > 0)
            {
                if (!Compression.TryDecompress(
                    header.Codec, records, Compression.DecompressedBound(records.Length), out decompressed, out _))
                {
                    return false;
                }

                records = decompressed!.Memory.Span;
            }

            var reader = new RecordReader(records);
            while (reader.TryRead(out var record))
            {
                visit(header, record, header.BaseOffset + record.OffsetDelta);
            }

            return !reader.Failed;
        }
        finally
        {
            decompressed?.Dispose();
        }
    }
}
