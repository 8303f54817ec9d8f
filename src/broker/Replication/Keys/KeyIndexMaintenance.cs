using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Loads, advances and merges the key indexes of this broker's replicas in the background. Followers keep theirs
/// current too.
/// </summary>
/// <remarks>Without a topic that has an index, there is no timer and no thread.</remarks>
internal sealed class KeyIndexMaintenance(IThreadFactory threads, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>The entries that all indexes together keep in memory, at about 80 bytes each.</summary>
    private const int TotalEntries = 1 << 19;

    // The bounds of one index's share of these entries.
    private const int MinEntries = 1 << 10;
    private const int MaxEntries = 1 << 16;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MergeBackoff = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<Replica, Work> _replicas = new();
    private readonly IDiskThreads _advanceThreads = threads.CreatePool("key-index", maxThreads: 2);

    /// <summary>
    /// Separate from the other threads: a merge can take many seconds, and flushes must not wait for it.
    /// </summary>
    private readonly IDiskThreads _mergeThreads = threads.CreatePool("key-index-merge", maxThreads: 1);
    private readonly CancellationTokenSource _stopped = new();
    private readonly Lock _lock = new();
    private ITimer? _timer;
    private volatile int _flushThresholdEntries = MaxEntries;

    /// <summary>Keeps the replica's index current, until the replica ends or its topic has no index any more.</summary>
    public void Track(Replica replica)
    {
        lock (_lock)
        {
            if (_stopped.IsCancellationRequested || !_replicas.TryAdd(replica, new Work()))
            {
                return;
            }

            _timer ??= time.CreateTimer(_ => MaintainAllIndexes(), null, Interval, Interval);
        }

        _ = AdvanceAsync(replica);
    }

    /// <summary>Starts to bring the index up to date, unless that is under way.</summary>
    /// <returns>
    /// Completes with null when the index has caught up, or with the reason why indexing failed.
    /// </returns>
    public Task<string?> AdvanceAsync(Replica replica)
    {
        if (!_replicas.TryGetValue(replica, out var work))
        {
            return Task.FromResult<string?>(null);
        }

        lock (work.Lock)
        {
            if (work.Advancing.IsCompleted)
            {
                work.Advancing = Task.Run(() => AdvanceAndReportAsync(replica, work));
            }

            return work.Advancing;
        }
    }

    /// <summary>Called after a request has added entries, because entries can pile up between timer ticks.</summary>
    public void FlushIfDue(Replica replica, KeyIndex index)
    {
        if (index.IsFlushDue(_flushThresholdEntries))
        {
            _ = AdvanceAsync(replica);
        }
    }

    /// <summary>Waits for the running disk operations. Call it before the logs are closed.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _stopped.Cancel();
            _timer?.Dispose();
        }
        _advanceThreads.Stop();
        _mergeThreads.Stop();
    }

    /// <returns>
    /// The first offset that the index must cover, and the first one whose entries it keeps. Null while a leader has
    /// not listed its tiered storage.
    /// </returns>
    private static (long Start, long KeepFrom)? GetIndexRange(Replica replica)
    {
        // A follower does not know where the tiered records begin, and needs their entries if it becomes the leader.
        if (replica.Log.Settings.RemoteStorageEnable && !replica.Leadership.IsLeader)
        {
            return (replica.Log.LogStartOffset, KeepFrom: 0);
        }

        var start = replica.StartOffset;
        return start >= 0 ? (start, start) : null;
    }

    private void MaintainAllIndexes()
    {
        _flushThresholdEntries = Math.Clamp(TotalEntries / Math.Max(1, _replicas.Count), MinEntries, MaxEntries);
        foreach (var (replica, work) in _replicas)
        {
            MaintainIndex(replica, work);
        }
    }

    private void MaintainIndex(Replica replica, Work work)
    {
        var log = replica.Log;
        if (replica.Ended.IsCompleted)
        {
            _replicas.TryRemove(replica, out _);
            return;
        }

        if (!log.Settings.KeyIndex)
        {
            // Advancing deletes an index that is turned off.
            _ = AdvanceAsync(replica);
            return;
        }

        if (GetIndexRange(replica) is not { } range)
        {
            return;
        }

        if (log.Keys.NeedsAdvance(range.Start, range.KeepFrom, _flushThresholdEntries))
        {
            _ = AdvanceAsync(replica);
        }
        else
        {
            MergeIfDue(replica, work, range.KeepFrom);
        }
    }

    private async Task<string?> AdvanceAndReportAsync(Replica replica, Work work)
    {
        var failure = await RunCatchingFailureAsync(replica, () => CatchUpOrDeleteIndexAsync(replica, work))
            .ConfigureAwait(false);
        // Only the first failure is logged, because the timer repeats a failed attempt every second.
        if (failure is not null && work.Failure is null)
        {
            ReplicationEvents.KeyIndexBehind(logger, replica.TopicPartition, failure);
        }

        work.Failure = failure;
        return failure;
    }

    private async Task CatchUpOrDeleteIndexAsync(Replica replica, Work work)
    {
        while (replica.Log.Settings.KeyIndex && GetIndexRange(replica) is { } range)
        {
            var log = replica.Log;
            var hasMore = false;
            await _advanceThreads
                .RunAsync(
                    () => hasMore = log.Keys.Advance(
                        range.Start, range.KeepFrom, _flushThresholdEntries, _stopped.Token))
                .ConfigureAwait(false);
            MergeIfDue(replica, work, range.KeepFrom);
            if (!hasMore && !await TryIndexTieredBatchesAsync(replica, log, range.Start).ConfigureAwait(false))
            {
                return;
            }
        }

        if (!replica.Log.Settings.KeyIndex)
        {
            await DeleteIndexAsync(replica).ConfigureAwait(false);
        }
    }

    /// <returns>False if the index needs no batches from tiered storage, or none are available now.</returns>
    private async Task<bool> TryIndexTieredBatchesAsync(Replica replica, Log log, long start)
    {
        var indexEnd = log.Keys.EndOffset;
        var localStart = log.LogStartOffset;
        if (indexEnd < start || indexEnd >= localStart)
        {
            return false;
        }

        var result =
            await TieredBatches.ReadAsync(replica, indexEnd, localStart, int.MaxValue, time).ConfigureAwait(false);
        if (result is not { } batches)
        {
            return false;
        }

        await _advanceThreads.RunAsync(() => log.Keys.AddTiered(indexEnd, batches.Records.Span, emptyUntil: localStart))
            .ConfigureAwait(false);
        return true;
    }

    private async Task DeleteIndexAsync(Replica replica)
    {
        await _advanceThreads.RunAsync(replica.Log.Keys.Delete).ConfigureAwait(false);
        lock (_lock)
        {
            // Check again: the index may have been re-enabled. The actor changes the settings before it calls Track.
            if (!replica.Log.Settings.KeyIndex)
            {
                _replicas.TryRemove(replica, out _);
            }
        }
    }

    private void MergeIfDue(Replica replica, Work work, long keepFrom)
    {
        var index = replica.Log.Keys;
        lock (work.Lock)
        {
            var isBackingOff = work.MergeFailedAt is { } failedAt && time.GetElapsedTime(failedAt) < MergeBackoff;
            if (work.Merging.IsCompleted && !isBackingOff && index.IsMergeDue)
            {
                work.Merging = MergeAsync();
            }
        }

        async Task MergeAsync()
        {
            var failure = await RunCatchingFailureAsync(
                replica,
                () => _mergeThreads.RunAsync(() => index.Merge(keepFrom, _stopped.Token))).ConfigureAwait(false);
            if (failure is null)
            {
                return;
            }

            // Back off, because retrying a merge that ran out of disk space would fill the disk repeatedly.
            work.MergeFailedAt = time.GetTimestamp();
            ReplicationEvents.KeyIndexNotMerged(logger, replica.TopicPartition, failure);
        }
    }

    /// <returns>Null, or why the work failed.</returns>
    private async Task<string?> RunCatchingFailureAsync(Replica replica, Func<Task> work)
    {
        try
        {
            await work().ConfigureAwait(false);
            return null;
        }
        catch (Exception error) when (error is OperationCanceledException or ObjectDisposedException)
        {
            // The node stops, or the log was closed or moved.
            return null;
        }
        catch (Exception error)
        {
            var isExpected = error.IsDiskError() || error is InvalidDataException;
            if (!isExpected)
            {
                ReplicationEvents.KeyIndexFailed(logger, replica.TopicPartition, error);
            }

            return error.Message;
        }
    }

    /// <summary>The background tasks and recent failures of one replica's index.</summary>
    private sealed class Work
    {
        public Lock Lock { get; } = new();
        public Task<string?> Advancing { get; set; } = Task.FromResult<string?>(null);
        public Task Merging { get; set; } = Task.CompletedTask;
        public long? MergeFailedAt { get; set; }
        public string? Failure { get; set; }
    }
}
