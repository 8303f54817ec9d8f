using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Receives disk errors, except temporary resource shortages, and takes the log directory offline.</summary>
public interface IDiskErrorSink
{
    /// <summary>
    /// Called on whichever thread met the error, at least once per failing log; must not block or throw.
    /// </summary>
    void DiskFailed(string logDirectory, Exception error);

    /// <summary>
    /// The disk works, and the log <see cref="LogRepair.IsNeeded"/>. Called on any thread; must not block or throw.
    /// </summary>
    void DamageFound(Log log)
    {
    }

    /// <summary>
    /// The disk works, and the partition's log <see cref="Log.IsInterrupted"/>. Called on any thread; must not block or
    /// throw.
    /// </summary>
    void LogInterrupted(TopicPartition partition)
    {
    }
}

/// <summary>The dependencies of a log: disk, clock, random numbers, error sink and logger.</summary>
public sealed record LogEnvironment(IDisk Disk, TimeProvider Clock, Random Random, IDiskErrorSink Errors)
{
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>
    /// Decides what has expired, while <see cref="Clock"/> stamps. It may lag behind by any time. Only its date is read.
    /// </summary>
    public TimeProvider ExpiryTime { get => field ?? Clock; init; }

    public IThreadFactory Threads { get; init; } = SystemThreads.Instance;

    /// <summary>
    /// Runs slow work in the background: deleting the files of old segments, evicting records from the page cache. The
    /// default runs it at once, on the calling thread.
    /// </summary>
    public Action<Action> RunInBackground { get; init; } = static action => action();

    /// <summary>
    /// How many of its newest bytes a follower's log leaves in the page cache; <see cref="LogSettings.Unlimited"/> lets
    /// the operating system decide.
    /// </summary>
    public long CachedBytes { get; init; } = LogSettings.Unlimited;

    /// <summary>The sizes between which a file of the <see cref="Journal"/> counts as full.</summary>
    public (long Min, long Max) JournalFileBytes { get; init; } = (4 << 20, 64 << 20);

    /// <summary>From this many logs on, a sync of their whole volume is worth its wait for other programs' files.</summary>
    public int MinLogsForVolumeFlush { get; init; } = LogDirectory.MinLogsForVolumeSync;

    internal long NowMs => Clock.GetUtcNow().ToUnixTimeMilliseconds();

    internal long ExpiryNowMs => ExpiryTime.GetUtcNow().ToUnixTimeMilliseconds();

    internal TimeSpan MonotonicNow => Clock.GetElapsedTime(0);

    /// <summary>
    /// Rounded, because .NET converts timestamps through a double, which can fall just short of a whole millisecond.
    /// </summary>
    internal long MonotonicMs => (long)Math.Round(MonotonicNow.TotalMilliseconds);

    /// <summary>Reports an error to the sink, unless it is a shortage or was reported before.</summary>
    /// <param name="what">What has failed, as the beginning of a sentence.</param>
    /// <returns>The exception to throw.</returns>
    public LogIOException ReportError(string logDirectory, string what, Exception error)
    {
        if (error is LogIOException reportedError)
        {
            return reportedError;
        }

        if (!error.IsShortage())
        {
            Errors.DiskFailed(logDirectory, error);
        }

        return new LogIOException($"{what}: {error.Message}", error);
    }

    /// <summary>
    /// Takes a lock, because the logs of a directory share one generator and a seeded generator is not thread-safe.
    /// </summary>
    internal int NextRandom()
    {
        lock (Random)
        {
            return Random.Next();
        }
    }

    internal long NextRandomInt64()
    {
        lock (Random)
        {
            return Random.NextInt64();
        }
    }

    internal Guid NextUuid()
    {
        lock (Random)
        {
            return Uuid.New(Random);
        }
    }
}

/// <summary>
/// A temporary resource shortage, or a disk error that was already reported to the error sink.
/// <see cref="Log.Failure"/> shows whether the log is still usable.
/// </summary>
public sealed class LogIOException(string message, Exception inner) : IOException(message, inner)
{
    /// <summary>A write met a shortage at a point where the log's files and its state in memory agree.</summary>
    internal bool LeavesLogIntact { get; init; }
}
