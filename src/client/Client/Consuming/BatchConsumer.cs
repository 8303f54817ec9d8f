using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>
/// Reads raw record batches directly from the fetch buffers, from one partition at a time and without a group. Not
/// thread-safe.
/// </summary>
internal sealed class BatchConsumer(ClusterLink cluster, ConsumerOptions options) : IAsyncDisposable
{
    private readonly ConsumerCore _core = new(cluster, group: null, options);
    private TopicPartition _partition;
    private FetchedRecords? _currentFetch;

    /// <summary>
    /// The offset after the last batch that was returned, or to which the position was reset; -1 while that is unknown.
    /// </summary>
    public long Position => _core.Fetcher.Find(_partition)?.ReturnedOffset ?? -1;

    /// <summary>Reads a partition from an offset on, and no other.</summary>
    public void Seek(TopicPartition partition, long offset)
    {
        Unassign();
        _partition = partition;
        cluster.TrackTopics([partition.Topic]);
        _core.Fetcher.SetPositions([PartitionPosition.At(partition, new CommittedOffset(offset))]);
    }

    /// <summary>Waits for a batch, or for anything else that may have moved <see cref="Position"/>.</summary>
    /// <returns>
    /// The batch header and the decompressed records, which are valid until the next call of any method. The records
    /// are empty if no batch arrived, and for a transaction marker or an aborted batch. The first batch after
    /// <see cref="Seek"/> may begin before the requested offset.
    /// </returns>
    /// <exception cref="UnreadableRecordException">
    /// The batch is corrupt. Call <see cref="Seek"/> to continue reading.
    /// </exception>
    public async ValueTask<(RecordBatchHeader Header, ReadOnlyMemory<byte> Records)> NextAsync(
        CancellationToken cancellation)
    {
        for (var hasWaited = false; ; hasWaited = true)
        {
            cancellation.ThrowIfCancellationRequested();
            _core.ThrowIfDisposed();
            while (_core.NeedsStep)
            {
                await _core.StepAsync(cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
            }

            while (GetOrTakeFetch() is { } current)
            {
                if (!current.Position.IsDropped && current.TryReadBatch(out var header, out var records))
                {
                    current.Position.ReturnedOffset = header.NextOffset;
                    current.Position.ReturnedEpoch = current.LeaderEpoch;
                    current.Position.MarkProcessed();
                    return (header, records);
                }

                ReleaseCurrentFetch();
            }

            if (hasWaited)
            {
                return default;
            }

            await _core.WaitAsync(cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
        }
    }

    public ValueTask DisposeAsync()
    {
        Unassign();
        return _core.DisposeAsync();
    }

    private FetchedRecords? GetOrTakeFetch()
    {
        _currentFetch ??= _core.Fetcher.Take(tellsFailures: true);
        return _currentFetch;
    }

    private void Unassign()
    {
        _core.Fetcher.Drop([.. _core.Fetcher.Positions.Select(position => position.Partition)]);
        ReleaseCurrentFetch();
    }

    private void ReleaseCurrentFetch()
    {
        if (_currentFetch is { } current)
        {
            _currentFetch = null;
            _core.Fetcher.ReleaseRecords(current);
        }
    }
}
