using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Compacts the logs whose <c>cleanup.policy</c> requires it, on its own threads. The log with the highest dirty ratio
/// comes first.
/// </summary>
/// <remarks>
/// Runs concurrently with appends, reads and replication, which never wait for it. Dispose it before the logs are
/// closed.
/// </remarks>
/// <param name="directories">Returns the log directories whose logs are open and whose disks work.</param>
/// <param name="settings">Called again before each pass.</param>
/// <param name="copiedOffset">
/// Returns the offset that the slowest fetching follower of a log has reached; null if logs have no followers.
/// </param>
public sealed class LogCleaner(
    Func<IEnumerable<LogDirectory>> directories, Func<CleanerSettings> settings, TimeProvider clock, ILogger logger,
    Func<Log, long>? copiedOffset = null) : IDisposable
{
    /// <summary>The Linux nice value of cleaner threads; a higher value means a lower priority.</summary>
    private const int Niceness = 10;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly HashSet<Log> _logsBeingCleaned = [];

    // Damaged logs are skipped until their next repair, because another pass would find the same damage.
    private readonly HashSet<(Log Log, int Repairs)> _damagedLogs = [];

    // Logs whose pass failed are skipped until no other log needs a pass, so that one full disk does not stop
    // compaction on the others.
    private readonly HashSet<Log> _deferredLogs = [];
    private ImmutableArray<Task> _threads = [];
    private CleanerThrottle? _throttle;

    private CleanerThrottle Throttle =>
        _throttle ??= new CleanerThrottle(clock, () => settings().IoMaxBytesPerSecond, _stopping.Token);

    /// <summary>Starts as many threads as the settings require. Call it again when the settings change.</summary>
    public void Start()
    {
        lock (_lock)
        {
            if (_stopping.IsCancellationRequested)
            {
                return;
            }

            // Create the throttle before the threads start, so that all of them share it.
            _ = Throttle;
            _threads = _threads.RemoveAll(thread => thread.IsCompleted);
            for (var number = _threads.Length; number < GetRequiredThreadCount(settings()); number++)
            {
                var index = number;
                var loop = SupervisedLoop.Restarts((error, pause) => StorageEvents.CleanerFailed(logger, error, pause));
                _threads = _threads.Add(
                    loop.StartThread(
                        "milena.cleaner", () => RunCleanerThread(index), _stopping.Token, ThreadPriority.BelowNormal));
            }
        }
    }

    /// <summary>Makes one pass over the log that needs it most.</summary>
    /// <returns>False if no log needs a pass.</returns>
    public bool CleanNext()
    {
        while (ClaimDirtiestLog() is { } candidate)
        {
            if (TryCleanLog(candidate.Directory, candidate.Log, candidate.Cleanable))
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>Cancels the running passes, which leaves the logs intact, and waits for the threads to end.</summary>
    public void Dispose()
    {
        ImmutableArray<Task> threads;
        lock (_lock)
        {
            _stopping.Cancel();
            threads = _threads;
        }
        Task.WaitAll(threads);
    }

    /// <returns>False if the pass is postponed.</returns>
    private bool TryCleanLog(LogDirectory directory, Log log, in Cleanable cleanable)
    {
        var repairs = log.Repair.Count;
        try
        {
            RunCompactionPass(directory, log, cleanable);
        }
        catch (UncleanableLogException error)
        {
            lock (_lock)
            {
                _damagedLogs.Add((log, repairs));
            }

            StorageEvents.Uncleanable(logger, log.TopicPartition, error.Message);
        }
        catch (Exception error) when (error.IsDiskError() || error is ObjectDisposedException)
        {
            // Log nothing for a failed log, which has reported to the error sink, or for a closed log, which is no
            // longer the cleaner's concern.
            if (log.Failure is null && !log.IsClosed)
            {
                StorageEvents.CleaningPutOff(logger, log.TopicPartition, error.Message);
            }

            lock (_lock)
            {
                _deferredLogs.Add(log);
            }

            return false;
        }
        catch
        {
            // Postpone the log. Otherwise the cleaner would choose it again and never reach the others.
            lock (_lock)
            {
                _deferredLogs.Add(log);
            }

            throw;
        }
        finally
        {
            lock (_lock)
            {
                _logsBeingCleaned.Remove(log);
            }
        }
        return true;
    }

    private static int GetRequiredThreadCount(CleanerSettings settings) => settings.Enable ? settings.Threads : 0;

    private void RunCleanerThread(int threadIndex)
    {
        // .NET thread priorities have no effect on Linux. If the system rejects this call, the cleaner competes with
        // client threads.
        if (OperatingSystem.IsLinux())
        {
            _ = LibC.SetPriority(which: 0, who: 0, Niceness);
        }

        while (!_stopping.IsCancellationRequested)
        {
            var currentSettings = settings();
            if (threadIndex >= GetRequiredThreadCount(currentSettings))
            {
                return;
            }

            DeleteFilesDue();
            var hasCleaned = CleanNext();
            if (!hasCleaned)
            {
                _stopping.Token.WaitHandle.WaitOne(currentSettings.Backoff);
            }
        }
    }

    // Deletes the files of replaced segments. Retention does that too, but so rarely that a log under constant
    // compaction would take many times its size on disk.
    private void DeleteFilesDue()
    {
        foreach (var log in directories().SelectMany(directory => directory.Logs.Values))
        {
            log.Segments.TryDeleteFilesDue();
        }
    }

    private (LogDirectory Directory, Log Log, Cleanable Cleanable)? ClaimDirtiestLog()
    {
        lock (_lock)
        {
            (LogDirectory Directory, Log Log, Cleanable Cleanable)? chosen = null;
            var highestPriority = (IsOverdue: false, DirtyRatio: 0.0);
            // Skip logs that are being moved to another directory: the copy may hold old records whose tombstones are
            // not copied yet, and compaction could remove these tombstones.
            var movingPartitions = directories().SelectMany(directory => directory.Futures.Keys).ToHashSet();
            foreach (var directory in directories())
            {
                _damagedLogs.RemoveWhere(
                    damaged => damaged.Log.IsClosed || damaged.Log.Repair.Count != damaged.Repairs);
                foreach (var log in directory.Logs.Values)
                {
                    if (movingPartitions.Contains(log.TopicPartition) || IsExcludedFromCleaning(log))
                    {
                        continue;
                    }

                    if (log.Compaction.FindCleanable() is not { } cleanable)
                    {
                        continue;
                    }

                    if (!cleanable.IsOverdue && cleanable.DirtyRatio <= log.Settings.MinCleanableDirtyRatio)
                    {
                        continue;
                    }

                    // Overdue logs come first, and the dirty ratio decides among equals.
                    var priority = (cleanable.IsOverdue, cleanable.DirtyRatio);
                    if (chosen is null || priority.CompareTo(highestPriority) > 0)
                    {
                        chosen = (directory, log, cleanable);
                        highestPriority = priority;
                    }
                }
            }

            if (chosen is null)
            {
                _deferredLogs.Clear();
                return null;
            }

            _logsBeingCleaned.Add(chosen.Value.Log);
            return chosen;
        }
    }

    private bool IsExcludedFromCleaning(Log log) =>
        _logsBeingCleaned.Contains(log)
        || _damagedLogs.Contains((log, log.Repair.Count))
        || _deferredLogs.Contains(log);

    private void RunCompactionPass(LogDirectory directory, Log log, in Cleanable cleanable)
    {
        var startTimestamp = clock.GetTimestamp();
        using var pass = new CompactionPass(
            log, cleanable, settings(), Throttle, copiedOffset?.Invoke(log) ?? long.MaxValue);
        if (pass.Run() is not { } report)
        {
            return;
        }

        directory.PersistCleanedOffsets();
        var elapsedMs = (long)clock.GetElapsedTime(startTimestamp).TotalMilliseconds;
        StorageEvents.Cleaned(
            logger, log.TopicPartition, report.Until, report.BytesBefore, report.BytesAfter, elapsedMs);
    }
}
