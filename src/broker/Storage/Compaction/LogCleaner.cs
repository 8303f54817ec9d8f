using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Compacts the logs whose <c>cleanup.policy</c> says so, on threads of its own: the one with the largest part of new records first.</summary>
/// <remarks>Beside appends, reads and followers, which never wait for it. Dispose it before the logs are closed.</remarks>
/// <param name="directories">Those whose logs are open and whose disks work.</param>
/// <param name="settings">Asked anew before each pass.</param>
/// <param name="copiedOffset">How far the slowest follower is that copies a log now; null where logs have no followers.</param>
public sealed class LogCleaner(
    Func<IEnumerable<LogDirectory>> directories, Func<CleanerSettings> settings, TimeProvider clock, ILogger logger,
    Func<Log, long>? copiedOffset = null) : IDisposable
{
    private const int Niceness = 10;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly HashSet<Log> _busy = [];

    // Until the next start, or until the log is opened anew: to read it again and again would find the same damage.
    private readonly HashSet<Log> _damaged = [];

    // Until no other log needs a pass: a full disk concerns only what lies on it.
    private readonly HashSet<Log> _putOff = [];
    private ImmutableArray<Task> _threads = [];
    private CleanerThrottle? _throttle;

    private CleanerThrottle Throttle => _throttle ??= new CleanerThrottle(clock, () => settings().IoMaxBytesPerSecond, _stopping.Token);

    /// <summary>Has as many threads run as the settings say. Call it again when they have changed.</summary>
    public void Start()
    {
        lock (_lock)
        {
            if (_stopping.IsCancellationRequested) return;
            _ = Throttle;
            _threads = _threads.RemoveAll(thread => thread.IsCompleted);
            for (var number = _threads.Length; number < Wanted(settings()); number++)
            {
                var index = number;
                var loop = SupervisedLoop.GoesOn((error, pause) => StorageEvents.CleanerFailed(logger, error, pause));
                _threads = _threads.Add(loop.StartThread("milena.cleaner", () => Run(index), _stopping.Token, ThreadPriority.BelowNormal));
            }
        }
    }

    /// <summary>Makes one pass over the log that needs it most.</summary>
    /// <returns>False when none needs it.</returns>
    public bool CleanNext()
    {
        while (Choose() is var (directory, log, cleanable))
        {
            if (TryClean(directory, log, cleanable)) return true;
        }
        return false;
    }

    /// <summary>Ends the passes that are under way, which leaves the logs as good as before, and waits for that.</summary>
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

    /// <returns>False when the pass is put off.</returns>
    private bool TryClean(LogDirectory directory, Log log, in Cleanable cleanable)
    {
        try
        {
            Clean(directory, log, cleanable);
        }
        catch (UncleanableLogException error)
        {
            lock (_lock) _damaged.Add(log);
            StorageEvents.Uncleanable(logger, log.TopicPartition, error.Message);
        }
        catch (Exception error) when (error.IsDiskError() || error is ObjectDisposedException)
        {
            // A log that failed has told the error sink, and one that was closed is another's by now.
            if (log.Failure is null && !log.IsClosed) StorageEvents.CleaningPutOff(logger, log.TopicPartition, error.Message);
            lock (_lock) _putOff.Add(log);
            return false;
        }
        catch
        {
            // Otherwise the cleaner would choose the same log again, and never come to the others.
            lock (_lock) _putOff.Add(log);
            throw;
        }
        finally
        {
            lock (_lock) _busy.Remove(log);
        }
        return true;
    }

    private static int Wanted(CleanerSettings settings) => settings.Enable ? settings.Threads : 0;

    private void Run(int number)
    {
        // .NET's priorities of threads mean nothing on Linux. A system that refuses has the cleaner compete with clients.
        if (OperatingSystem.IsLinux()) _ = LibC.SetPriority(0, 0, Niceness);
        while (!_stopping.IsCancellationRequested && settings() is var current && number < Wanted(current))
        {
            DeleteFilesDue();
            if (!CleanNext()) _stopping.Token.WaitHandle.WaitOne(current.Backoff);
        }
    }

    // Retention looks for them too, and so seldom that a log which is compacted all the time would lie on the disk many times over.
    private void DeleteFilesDue()
    {
        foreach (var log in directories().SelectMany(directory => directory.Logs.Values)) log.TryDeleteFilesDue();
    }

    private (LogDirectory Directory, Log Log, Cleanable Cleanable)? Choose()
    {
        lock (_lock)
        {
            (LogDirectory, Log, Cleanable)? chosen = null;
            var best = (IsOverdue: false, DirtyRatio: 0.0);
            // A copy that is on its way may hold records whose tombstones it has not come to yet.
            var moving = directories().SelectMany(directory => directory.Futures.Keys).ToHashSet();
            foreach (var directory in directories())
            {
                _damaged.RemoveWhere(log => log.IsClosed);
                foreach (var log in directory.Logs.Values)
                {
                    if (moving.Contains(log.TopicPartition) || _busy.Contains(log) || _damaged.Contains(log) || _putOff.Contains(log) || log.FindCleanable() is not { } cleanable) continue;
                    var need = (cleanable.IsOverdue, cleanable.DirtyRatio);
                    if (!cleanable.IsOverdue && cleanable.DirtyRatio <= log.Settings.MinCleanableDirtyRatio) continue;
                    if (chosen is not null && need.CompareTo(best) <= 0) continue;
                    (chosen, best) = ((directory, log, cleanable), need);
                }
            }
            if (chosen is { } found) _busy.Add(found.Item2);
            else _putOff.Clear();
            return chosen;
        }
    }

    private void Clean(LogDirectory directory, Log log, in Cleanable cleanable)
    {
        var started = clock.GetTimestamp();
        using var cleaning = new LogCleaning(log, cleanable, settings(), Throttle, copiedOffset?.Invoke(log) ?? long.MaxValue);
        if (cleaning.Run() is not { } report) return;
        directory.KeepCleaned();
        StorageEvents.Cleaned(logger, log.TopicPartition, report.Until, report.BytesBefore, report.BytesAfter, (long)clock.GetElapsedTime(started).TotalMilliseconds);
    }
}
