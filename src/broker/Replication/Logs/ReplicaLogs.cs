using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// The logs of this broker's replicas: creates, flushes, truncates, checkpoints, deletes and closes them.
/// </summary>
/// <remarks>
/// Thread-safe. Methods that return a task wait for the disk on a dedicated thread; other methods that block say so.
/// </remarks>
public sealed class ReplicaLogs(
    ReplicaMetadata metadata,
    LogDirectories directories,
    DirectoryCordons cordons,
    DiskSpace space,
    ShortageWarnings shortages,
    ILogger logger)
    : IDisposable
{
    private static readonly HashSet<string> NoPaths = [];

    private readonly Dictionary<string, Flusher> _flushers = directories.All.ToDictionary(
        directory => directory.FullPath, directory => new Flusher(directory, directories.Threads, shortages));

    /// <summary>
    /// Truncations have their own thread, so that they do not queue behind flushes: a follower cannot change its role
    /// until its log is truncated.
    /// </summary>
    private readonly IWorkThread _truncationThread = directories.Threads.StartWorkThread("milena.truncate");

    /// <summary>
    /// The expected end offsets of the logs that were missing at the start, until their replicas open them.
    /// </summary>
    private ConcurrentDictionary<ReplicaId, long> _missingLogEndOffsets = new();

    /// <summary>The logs that were missing at the start together with their checkpoints, until they lead.</summary>
    private readonly ConcurrentDictionary<ReplicaId, bool> _vanishedLogs = new();

    /// <summary>
    /// Every open log of this broker, including those of replicas that are not running. Any log may be closed at any
    /// moment, because its replica is deleted or has moved.
    /// </summary>
    public IEnumerable<Log> All => directories.All.SelectMany(directory => directory.Logs.Values);

    /// <inheritdoc cref="LogDirectories.Threads"/>
    internal IThreadFactory Threads => directories.Threads;

    /// <inheritdoc cref="LoadedLogs.Load" path="/summary"/>
    internal void Load(int threads)
    {
        var loadedLogs = new LoadedLogs(metadata, directories, logger);
        var missingLogs = loadedLogs.Load(threads);
        _missingLogEndOffsets = new(missingLogs);
        foreach (var id in missingLogs.Keys.Where(loadedLogs.IsEndUnknown))
        {
            _vanishedLogs[id] = true;
        }
    }

    /// <returns>True, once, if the replica's log was missing at the start together with its checkpoints.</returns>
    internal bool TakeVanished(ReplicaId id) => _vanishedLogs.TryRemove(id, out _);

    /// <summary>Null where the replica has no log, or the metadata does not know its topic.</summary>
    public Log? Find(ReplicaId id)
    {
        if (metadata.Current.FindTopic(id.TopicId) is not { } topic)
        {
            return null;
        }

        return directories.Find(new TopicPartition(topic.Name, id.Partition), id.TopicId);
    }

    /// <summary>
    /// Returns the log of a replica, and creates it if it is missing, which blocks on the disk. Only the replica's
    /// actor may write it.
    /// </summary>
    /// <returns>Null if the committed metadata does not assign the replica to this broker.</returns>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public Log? OpenIfAssigned(ReplicaId id)
    {
        var image = metadata.Current;
        var topic = image.FindTopic(id.TopicId);
        if (topic?.Find(id.Partition) is not { } registration || !registration.Replicas.Contains(id.BrokerId))
        {
            return null;
        }

        var assignedDirectory = registration.DirectoryOf(metadata.BrokerId);
        var partition = new TopicPartition(topic.Name, id.Partition);
        var log = directories.Find(partition, id.TopicId)
            ?? directories.Open(
                partition, id.TopicId, metadata.SettingsOf(partition), assignedDirectory, GetDirectoriesToAvoid(image),
                space);
        if (_missingLogEndOffsets.TryRemove(id, out var expectedEndOffset) && !KnowsOfLoss(log, expectedEndOffset))
        {
            log.Completeness.MarkIncomplete(expectedEndOffset);
        }

        return log;
    }

    private static bool KnowsOfLoss(Log log, long expectedEndOffset) =>
        log.Completeness.MayBeIncomplete && log.Completeness.ExpectedEndOffset >= expectedEndOffset;

    /// <summary>The directories that get a new replica only if no other directory is left.</summary>
    private HashSet<string> GetDirectoriesToAvoid(MetadataImage image)
    {
        if (directories.All.Length == 1)
        {
            return NoPaths;
        }

        return [.. cordons.PathsIn(image), .. space.Shortages.Select(shortage => shortage.Directory)];
    }

    /// <summary>
    /// Creates or reopens a replica's log before its actor starts. Both block on the disk, which must not happen on the
    /// threads that actors share.
    /// </summary>
    /// <returns>False if a resource shortage prevented opening the log. The replica must then start later.</returns>
    public async Task<bool> TryPrepareAsync(ReplicaId id)
    {
        if (Find(id) is { IsInterrupted: false })
        {
            return true;
        }

        try
        {
            await directories.RunCreationAsync(() => CreateOrReopen(id)).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e.IsShortage())
        {
            shortages.Report(e);
            return false;
        }
        catch (Exception e) when (e is LogIOException or InvalidOperationException)
        {
            // The replica's actor meets the same error, and reports it.
            return true;
        }
    }

    private void CreateOrReopen(ReplicaId id)
    {
        if (OpenIfAssigned(id) is { } log)
        {
            directories.ReopenIfInterrupted(log.TopicPartition);
        }
    }

    /// <summary>Closes the log of a retired replica, and deletes its folder.</summary>
    /// <returns>Fails with <see cref="LogIOException"/> on a disk error.</returns>
    public Task DeleteAsync(TopicPartition partition, Guid topicId) =>
        directories.RunInBackgroundAsync(() => directories.Delete(partition, topicId));

    /// <summary>
    /// Queues the background flush that a segment roll, <c>flush.ms</c> or <c>milena.acceptable.loss.ms</c> calls for.
    /// No acknowledgement waits for it.
    /// </summary>
    public void FlushIfDue(Log log)
    {
        if (log.Failure is not null)
        {
            return;
        }

        if (!log.MustFlush && log.FlushDue)
        {
            _ = FlushAsync(log);
        }

        // Also if the log must flush now, because that flush may have begun before the last append.
        if (!log.Settings.SyncsEveryRecord && log.FlushedOffset < log.LogEndOffset)
        {
            GetFlusher(log).FlushWithinAcceptableLoss(log);
        }
    }

    /// <summary>Makes all that the log holds now durable.</summary>
    /// <returns><inheritdoc cref="Flusher.FlushAsync" path="/returns"/></returns>
    public Task FlushAsync(Log log) => GetFlusher(log).FlushAsync(log);

    /// <summary>Makes the records that the log holds now durable, ahead of other flushes.</summary>
    /// <returns><inheritdoc cref="Flusher.FlushAsync" path="/returns"/></returns>
    public Task FlushRecordsAsync(Log log) => GetFlusher(log).FlushRecordsAsync(log);

    /// <inheritdoc cref="Flusher.FlushRecords"/>
    internal void FlushRecords(Log log, FlushCallback onEnded) => GetFlusher(log).FlushRecords(log, onEnded);

    /// <summary>How long the slowest directory's quickest recent flush took.</summary>
    internal TimeSpan SyncTime => _flushers.Values.Max(flusher => flusher.SyncTime);

    private Flusher GetFlusher(Log log) =>
        _flushers.GetAlternateLookup<ReadOnlySpan<char>>()[Path.GetDirectoryName(log.Folder.AsSpan())];

    /// <inheritdoc cref="LogCompaction.AdoptPurgedOffset"/>
    public Task AdoptPurgedOffsetAsync(Log log, long ofLeader) =>
        directories.RunAsync(() => log.Compaction.AdoptPurgedOffset(ofLeader));

    /// <inheritdoc cref="LogCompaction.SetCopiedEnd"/>
    public Task SetCopiedCompactionEndAsync(Log log, EpochEnd end) =>
        directories.RunAsync(() => log.Compaction.SetCopiedEnd(end));

    /// <inheritdoc cref="Log.SetLastStartOver"/>
    public Task SetLastStartOverAsync(Log log, EpochEnd startOver) =>
        directories.RunAsync(() => log.SetLastStartOver(startOver));

    /// <summary>
    /// Truncates a log durably, so that a crash cannot bring the records back. Otherwise the leader's next records,
    /// which may reuse the offsets, could be attributed to the leader epochs of the truncated records.
    /// </summary>
    /// <returns>Fails with <see cref="LogIOException"/> on a disk error.</returns>
    /// <exception cref="InvalidOperationException">The node is stopping.</exception>
    public Task TruncateAsync(Log log, Action<Log> truncation)
    {
        var task = new Task(() => TruncateDurably(log, truncation), TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_truncationThread.Enqueue(task.RunSynchronously))
        {
            throw new InvalidOperationException("The node is stopping, and truncates no more logs.");
        }

        return task;
    }

    private void TruncateDurably(Log log, Action<Log> truncation)
    {
        try
        {
            truncation(log);
            log.Flush();
            directories.Of(log).LowerCheckpoints(log);
            // A repair may have raised the log start offset, and a follower reports that offset only once it is
            // durable.
            directories.Of(log).PersistLogStart(log);
        }
        catch (LogIOException e)
        {
            // Block appends until the truncation is durable. The interrupted log is reopened, which makes it durable.
            log.Interrupt(e);
            throw;
        }
    }

    /// <summary>Continues the removals of folders that a shortage has postponed, in the background.</summary>
    public void FinishRemovals()
    {
        foreach (var directory in directories.All.Where(
            directory => directory.HasPostponedRemovals && !directories.IsOffline(directory.FullPath)))
        {
            // A disk error takes the directory offline, and is logged there.
            _ = directories.RunInBackgroundAsync(directory.FinishRemovals);
        }
    }

    /// <summary>Writes the checkpoint files of all working directories.</summary>
    public Task WriteCheckpointsAsync() => directories.RunAsync(() =>
    {
        foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
        {
            WriteCheckpoints(directory);
        }
    });

    /// <summary>Writes the checkpoint files of one directory. Blocks for the disk.</summary>
    public void WriteCheckpoints(LogDirectory directory)
    {
        try
        {
            directory.WriteCheckpoints();
        }
        catch (LogIOException e) when (e.IsShortage())
        {
            shortages.Report(e);
        }
        catch (LogIOException e)
        {
            ReplicationEvents.CheckpointFailed(logger, directory.FullPath, e);
        }
    }

    /// <summary>
    /// Closes all logs, and marks each working directory as cleanly closed. All replica actors must have stopped.
    /// </summary>
    /// <param name="brokerEpoch">
    /// The broker epoch of this process; -1 if it is unknown. The next process sends it when it registers.
    /// </param>
    public void Close(long brokerEpoch)
    {
        foreach (var directory in directories.All)
        {
            if (directories.IsOffline(directory.FullPath))
            {
                directory.Dispose();
                continue;
            }

            try
            {
                directory.Close(brokerEpoch);
            }
            catch (LogIOException e)
            {
                // The directory is closed anyway, but without the clean-shutdown marker.
                ReplicationEvents.CheckpointFailed(logger, directory.FullPath, e);
            }
        }
    }

    /// <summary>Finishes all queued disk work, and stops its threads. The logs stay open.</summary>
    public void Dispose()
    {
        directories.StopThreads();
        _truncationThread.Dispose();
        foreach (var flusher in _flushers.Values)
        {
            flusher.Dispose();
        }
    }
}
