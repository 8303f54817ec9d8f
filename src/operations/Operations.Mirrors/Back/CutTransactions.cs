using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Finds the transactions that begin before a tail and commit in it. Removing the tail aborts them.</summary>
/// <remarks>
/// Only the source is read. The cutover has aborted the same transactions here, but retention or compaction may have
/// removed every trace of that.
/// </remarks>
internal static class CutTransactions
{
    private const long FirstSearchOffsets = 256;
    private const int SearchGrowth = 4;

    /// <returns>By producer id, the first offsets of these transactions.</returns>
    public static async Task<Dictionary<long, long>> FindStartsAsync(
        PartitionLink source, PartitionTruncation tail, CancellationToken cancellation)
    {
        var starts = new Dictionary<long, long>();
        var producers = await FindCommittingProducersAsync(source, tail, cancellation);

        // Search backwards in growing ranges, until each producer's previous marker is found.
        var end = tail.Offset;
        for (var length = FirstSearchOffsets; producers.Count > 0; length *= SearchGrowth)
        {
            // Retention moves the log's start during a long search.
            var from = Math.Max(await source.ReadStartOffsetAsync(cancellation), end - length);
            if (from >= end)
            {
                break;
            }

            var range = await ScanRangeAsync(source, from, end, cancellation);
            foreach (var (producer, start) in range.OpenAtEnd.Where(open => producers.Contains(open.Key)))
            {
                starts[producer] = start;
            }

            producers.ExceptWith(range.ProducersWithMarker);
            end = from;
        }

        return starts;
    }

    /// <summary>The producers whose first marker in the tail is a commit.</summary>
    private static async Task<HashSet<long>> FindCommittingProducersAsync(
        PartitionLink source, PartitionTruncation tail, CancellationToken cancellation)
    {
        var firstOutcomes = new Dictionary<long, ControlRecordType>();
        var from = Math.Max(await source.ReadStartOffsetAsync(cancellation), tail.Offset);
        await foreach (var batch in source.ReadRangeAsync(from, tail.SavedEndOffset, cancellation))
        {
            if (batch.Outcome is { } outcome)
            {
                firstOutcomes.TryAdd(batch.Header.ProducerId, outcome);
            }
        }

        return [.. firstOutcomes.Keys.Where(producer => firstOutcomes[producer] == ControlRecordType.Commit)];
    }

    private static async Task<ScannedRange> ScanRangeAsync(
        PartitionLink source, long from, long end, CancellationToken cancellation)
    {
        var range = new ScannedRange([], []);
        await foreach (var batch in source.ReadRangeAsync(from, end, cancellation))
        {
            var header = batch.Header;
            if (header.IsControl)
            {
                range.OpenAtEnd.Remove(header.ProducerId);
                range.ProducersWithMarker.Add(header.ProducerId);
            }
            else if (header.IsTransactional)
            {
                range.OpenAtEnd.TryAdd(header.ProducerId, header.BaseOffset);
            }
        }

        return range;
    }

    /// <param name="OpenAtEnd">By producer id, the first offset in the range of a transaction that continues.</param>
    private sealed record ScannedRange(Dictionary<long, long> OpenAtEnd, HashSet<long> ProducersWithMarker);
}
