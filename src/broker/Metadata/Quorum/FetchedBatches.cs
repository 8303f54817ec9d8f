using Milena.Model;

namespace Milena.Metadata.Quorum;

/// <summary>Checks what a leader sent before it becomes part of the log.</summary>
public static class FetchedBatches
{
    /// <summary>
    /// Counts the bytes of the whole batches that continue from <paramref name="endOffset"/> without a gap. A partial
    /// last batch is left out.
    /// </summary>
    /// <param name="leaderEpoch">The epoch of the leader that sent the batches. No batch may have a later one.</param>
    /// <returns>False if the bytes cannot come from a valid leader's log. None of them may be used then.</returns>
    public static bool TryCheck(
        ReadOnlySpan<byte> bytes, long endOffset, int lastEpoch, int leaderEpoch, out int wholeBytes)
    {
        wholeBytes = 0;
        while (RecordBatchHeader.TryRead(bytes[wholeBytes..], out var header) == ErrorCode.None
            && header.SizeInBytes <= bytes.Length - wholeBytes)
        {
            var batch = bytes.Slice(wholeBytes, header.SizeInBytes);
            var continuesLog = header.BaseOffset == endOffset && header.LastOffsetDelta >= 0;
            var hasValidEpoch = lastEpoch <= header.LeaderEpoch && header.LeaderEpoch <= leaderEpoch;
            if (!continuesLog || !hasValidEpoch || RecordBatchHeader.ComputeCrc(batch) != header.Crc)
            {
                return false;
            }

            endOffset = header.NextOffset;
            lastEpoch = header.LeaderEpoch;
            wholeBytes += header.SizeInBytes;
        }

        return wholeBytes > 0 || bytes.Length < RecordBatchHeader.Size;
    }
}
