using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Called on a disk thread when a log is flushed, has failed or is closed. Must not block or throw.</summary>
/// <param name="bug">An exception that no state of the disk explains.</param>
internal delegate void FlushCallback(Exception? bug);

/// <summary>
/// Flushes single logs. Merges repeated requests for a queued log into one flush, which covers all appends until it
/// starts. A flush that fails because of a resource shortage is retried. Thread-safe.
/// </summary>
internal sealed class FlushQueue(IDiskThreads threads, Action<Log> flush, TimeProvider time, ShortageWarnings shortages)
    : IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly Dictionary<Log, List<FlushCallback>> _queued = [];

    public void Enqueue(Log log, FlushCallback onEnded)
    {
        if (AddCallbacks(log, [onEnded]))
        {
            StartFlush(log);
        }
    }

    public void Dispose() => threads.Stop();

    /// <returns>True if the log was not queued before.</returns>
    private bool AddCallbacks(Log log, List<FlushCallback> callbacks)
    {
        lock (_gate)
        {
            if (_queued.TryAdd(log, callbacks))
            {
                return true;
            }

            _queued[log].AddRange(callbacks);
            return false;
        }
    }

    private void StartFlush(Log log) => _ = threads.RunAsync(() => DequeueAndFlush(log));

    private void DequeueAndFlush(Log log)
    {
        List<FlushCallback>? callbacks;
        lock (_gate)
        {
            _queued.Remove(log, out callbacks);
        }

        Exception? bug = null;
        try
        {
            flush(log);
        }
        catch (LogIOException e) when (e.IsShortage() && log.Failure is null)
        {
            shortages.Report(e);
            _ = RetryFlushAsync(log, callbacks!);
            return;
        }
        catch (Exception e)
        {
            // A failed log has reported to the error sink, and is never flushed again. A closed log was flushed by the
            // close.
            bug = e is LogIOException or ObjectDisposedException ? null : e;
        }

        callbacks!.ForEach(callback => callback(bug));
    }

    private async Task RetryFlushAsync(Log log, List<FlushCallback> callbacks)
    {
        if (AddCallbacks(log, callbacks))
        {
            await Task.Delay(RetryDelay, time).ConfigureAwait(false);
            StartFlush(log);
        }
    }
}
