using Milena.Model;

namespace Milena.Mirroring;

/// <summary>A summary of the batch headers in one partition's part of a fetch response. No record is decoded.</summary>
/// <param name="Bytes">The total size of the complete batches. The source may truncate the last batch to fit.</param>
/// <param name="First">The header of the first batch; null if there is no complete batch.</param>
/// <param name="HasGaps">
/// Whether compaction has removed records at offsets that the local log does not have yet.
/// </param>
/// <param name="Fault">
/// Why the bytes after the complete batches are invalid; null if they may be a truncated batch.
/// </param>
internal readonly record struct FetchedBatches(int Bytes, RecordBatchHeader? First, bool HasGaps, string? Fault)
{
    /// <param name="nextOffset">The first offset that the local log does not have yet.</param>
    public static FetchedBatches ScanHeaders(ReadOnlySpan<byte> bytes, long nextOffset)
    {
        var summary = default(FetchedBatches);
        while (bytes.Length > RecordBatchHeader.MagicAt)
        {
            if (bytes[RecordBatchHeader.MagicAt] < RecordBatchHeader.CurrentMagic)
            {
                return summary with
                {
                    Fault = $"The source stores offset {nextOffset} in the format of Kafka before 0.11, which Milena does not keep.",
                };
            }

            if (RecordBatchHeader.TryRead(bytes, out var header) != ErrorCode.None)
            {
                if (bytes.Length < RecordBatchHeader.Size)
                {
                    break;
                }

                return summary with { Fault = $"The source sends no batch for offset {nextOffset}." };
            }

            if (header.SizeInBytes > bytes.Length)
            {
                break;
            }

            var skipsOffsets = header.BaseOffset > nextOffset || header.RecordCount <= header.LastOffsetDelta;
            var hasGap = header.NextOffset > nextOffset && skipsOffsets;
            summary = new FetchedBatches(
                Bytes: summary.Bytes + header.SizeInBytes,
                First: summary.First ?? header,
                HasGaps: summary.HasGaps || hasGap,
                Fault: null);
            nextOffset = header.NextOffset;
            bytes = bytes[header.SizeInBytes..];
        }

        return summary;
    }
}
