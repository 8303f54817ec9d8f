using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Lets many queued logs share one sync of their volume, where each would sync several files. Thread-safe.
/// </summary>
internal sealed class VolumeFlushes(LogDirectory directory)
{
    private readonly Lock _gate = new();
    private readonly Lock _flushLock = new();
    private readonly HashSet<Log> _queued = [];

    /// <summary>The log is about to be queued for its own flush.</summary>
    public void OnQueued(Log log)
    {
        if (LogDirectory.WantsVolumeFlush(log))
        {
            lock (_gate)
            {
                _queued.Add(log);
            }
        }
    }

    /// <summary>
    /// Call it before the log's own flush. If enough logs are queued, it flushes them all. Other callers wait
    /// meanwhile, because it probably does their work.
    /// </summary>
    public void FlushIfManyAreQueued(Log next)
    {
        lock (_flushLock)
        {
            if (TakeQueued(next) is { } logs)
            {
                directory.FlushVolume(logs);
            }
        }
    }

    private List<Log>? TakeQueued(Log next)
    {
        lock (_gate)
        {
            if (_queued.Count < directory.MinLogsForVolumeFlush)
            {
                _queued.Remove(next);
                return null;
            }

            List<Log> logs = [.. _queued];
            _queued.Clear();
            return logs;
        }
    }
}
