using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Sharing;

/// <summary>Batches for a share group, from the leader's log or from its tiered storage.</summary>
/// <param name="Batches">Null if there are none now. The caller disposes them.</param>
/// <param name="Aborted">The transactions whose records the group must not see.</param>
internal readonly record struct ShareSlice(
    IRecordsSource? Batches, IReadOnlyList<AbortedTransaction> Aborted, bool IsDamaged = false)
{
    private static ShareSlice None => new(Batches: null, Aborted: []);

    /// <summary>Never waits for the store. The replica's waiters are woken when its records have arrived.</summary>
    public static ShareSlice Read(
        Replica replica, long from, long end, int maxBytes, long maxRecords, bool atLeastOneBatch, bool isReadCommitted)
    {
        var log = replica.Log;
        var localStart = log.LogStartOffset;
        if (from < localStart)
        {
            if (ReadTier(replica, from, localStart, maxBytes, atLeastOneBatch) is { } tiered)
            {
                return isReadCommitted ? tiered : tiered with { Aborted = [] };
            }

            from = localStart;
        }

        var slice = log.ReadWholeBatches(from, end, maxBytes, maxRecords, atLeastOneBatch, out var info);
        if (slice is null || !isReadCommitted)
        {
            return new ShareSlice(slice, [], IsDamaged: info.Error == ErrorCode.CorruptMessage);
        }

        var result = None;
        try
        {
            // If the segment was deleted meanwhile, so was its list of aborted transactions.
            var aborted = log.AbortedTransactions(from, end);
            if (log.FirstSegmentOffset <= info.Start.SegmentBaseOffset)
            {
                result = new ShareSlice(slice, aborted);
            }

            return result;
        }
        finally
        {
            if (result.Batches is null)
            {
                slice.Dispose();
            }
        }
    }

    /// <returns>Null if the next records are in the local log.</returns>
    public static ShareSlice? ReadTier(Replica replica, long from, long localStart, int maxBytes, bool atLeastOneBatch)
    {
        return replica.Tier?.Read(from, localStart, maxBytes, atLeastOneBatch) switch
        {
            { IsBehind: true } => null,
            { Records.IsEmpty: false } read => new ShareSlice(new CachedBatches(read.Records), read.Aborted),
            _ => None,
        };
    }

    private sealed class CachedBatches(ReadOnlyMemory<byte> bytes) : IRecordsSource
    {
        public int Length => bytes.Length;

        public bool IsInMemory => true;

        public int Read(int position, Span<byte> destination)
        {
            var count = Math.Min(destination.Length, bytes.Length - position);
            bytes.Span.Slice(position, count).CopyTo(destination);
            return count;
        }

        public void Dispose()
        {
            // The cache of tiered storage never reuses its memory.
        }
    }
}
