using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Holds a log's folder and settings, and tracks whether the log is usable. A log becomes unusable when its disk fails,
/// when a resource shortage interrupts a change halfway, or when it is closed.
/// </summary>
internal sealed class LogFolder(
    string fullPath, TopicPartition topicPartition, LogSettings settings, LogEnvironment environment)
{
    private volatile LogSettings _settings = settings;
    private volatile bool _isClosed;
    private LogIOException? _diskFailure;
    private LogIOException? _interruption;

    public string FullPath => fullPath;
    public TopicPartition TopicPartition => topicPartition;
    public LogEnvironment Environment => environment;
    public IDisk Disk => environment.Disk;
    public LogSettings Settings { get => _settings; set => _settings = value; }
    public LogIOException? Failure => Volatile.Read(ref _diskFailure) ?? Volatile.Read(ref _interruption);
    public bool HasDiskFailed => Volatile.Read(ref _diskFailure) is not null;
    public bool IsInterrupted => Failure is not null && !HasDiskFailed;
    public bool IsClosed => _isClosed;
    public bool IsUsable => !_isClosed && Failure is null;

    /// <summary>
    /// Keeps the log from closing. A closed log must not write, because its folder's name may already belong to another
    /// log.
    /// </summary>
    public Lock CloseLock { get; } = new();

    /// <summary>The folder's name and its topic id may not be durable yet. Set before the log is used.</summary>
    public bool IsNew { get; set; }

    /// <summary>
    /// Must be called before anything in the folder counts as durable. The caller then syncs the folder itself.
    /// </summary>
    public void SyncIfNew()
    {
        if (!IsNew)
        {
            return;
        }

        PartitionMetadata.Sync(Disk, fullPath);
        Disk.SyncFolder(Path.GetDirectoryName(fullPath)!);
        IsNew = false;
    }

    public string SnapshotPath(long offset) => LogFiles.Path(fullPath, offset, LogFiles.SnapshotSuffix);

    public void MarkClosed()
    {
        lock (CloseLock)
        {
            _isClosed = true;
        }
    }

    public void ThrowIfUnusable()
    {
        if (Failure is { } failure)
        {
            throw failure;
        }

        ObjectDisposedException.ThrowIf(_isClosed, typeof(Log));
    }

    /// <summary>Runs a function that uses the disk, and passes a disk error through <see cref="Fail"/>.</summary>
    public T Guard<T>(Func<T> function)
    {
        ThrowIfUnusable();
        try
        {
            return function();
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            throw Fail(error);
        }
    }

    /// <summary>
    /// Runs an action that changes the files, and passes a disk error through <see cref="FailWrite"/>.
    /// </summary>
    public void GuardWrite(Action action)
    {
        ThrowIfUnusable();
        try
        {
            action();
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            throw FailWrite(error);
        }
    }

    /// <summary>
    /// Tests that a file can be written. Call this before a multi-step change, so that an ongoing resource shortage
    /// rejects the change up front instead of interrupting it halfway.
    /// </summary>
    public void CheckResources(int bytes = 1)
    {
        try
        {
            Disk.WriteProbe(fullPath, bytes);
        }
        catch (Exception error) when (error.IsShortage())
        {
            throw RejectWrite(error);
        }
    }

    /// <returns>The exception for a write that met a shortage and has changed nothing.</returns>
    public LogIOException RejectWrite(Exception shortage) =>
        new($"The log of {topicPartition} cannot be written now: {shortage.Message}", shortage)
        {
            LeavesLogIntact = true,
        };

    /// <returns>
    /// The exception to throw. The log is marked as failed, unless it is closed or the error is a shortage.
    /// </returns>
    public LogIOException Fail(Exception error)
    {
        if (error is LogIOException reportedError)
        {
            return reportedError;
        }

        // The folder of a closed log may have been deleted or renamed before a late reader opened a file. That is no
        // disk failure.
        if (_isClosed)
        {
            return new LogIOException($"The log of {topicPartition} is closed.", error);
        }

        if (error.IsShortage())
        {
            return new LogIOException($"The log of {topicPartition} cannot be used now: {error.Message}", error);
        }

        var failure =
            new LogIOException($"The disk under {topicPartition} in '{fullPath}' failed: {error.Message}", error);
        var earlierFailure = Interlocked.CompareExchange(ref _diskFailure, failure, null);
        if (earlierFailure is not null)
        {
            return earlierFailure;
        }

        StorageEvents.Failed(environment.Logger, topicPartition, fullPath, error);
        environment.Errors.DiskFailed(Path.GetDirectoryName(fullPath)!, error);
        return failure;
    }

    /// <summary>
    /// A write that fails halfway makes the log unusable even on a healthy disk: the state in memory may be ahead of
    /// the files.
    /// </summary>
    public LogIOException FailWrite(Exception error)
    {
        var failure = Fail(error);
        if (!failure.LeavesLogIntact)
        {
            Interrupt(failure);
        }

        return failure;
    }

    public void Interrupt(LogIOException cause)
    {
        if (HasDiskFailed)
        {
            return;
        }

        var isFirst = Interlocked.CompareExchange(ref _interruption, cause, null) is null;
        if (isFirst)
        {
            environment.Errors.LogInterrupted(topicPartition);
        }
    }
}
