using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Reconstructs the transaction markers of a lost offset range from the transaction indexes and the producer state.
/// </summary>
/// <remarks>
/// Consumers skip a producer's records from an aborted transaction's first offset until its marker, so a lost abort
/// marker would hide later commits. A lost commit marker would join its transaction to the producer's next one when the
/// log is replayed.
/// </remarks>
internal static class LostMarkers
{
    /// <param name="before">The producers' state at <paramref name="from"/>.</param>
    /// <returns>In the order of their offsets. Null if a transaction index is damaged too.</returns>
    public static SortedList<long, (long ProducerId, ControlRecordType Type)>? Reconstruct(
        Log log, ProducerStates before, long from, long to)
    {
        var markers = new SortedList<long, (long, ControlRecordType)>();
        var segments = log.Segments.All;
        var firstSegmentIndex = Math.Max(0, Array.FindLastIndex(segments, segment => segment.BaseOffset <= from));
        if (!segments.Skip(firstSegmentIndex).All(segment => segment.Transactions.Verify()))
        {
            return null;
        }

        // Read the producers before the aborted transactions. A transaction that is aborted in between then counts as
        // open or as aborted, and never as committed.
        var currentProducers = log.DescribeProducers().ToDictionary(producer => producer.ProducerId);
        var aborted = log.AbortedTransactions(from, long.MaxValue);
        foreach (var entry in aborted.Where(entry => entry.LastOffset < to))
        {
            markers[entry.LastOffset] = (entry.ProducerId, ControlRecordType.Abort);
        }

        var offset = from;
        foreach (var producerId in FindCommittedProducers(before, from, currentProducers, aborted))
        {
            while (markers.ContainsKey(offset))
            {
                offset++;
            }

            if (offset < to)
            {
                markers[offset] = (producerId, ControlRecordType.Commit);
            }
        }
        return markers;
    }

    /// <summary>
    /// The producers whose transaction was open at the offset, and is neither aborted nor still open.
    /// </summary>
    /// <remarks>
    /// If a transaction was committed after the lost range, an extra commit marker only splits it. The range may have
    /// too few offsets for all markers, so the transactions that would otherwise be aborted or stay open come first.
    /// </remarks>
    private static IEnumerable<long> FindCommittedProducers(
        ProducerStates before,
        long offset,
        Dictionary<long, ProducerDescription> currentProducers,
        ImmutableArray<AbortedTransaction> aborted)
    {
        var nextAbortedOffsets = aborted
            .GroupBy(entry => entry.ProducerId)
            .ToDictionary(group => group.Key, group => group.Min(entry => entry.FirstOffset));

        return before.Producers.Values
            .Where(producer => producer.InTransaction && !IsAborted(producer) && !IsStillOpen(producer))
            .OrderBy(GetNextAbortedOffset)
            .ThenBy(FindLastTimestamp)
            .Select(producer => producer.ProducerId);

        long GetNextAbortedOffset(ProducerState producer) =>
            nextAbortedOffsets.GetValueOrDefault(producer.ProducerId, long.MaxValue);

        bool IsAborted(ProducerState producer) => GetNextAbortedOffset(producer) <= producer.TransactionFirstOffset;

        bool IsStillOpen(ProducerState producer) =>
            currentProducers.TryGetValue(producer.ProducerId, out var current)
            && current.TransactionFirstOffset >= 0
            && current.TransactionFirstOffset < offset;

        long? FindLastTimestamp(ProducerState producer) =>
            currentProducers.TryGetValue(producer.ProducerId, out var current) ? current.LastTimestamp : null;
    }
}
