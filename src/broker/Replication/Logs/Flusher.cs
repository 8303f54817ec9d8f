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
        private readonly Dictionary<Log, TaskCompletionSource> _queued = [];

        public Task Enqueue(Log log)
        {
            lock (_gate)
            {
                if (!_queued.TryGetValue(log, out var flushed))
                {
                    flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    _queued.Add(log, flushed);
                    StartFlush(log, flushed);
                }

                return flushed.Task;
            }
        }

        public void Dispose() => threads.Stop();

        // The flushing thread completes the task itself. Awaiting that thread would add a hop through the thread pool.
        private void StartFlush(Log log, TaskCompletionSource flushed) =>
            _ = threads.RunAsync(() => DequeueAndFlush(log, flushed));

        private void DequeueAndFlush(Log log, TaskCompletionSource flushed)
        {
            lock (_gate)
            {
                _queued.Remove(log);
            }

            try
            {
                flush(log);
                flushed.SetResult();
            }
            catch (LogIOException e) when (e.IsShortage() && log.Failure is null)
            {
                shortages.Report(e);
                _ = RetryFlushAsync(log, flushed);
            }
            catch (Exception e) when (e is LogIOException or ObjectDisposedException)
            {
                // A failed log has reported to the error sink, and is never flushed again. A closed log was flushed by
                // the close.
                flushed.SetResult();
            }
            catch (Exception e)
            {
                flushed.SetException(e);
            }
        }

        private async Task RetryFlushAsync(Log log, TaskCompletionSource failed)
        {
            var nextFlush = Requeue(log, failed);
            if (nextFlush != failed)
            {
                await nextFlush.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                failed.SetFromTask(nextFlush.Task);
                return;
            }

            await Task.Delay(RetryDelay, time).ConfigureAwait(false);
            StartFlush(log, failed);
        }

        /// <returns>The log's next flush: the failed one, or one that was queued meanwhile.</returns>
        private TaskCompletionSource Requeue(Log log, TaskCompletionSource failed)
        {
            lock (_gate)
            {
                _queued.TryAdd(log, failed);
                return _queued[log];
            }
        }
    }
}
