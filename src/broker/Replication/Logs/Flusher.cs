using System.Collections.Concurrent;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Flushes logs on a thread of its own, one after the other: a sync takes as long as the disk likes, and no actor and no pooled thread may wait for it.</summary>
internal sealed class Flusher : IDisposable
{
    private readonly ConcurrentDictionary<Log, TaskCompletionSource> _queued = new();
    private readonly WorkThread _thread = new("milena.flush");

    /// <summary>A log that is queued already is flushed once, up to the end that it has by then.</summary>
    /// <returns>Completes when the log is flushed, has failed or is closed; never where the node ends before.</returns>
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
            // A log that fails has told the error sink, which takes the directory offline. A log that was closed meanwhile was flushed by that.
        }

        flushed.SetResult();
    }
}
