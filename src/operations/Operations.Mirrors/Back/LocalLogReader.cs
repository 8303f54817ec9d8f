using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Reads a local partition sequentially. Returns transaction markers, and data batches split into runs of consecutive
/// offsets so that a producer can send them.
/// </summary>
/// <param name="start">The log start offset.</param>
internal sealed class LocalLogReader(PartitionLink link, long start, long stableEnd)
{
    private readonly Queue<StoredBatch> _fetched = [];
    private readonly List<StoredBatch> _unpacked = [];
    private long _nextFetchOffset = start;

    /// <summary>The last stable offset when the round began.</summary>
    public long StableEnd => stableEnd;

    /// <summary>
    /// Returns the batch that contains the offset, or the next batch if compaction or retention removed that offset.
    /// The offset must not decrease between calls.
    /// </summary>
    /// <returns>Null at the last stable offset.</returns>
    public async Task<StoredBatch?> ReadBatchFromAsync(long offset, CancellationToken cancellation)
    {
        while (true)
        {
            _unpacked.RemoveAll(batch => batch.Header.NextOffset <= offset);
            if (_unpacked.Count > 0)
            {
                return _unpacked[0];
            }

            if (TryUnpackNextBatch())
            {
                continue;
            }

            var batches = await link.FetchStableAsync(Math.Max(_nextFetchOffset, offset), cancellation);
            if (batches.Count == 0)
            {
                return null;
            }

            batches.ForEach(_fetched.Enqueue);
            _nextFetchOffset = batches[^1].Header.NextOffset;
        }
    }

    /// <summary>
    /// Returns the batch last returned by <see cref="ReadBatchFromAsync"/>, then the later batches already fetched.
    /// </summary>
    public IEnumerable<StoredBatch> GetBufferedBatches()
    {
        for (var index = 0; index < _unpacked.Count || TryUnpackNextBatch(); index++)
        {
            yield return _unpacked[index];
        }
    }

    /// <summary>
    /// Reads a range, and tells how many of its offsets compaction has removed, and the size of its largest batch.
    /// </summary>
    public async Task<(long Missing, int LargestBytes)> SurveyAsync(long from, long end, CancellationToken cancellation)
    {
        from = Math.Max(from, _nextFetchOffset);
        var missing = 0L;
        var largest = 0;
        while (from < end && await ReadBatchFromAsync(from, cancellation) is { Header: var header })
        {
            missing += Math.Clamp(header.BaseOffset, from, end) - from;
            from = header.NextOffset;
            largest = Math.Max(largest, header.SizeInBytes);
        }

        return (missing, largest);
    }

    /// <returns>False if no fetched batch with records is left.</returns>
    private bool TryUnpackNextBatch()
    {
        while (_fetched.TryDequeue(out var batch))
        {
            if (batch.Header.RecordCount > 0)
            {
                _unpacked.AddRange(RecordRuns.Split(batch).Select(run => run with { IsAborted = batch.IsAborted }));
                return true;
            }
        }

        return false;
    }
}
