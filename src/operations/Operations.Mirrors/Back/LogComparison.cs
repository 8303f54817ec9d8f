using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Compares both clusters' copies of a partition just below an offset up to which they should agree.</summary>
internal sealed class LogComparison(PartitionLink source, PartitionLink own, FailbackPass pass)
{
    /// <summary>How many markers are passed in the search for the source's last records.</summary>
    private const int MaxSkippedBatches = 16;

    private long SourceStart => pass.Source.GetStartOffset(source.Name);

    /// <summary>The lowest offset that both clusters still have.</summary>
    private long First => Math.Max(SourceStart, pass.Local.GetStartOffset(own.Name));

    /// <summary>Whether the source's last batch of records below an offset has the records that are here.</summary>
    /// <remarks>A log that has lost its end has other records from there on, so the last batch shows a loss.</remarks>
    public async Task<bool> HaveSameLastRecordsAsync(long end, CancellationToken cancellation)
    {
        for (var offset = end - 1; offset >= Math.Max(First, end - MaxSkippedBatches); offset--)
        {
            if (await source.FindBatchAtAsync(offset, cancellation) is { Header.IsControl: false } sourceBatch)
            {
                return await own.FindBatchAtAsync(offset, cancellation) is not { } localBatch
                    || BatchComparison.HaveSameRecords(sourceBatch, localBatch);
            }
        }

        return true;
    }

    /// <summary>
    /// Finds the first of the abort markers just before the cutover offset that the source lacks. A forced cutover may
    /// have aborted a transaction that the source continued.
    /// </summary>
    /// <param name="isForced">
    /// Whether the cutover was forced, and so may have written the markers itself. An offset that the source has
    /// compacted away then counts as a mismatch, because its content is unknown.
    /// </param>
    /// <returns>An offset below which both logs have ended the same transactions; null if the source has all.</returns>
    public async Task<long?> FindMissingAbortAsync(
        long switchOffset, long sourceEnd, bool isForced, CancellationToken cancellation)
    {
        var markers = await ReadAbortMarkersBeforeAsync(switchOffset, cancellation);
        var unmatchedProducers = markers.ConvertAll(marker => marker.ProducerId);
        var abortedInOneLog = new HashSet<long>();
        var commonEnd = switchOffset;
        foreach (var marker in markers)
        {
            if (abortedInOneLog.Count == 0)
            {
                commonEnd = marker.BaseOffset;
            }

            if (marker.BaseOffset >= sourceEnd)
            {
                return commonEnd;
            }

            var sourceBatch = await source.FindBatchAtAsync(marker.BaseOffset, cancellation);
            if (sourceBatch is not { Outcome: ControlRecordType.Abort } sourceMarker)
            {
                if (isForced || sourceBatch?.Header.RecordCount > 0)
                {
                    return commonEnd;
                }

                continue;
            }

            // The markers may come in any order. One that an earlier failback has replayed has another producer at the
            // source, which does not know ours.
            if (unmatchedProducers.Remove(sourceMarker.Header.ProducerId))
            {
                abortedInOneLog.SymmetricExceptWith([marker.ProducerId]);
                abortedInOneLog.SymmetricExceptWith([sourceMarker.Header.ProducerId]);
            }
            else if (isForced && await HasBegunAtSourceAsync(marker, cancellation))
            {
                return commonEnd;
            }
        }

        return null;
    }

    /// <summary>Whether the transaction that a local marker aborts has its own producer at the source.</summary>
    /// <remarks>The source forgets idle producers, and deletes old records, so either evidence counts.</remarks>
    private async Task<bool> HasBegunAtSourceAsync(RecordBatchHeader marker, CancellationToken cancellation)
    {
        var starts = await own.FindAbortedTransactionsAtAsync(marker.BaseOffset, cancellation);
        if (starts.TryGetValue(marker.ProducerId, out var start) && start >= SourceStart)
        {
            var firstBatch = await source.FindBatchAtAsync(start, cancellation);
            if (firstBatch?.Header.ProducerId == marker.ProducerId)
            {
                return true;
            }
        }

        return await source.KnowsProducerAsync(marker.ProducerId, cancellation);
    }

    private async Task<List<RecordBatchHeader>> ReadAbortMarkersBeforeAsync(long end, CancellationToken cancellation)
    {
        List<RecordBatchHeader> markers = [];
        for (var offset = end - 1; offset >= First; offset--)
        {
            if (await own.FindBatchAtAsync(offset, cancellation) is not { Outcome: ControlRecordType.Abort } marker)
            {
                break;
            }

            markers.Add(marker.Header);
        }

        markers.Reverse();
        return markers;
    }
}
