using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Flushes the logs of one log directory. A sync can take very long, and must not block an actor or a pool thread.
/// </summary>
/// <remarks>
/// Appends go on during a flush, and the next flush covers all of them with one sync (group commit). Flushes that
/// producers wait for have several threads, because a disk syncs several files almost as fast as one, and never queue
/// behind the flush of a whole segment. Thread-safe.
/// </remarks>
internal sealed class Flusher(IThreadFactory threads, TimeProvider time, ShortageWarnings shortages) : IDisposable
{
    private const int MaxConcurrentSyncs = 8;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly FlushQueue _recordFlushes =
        new(threads.CreatePool("milena.sync", MaxConcurrentSyncs), log => log.FlushRecords(), time, shortages);
    private readonly FlushQueue _fullFlushes =
        new(threads.CreatePool("milena.flush", maxThreads: 1), log => log.Flush(), time, shortages);

    /// <summary>Queues <see cref="Log.FlushRecords"/>.</summary>
    /// <returns><inheritdoc cref="FlushAsync" path="/returns"/></returns>
    public Task FlushRecordsAsync(Log log) => _recordFlushes.Enqueue(log);

    /// <summary>Queues <see cref="Log.Flush"/>.</summary>
    /// <returns>
    /// Completes when the log is flushed, has failed or is closed; never if the node stops first. A flush that fails
    /// because of a resource shortage is retried.
    /// </returns>
    public Task FlushAsync(Log log) => _fullFlushes.Enqueue(log);

    /// <summary>Finishes what is queued.</summary>
    public void Dispose()
    {
        _recordFlushes.Dispose();
        _fullFlushes.Dispose();
    }

    /// <summary>
    /// Merges repeated requests for a queued log into one flush, which covers all appends until it starts.
    /// </summary>
    private sealed class FlushQueue(
        IDiskThreads threads, Action<Log> flush, TimeProvider time, ShortageWarnings shortages) : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly Dictionary<Log, Task> _queued = [];

        public Task Enqueue(Log log)
        {
            lock (_gate)
            {
                if (!_queued.TryGetValue(log, out var flushed))
                {
                    flushed = FlushWithRetriesAsync(log);
                    _queued.Add(log, flushed);
                }

                return flushed;
            }
        }

        public void Dispose() => threads.Stop();

        private async Task FlushWithRetriesAsync(Log log)
        {
            while (true)
            {
                Task? thisFlush = null;
                try
                {
                    await threads.RunAsync(() => DequeueAndFlush(log, out thisFlush)).ConfigureAwait(false);
                    return;
                }
                catch (LogIOException e) when (e.IsShortage() && log.Failure is null)
                {
                    shortages.Report(e);
                }
                catch (Exception e) when (e is LogIOException or ObjectDisposedException)
                {
                    // A failed log has reported to the error sink, and is never flushed again. A closed log was flushed
                    // by the close.
                    return;
                }

                var nextFlush = Requeue(log, thisFlush!);
                if (nextFlush != thisFlush)
                {
                    await nextFlush.ConfigureAwait(false);
                    return;
                }

                await Task.Delay(RetryDelay, time).ConfigureAwait(false);
            }
        }

        private void DequeueAndFlush(Log log, out Task? dequeued)
        {
            lock (_gate)
            {
                _queued.Remove(log, out dequeued);
            }

            flush(log);
        }

        /// <returns>The log's next flush: the failed one, or one that was queued meanwhile.</returns>
        private Task Requeue(Log log, Task failed)
        {
            lock (_gate)
            {
                _queued.TryAdd(log, failed);
                return _queued[log];
            }
        }
    }
}
