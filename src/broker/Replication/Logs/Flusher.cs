using System.Collections.Concurrent;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Flushes the logs of one log directory. A sync can take very long, and must not block an actor or a pool thread.
/// </summary>
/// <remarks>
/// Appends go on during a flush, and the next flush covers all of them (group commit). Small appends of all logs share
/// a sync of the journal. Large ones sync their segments on several threads, because a disk syncs several files almost
/// as fast as one. Neither queues behind the flush of a whole segment. Thread-safe.
/// </remarks>
internal sealed class Flusher : IDisposable
{
    private const int MaxConcurrentSyncs = 8;

    private readonly TimeProvider _time;
    private readonly SyncTimer _syncTimer;
    private readonly FlushQueue _segmentFlushes;
    private readonly FlushQueue _fullFlushes;
    private readonly JournalQueue _journalCommits;
    private readonly VolumeFlushes _volumeFlushes;
    private readonly ConcurrentDictionary<Log, bool> _scheduledLogs = new();

    public Flusher(LogDirectory directory, IThreadFactory threads, ShortageWarnings shortages)
    {
        _time = directory.Clock;
        _syncTimer = new SyncTimer(_time);
        _volumeFlushes = new VolumeFlushes(directory);
        _segmentFlushes = new(threads.CreatePool("milena.sync", MaxConcurrentSyncs), FlushSegment, _time, shortages);
        _fullFlushes = new(threads.CreatePool("milena.flush", maxThreads: 1), log => log.Flush(), _time, shortages);
        _journalCommits = new JournalQueue(directory.Journal, threads, _segmentFlushes, _syncTimer, shortages);
    }

    /// <inheritdoc cref="SyncTimer.Quickest"/>
    public TimeSpan SyncTime => _syncTimer.Quickest;

    /// <summary>Makes the records that the log holds now durable, ahead of other flushes.</summary>
    public void FlushRecords(Log log, FlushCallback onEnded)
    {
        if (Journal.Accepts(log))
        {
            _journalCommits.Enqueue(log, onEnded);
        }
        else
        {
            _volumeFlushes.OnQueued(log);
            _segmentFlushes.Enqueue(log, onEnded);
        }
    }

    /// <inheritdoc cref="FlushRecords"/>
    /// <returns><inheritdoc cref="FlushAsync" path="/returns"/></returns>
    public Task FlushRecordsAsync(Log log)
    {
        FlushRecords(log, CreateCompletion(out var flushed));
        return flushed;
    }

    /// <summary>Queues <see cref="Log.Flush"/>.</summary>
    /// <returns>
    /// Completes when the log is flushed, has failed or is closed; never if the node stops first. A flush that fails
    /// because of a resource shortage is retried.
    /// </returns>
    public Task FlushAsync(Log log)
    {
        _fullFlushes.Enqueue(log, CreateCompletion(out var flushed));
        return flushed;
    }

    /// <summary>Flushes the records after half of the acceptable loss, so that the sync has the other half.</summary>
    public void FlushWithinAcceptableLoss(Log log)
    {
        if (!_scheduledLogs.ContainsKey(log) && _scheduledLogs.TryAdd(log, true))
        {
            _ = FlushLaterAsync(log, TimeSpan.FromMilliseconds(log.Settings.AcceptableLossMs / 2));
        }
    }

    /// <summary>Finishes what is queued.</summary>
    public void Dispose()
    {
        _journalCommits.Dispose();
        _segmentFlushes.Dispose();
        _fullFlushes.Dispose();
    }

    private static FlushCallback CreateCompletion(out Task task)
    {
        var flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        task = flushed.Task;
        return bug =>
        {
            if (bug is null)
            {
                flushed.SetResult();
            }
            else
            {
                flushed.SetException(bug);
            }
        };
    }

    private void FlushSegment(Log log)
    {
        _volumeFlushes.FlushIfManyAreQueued(log);
        _syncTimer.Measure(log, Journal.FlushSegment);
    }

    private async Task FlushLaterAsync(Log log, TimeSpan delay)
    {
        await Task.Delay(delay, _time).ConfigureAwait(false);
        _scheduledLogs.TryRemove(log, out _);
        await FlushRecordsAsync(log).ConfigureAwait(false);
    }
}
