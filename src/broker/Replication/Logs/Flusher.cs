using System.Collections.Concurrent;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Flushes logs one at a time on its own thread. A sync can take very long, and must not block an actor or a pool thread.</summary>
internal sealed class Flusher : IDisposable
{
    private readonly ConcurrentDictionary<Log, TaskCompletionSource> _queued = new();
    private readonly WorkThread _thread = new("milena.flush");

    /// <summary>Queues a flush. A log that is already queued is flushed once, up to the end that it has by then.</summary>
    /// <returns>Completes when the log is flushed, has failed or is closed; never if the node stops first.</returns>
    public Task Enqueue(Log log)
    {
        if (_queued.TryGetValue(log, out var queued))
        {
            return queued.Task;
        }

        var flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        queued = _queued.GetOrAdd(log, flushed);
        if (queued == flushed)
        {
            _thread.Enqueue(() => Flush(log, flushed));
        }

        return queued.Task;
    }

    /// <summary>Finishes what is queued.</summary>
    public void Dispose() => _thread.Dispose();

    private void Flush(Log log, TaskCompletionSource flushed)
    {
        _queued.TryRemove(log, out _);
        try
        {
            log.Flush();
        }
        catch (Exception e) when (e is LogIOException or ObjectDisposedException)
        {
            // A failed log has reported to the error sink, which takes the directory offline. A log that was closed meanwhile
            // was flushed by the close.
        }

        flushed.SetResult();
    }
}
