using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Metadata.Snapshots;

/// <summary>
/// Writes this node's committed image as a snapshot when one is due. Runs on a background thread, which is safe because
/// images are immutable.
/// </summary>
/// <remarks>
/// One snapshot at a time. A failed write is logged and retried later: the log still holds everything, and the log's
/// next write shows whether the disk has failed.
/// </remarks>
public sealed class SnapshotGenerator : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    private readonly IMetadataLog _log;
    private readonly Func<MetadataImage> _getCurrentImage;
    private readonly MonotonicClock _clock;
    private readonly ILogger _logger;
    private readonly SnapshotSchedule _schedule;
    private readonly ITimer _timer;
    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;
    private bool _stopped;

    /// <param name="current">Returns the committed image. May be called on any thread.</param>
    public SnapshotGenerator(
        IMetadataLog log, Func<MetadataImage> current, MetadataLogSettings settings, TimeProvider time, ILogger logger)
    {
        _log = log;
        _getCurrentImage = current;
        _clock = new MonotonicClock(time);
        _logger = logger;
        _schedule = new SnapshotSchedule(settings.MaxBytesBetweenSnapshots, settings.MaxSnapshotInterval, _clock.Now);
        _timer = time.CreateTimer(_ => Check(), null, CheckInterval, CheckInterval);
    }

    public IThreadFactory Threads { get; init; } = SystemThreads.Instance;

    /// <summary>
    /// Starts a snapshot if one is due; called after a commit and by a timer. Does not block, because the metadata
    /// log's thread calls it.
    /// </summary>
    public void Check()
    {
        lock (_lock)
        {
            if (!_stopped && _writing.IsCompleted && _schedule.IsDue(_clock.Now, _log.BytesSinceSnapshot))
            {
                _writing = Threads.RunOnOwnThread(WriteSnapshot);
            }
        }
    }

    /// <summary>Completes when the snapshot that is being written, if any, has succeeded or failed.</summary>
    public Task WhenIdleAsync()
    {
        lock (_lock)
        {
            return _writing;
        }
    }

    /// <summary>Waits for the snapshot that is being written; none is begun afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        lock (_lock)
        {
            _stopped = true;
        }

        await WhenIdleAsync();
    }

    private void WriteSnapshot()
    {
        var image = _getCurrentImage();
        try
        {
            _log.WriteSnapshot(image);
            lock (_lock)
            {
                _schedule.Written(_clock.Now);
            }
        }
        catch (Exception e)
        {
            // Usually a full disk. A bug is caught here too, which is safe: a node can run without snapshots.
            MetadataEvents.SnapshotFailed(_logger, image.Offset + 1, SnapshotSchedule.RetryAfter, e);
            lock (_lock)
            {
                _schedule.Failed(_clock.Now);
            }
        }
    }
}
