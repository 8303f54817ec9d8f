using System.Collections.Concurrent;
using System.Collections.Immutable;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// This node's log directories: which one holds a replica's log or gets a new log, and which have failed.
/// </summary>
/// <remarks>Safe for several threads.</remarks>
public sealed class LogDirectories(IThreadFactory threads) : IDiskErrorSink, IDisposable
{
    private readonly ConcurrentDictionary<string, Exception> _failuresByPath = new();
    private readonly ConcurrentDictionary<TopicPartition, Guid> _preferredDirectories = new();
    private readonly Lock _placementLock = new();
    private readonly IDiskThreads _creatingThreads = threads.CreatePool("milena.create", maxThreads: 16);
    private readonly IDiskThreads _threads = threads.CreatePool("milena.disk", maxThreads: 2);
    private readonly IDiskThreads _backgroundThreads = threads.CreatePool("milena.aside", maxThreads: 4);
    private ImmutableArray<LogDirectory> _all = [];

    /// <summary>
    /// Striped locks, indexed by the partition's hash. Only one thread at a time may open or delete a partition's log.
    /// </summary>
    private readonly Lock[] _partitionLocks = [.. Enumerable.Range(0, 256).Select(_ => new Lock())];

    public LogDirectories()
        : this(SystemThreads.Instance)
    {
    }

    /// <summary>
    /// Raised once for each directory that fails, with its path. Runs on the thread that met the error, so handlers
    /// must not block.
    /// </summary>
    public event Action<string, Exception>? Failed;

    /// <summary>
    /// Raised when a log needs a repair. Runs on the thread that found it, so handlers must not block.
    /// </summary>
    public event Action<Log>? Damaged;

    /// <summary>
    /// Raised when a resource shortage has interrupted a partition's log, which must then be reopened. Runs on the
    /// thread that hit the shortage, so handlers must not block.
    /// </summary>
    public event Action<TopicPartition>? Interrupted;

    /// <summary>Provides the threads of all work that blocks on these directories.</summary>
    public IThreadFactory Threads => threads;

    /// <summary>The directories that could be opened at the start, including those that have failed since.</summary>
    public ImmutableArray<LogDirectory> All => _all;

    /// <summary>The path and error of each failed directory, including those that failed at the start.</summary>
    public IEnumerable<KeyValuePair<string, Exception>> Failures => _failuresByPath;

    /// <summary>The paths of all configured directories, including those that failed at the start.</summary>
    public IEnumerable<string> Paths => _all.Select(directory => directory.FullPath).Union(_failuresByPath.Keys);

    public IReadOnlyList<Guid> OnlineIds =>
        [
            .. _all.Where(directory => !IsOffline(directory.FullPath))
                .Select(directory => directory.Identity.DirectoryId),
        ];

    /// <summary>
    /// The directories that failed after they were opened. Those that failed at the start are left out, because their
    /// ids are unknown.
    /// </summary>
    public IReadOnlyList<LogDirectory> Offline => [.. _all.Where(directory => IsOffline(directory.FullPath))];

    public bool IsOffline(string path) => _failuresByPath.ContainsKey(Path.GetFullPath(path));

    public bool AllOffline => _all.All(directory => IsOffline(directory.FullPath));

    public void Add(LogDirectory directory) => _all = _all.Add(directory);

    public void DiskFailed(string logDirectory, Exception error)
    {
        if (_failuresByPath.TryAdd(Path.GetFullPath(logDirectory), error))
        {
            Failed?.Invoke(Path.GetFullPath(logDirectory), error);
        }
    }

    public void DamageFound(Log log) => Damaged?.Invoke(log);

    public void LogInterrupted(TopicPartition partition) => Interrupted?.Invoke(partition);

    /// <summary>
    /// The directory with exactly this configured path, even if it has failed; null if there is none.
    /// </summary>
    public LogDirectory? Find(string path) => _all.FirstOrDefault(directory => directory.FullPath == path);

    /// <summary>The directory into which the partition is moving; null if it is not moving.</summary>
    public LogDirectory? FindMoveTarget(TopicPartition partition) =>
        _all.FirstOrDefault(directory => directory.Futures.ContainsKey(partition));

    /// <summary>Sets the directory in which the partition is created when it is assigned to this broker.</summary>
    public void Prefer(TopicPartition partition, LogDirectory directory) =>
        _preferredDirectories[partition] = directory.Identity.DirectoryId;

    /// <summary>
    /// The log of a topic's partition; null if there is none, or if the log with that name belongs to another topic id.
    /// </summary>
    public Log? Find(TopicPartition partition, Guid topicId)
    {
        var log = FindDirectoryWithLog(partition)?.Logs.GetValueOrDefault(partition);
        return log?.TopicId == topicId ? log : null;
    }

    /// <summary>
    /// The directory that has a log with this name, regardless of its topic id; null if there is none.
    /// </summary>
    public LogDirectory? FindDirectoryWithLog(TopicPartition partition) =>
        _all.FirstOrDefault(directory => directory.Logs.ContainsKey(partition));

    /// <summary>The directory that holds a log.</summary>
    public LogDirectory Of(Log log) => _all.First(directory => directory.FullPath == Path.GetDirectoryName(log.Folder));

    /// <summary>
    /// Returns the log of a topic's partition, and creates it if no directory has it. A new log goes to the wanted
    /// directory; if that is unknown or offline, to the directory with the fewest logs. A log that replaces a lost
    /// folder stays in that folder's directory.
    /// </summary>
    /// <remarks>
    /// A log that belongs to another topic with the same name is set aside. No replica writes it: a running node
    /// deletes a topic's log before another topic gets the name, so this log was there before the node knew its topics.
    /// </remarks>
    /// <param name="wanted">The id of a directory, which may be unknown here.</param>
    /// <param name="cordoned">
    /// The paths of directories that get no new log while another directory works, even if they are wanted.
    /// </param>
    /// <param name="space">Decides whether a new log fits; null to create it in any case.</param>
    /// <exception cref="LogIOException">A shortage, the disk failed, or no working directory is left.</exception>
    public Log Open(
        TopicPartition partition,
        Guid topicId,
        LogSettings settings,
        Guid wanted,
        IReadOnlySet<string> cordoned,
        DiskSpace? space = null)
    {
        if (Find(partition, topicId) is { } openLog)
        {
            return openLog;
        }

        lock (GetPartitionLock(partition))
        {
            if (FindDirectoryWithLog(partition) is { } directory)
            {
                ReopenIfInterrupted(partition);
                var existingLog = directory.Logs[partition];
                if (existingLog.TopicId is null)
                {
                    existingLog.WriteTopicId(topicId);
                }

                if (existingLog.TopicId == topicId)
                {
                    return existingLog;
                }

                directory.MarkStray(partition);
            }

            var directoryId = _preferredDirectories.TryRemove(partition, out var preferred) ? preferred : wanted;
            var log = CreateLog(partition, topicId, settings, directoryId, cordoned, space);
            EndPostponedReplacement(partition, topicId);
            return log;
        }
    }

    /// <summary>Whether a resource shortage has interrupted the log while its directory is still online.</summary>
    public bool MustReopen(Log log) => log.IsInterrupted && !IsOffline(Of(log).FullPath);

    /// <summary>Replaces the partition's log if it <see cref="MustReopen"/>. Blocks on the disk.</summary>
    public void ReopenIfInterrupted(TopicPartition partition)
    {
        lock (GetPartitionLock(partition))
        {
            if (FindDirectoryWithLog(partition)?.Logs.GetValueOrDefault(partition) is { } log && MustReopen(log))
            {
                Of(log).ReopenLog(log);
            }
        }
    }

    /// <summary>
    /// Closes the log of a topic's partition and deletes its folder, if there is one. Blocks on the disk.
    /// </summary>
    public void Delete(TopicPartition partition, Guid topicId)
    {
        EndPostponedReplacement(partition, topicId);
        if (Find(partition, topicId) is not { } log)
        {
            return;
        }

        var directory = Of(log);
        string? markedFolder;
        lock (GetPartitionLock(partition))
        {
            markedFolder = directory.MarkDeleted(partition);
        }

        if (markedFolder is not null)
        {
            directory.DeleteMarked(markedFolder);
        }
    }

    /// <summary>Runs blocking disk work that a caller is waiting for, on a disk thread.</summary>
    public Task RunAsync(Action action) => _threads.RunAsync(action);

    /// <summary>
    /// Like <see cref="RunAsync"/>, for less urgent work such as deleting or evicting large files. It has separate
    /// threads, so that it delays nothing else.
    /// </summary>
    public Task RunInBackgroundAsync(Action action) => _backgroundThreads.RunAsync(action);

    /// <summary>
    /// Like <see cref="RunAsync"/>, for creating logs. It has many threads, so that new topics share a sync.
    /// </summary>
    public Task RunCreationAsync(Action action) => _creatingThreads.RunAsync(action);

    /// <summary>
    /// Finishes the queued disk work and rejects new work, because another process may own a directory once it is
    /// closed.
    /// </summary>
    internal void StopThreads()
    {
        _creatingThreads.Stop();
        _threads.Stop();
        _backgroundThreads.Stop();
    }

    /// <summary>
    /// Resolves partitions that are in more than one directory. That happens after a crash at the end of a move, or
    /// when a failed directory returns with a partition that had moved out while the directory could not be written.
    /// The log with the latest leader epoch stays; if the epochs are equal, the longer log.
    /// </summary>
    /// <param name="assigned">
    /// The partition's directory according to the metadata, which decides if both logs are equally long.
    /// </param>
    /// <param name="setAside">
    /// Called for each folder that is set aside because it has records that the remaining log lacks.
    /// </param>
    /// <exception cref="LogIOException">A disk failed.</exception>
    public void SettleDuplicates(Func<TopicPartition, Guid> assigned, Action<TopicPartition, string> setAside)
    {
        var duplicates = _all.Where(directory => !IsOffline(directory.FullPath))
            .SelectMany(directory => directory.Logs.Select(log => (directory, log.Key)))
            .GroupBy(entry => entry.Key, entry => entry.directory)
            .Where(holders => holders.Count() > 1)
            .ToList();
        foreach (var holders in duplicates)
        {
            var partition = holders.Key;
            var assignedId = assigned(partition);
            var bestFirst = holders
                .OrderByDescending(directory => directory.Logs[partition].LeaderEpochs.Latest ?? -1)
                .ThenByDescending(directory => directory.Logs[partition].LogEndOffset)
                .ThenByDescending(directory => directory.Identity.DirectoryId == assignedId)
                .ToList();
            foreach (var directory in bestFirst[1..])
            {
                RemoveDuplicateLog(partition, directory, bestFirst[0].Logs[partition], setAside);
            }
        }
    }

    /// <summary>
    /// If creating the log takes the chosen directory offline, the next directory is tried: the partition has no
    /// records there yet.
    /// </summary>
    private Log CreateLog(
        TopicPartition partition,
        Guid topicId,
        LogSettings settings,
        Guid wanted,
        IReadOnlySet<string> cordoned,
        DiskSpace? space)
    {
        while (true)
        {
            LogDirectory? chosen = null;
            try
            {
                Log log;
                lock (_placementLock)
                {
                    chosen = FindDirectoryOfLostLog(partition, topicId) ?? ChooseDirectory(wanted, cordoned);
                    // An operator may have put the lost folder back.
                    if (FindPostponedReplacement(partition, topicId) is { } lost && !chosen.HasFolder(partition))
                    {
                        return chosen.RetryReplacement(partition, lost, settings);
                    }

                    space?.ThrowIfTooFullForLog(chosen, partition);
                    log = chosen.OpenLog(partition, settings, syncsName: false);
                }

                if (log.TopicId is { } storedTopicId && storedTopicId != topicId)
                {
                    // The folder has appeared since the logs were loaded.
                    chosen.MarkStray(partition);
                    continue;
                }

                chosen.BindNewLog(log, topicId);
                return log;
            }
            catch (LogIOException) when (chosen is not null && IsOffline(chosen.FullPath))
            {
                // The next iteration chooses among the directories that still work.
            }
        }
    }

    /// <summary>
    /// A lost log waits for its directory while that is online: in another one, a crash could leave an empty folder
    /// that no checkpoint describes.
    /// </summary>
    private LogDirectory? FindDirectoryOfLostLog(TopicPartition partition, Guid topicId) => _all
        .Where(directory => !IsOffline(directory.FullPath))
        .FirstOrDefault(directory => directory.FindPostponedReplacement(partition, topicId) is not null);

    private LostLog? FindPostponedReplacement(TopicPartition partition, Guid topicId) => _all
        .Select(directory => directory.FindPostponedReplacement(partition, topicId))
        .FirstOrDefault(lost => lost is not null);

    private void EndPostponedReplacement(TopicPartition partition, Guid topicId)
    {
        foreach (var directory in _all)
        {
            if (directory.FindPostponedReplacement(partition, topicId) is not null)
            {
                directory.EndPostponedReplacement(partition);
            }
        }
    }

    private Lock GetPartitionLock(TopicPartition partition) =>
        _partitionLocks[(uint)partition.GetHashCode() % _partitionLocks.Length];

    private LogDirectory ChooseDirectory(Guid wanted, IReadOnlySet<string> cordoned)
    {
        var best = _all
            .Where(directory => !IsOffline(directory.FullPath))
            .OrderBy(directory => cordoned.Contains(directory.FullPath))
            .ThenByDescending(directory => directory.Identity.DirectoryId == wanted)
            .ThenBy(directory => directory.Logs.Count)
            .FirstOrDefault();
        return best ?? throw new LogIOException("No log directory is left.", _failuresByPath.Values.First());
    }

    private void RemoveDuplicateLog(
        TopicPartition partition, LogDirectory directory, Log keptLog, Action<TopicPartition, string> setAside)
    {
        var duplicate = directory.Logs[partition];
        // The kept log may have replaced a lost folder, which an operator has now brought back.
        var hasEarlierRecords = duplicate.LogStartOffset < Math.Min(duplicate.LogEndOffset, keptLog.FirstSegmentOffset);
        if (hasEarlierRecords || !LogCopy.IsPartOf(duplicate, keptLog))
        {
            setAside(partition, directory.MarkStray(partition)!);
            return;
        }

        // Take over the log start offset and high watermark, because the directory of the remaining log may not have
        // checkpointed them.
        keptLog.AdvanceLogStartOffset(Math.Min(duplicate.LogStartOffset, keptLog.LogEndOffset));
        keptLog.OnHighWatermark(
            Math.Max(keptLog.HighWatermark, Math.Min(duplicate.HighWatermark, keptLog.LogEndOffset)));
        // Checkpoint the start before deleting the other log. Otherwise a crash could bring deleted records back.
        Of(keptLog).PersistLogStart(keptLog);
        directory.DeleteLog(partition);
    }

    /// <summary>Closes the logs without writing anything, as a crash would.</summary>
    public void Dispose()
    {
        foreach (var directory in _all)
        {
            directory.Dispose();
        }
    }
}
