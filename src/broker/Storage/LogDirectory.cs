using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>What loading a log directory found besides its logs.</summary>
/// <param name="StrayFolders">Named <c>…-stray</c>: set aside by an earlier start, and never deleted.</param>
/// <param name="UnknownFolders">Their names are not those of partitions; they are left alone.</param>
/// <param name="RemovedFolders">Named <c>…-delete</c>: an earlier process had begun to delete them.</param>
/// <param name="Repaired">Partitions that had to be repaired.</param>
public sealed record LoadReport(
    ImmutableArray<string> StrayFolders,
    ImmutableArray<string> UnknownFolders,
    ImmutableArray<string> RemovedFolders,
    ImmutableDictionary<TopicPartition, RecoveryReport> Repaired);

/// <summary>
/// One entry of <c>log.dirs</c>: its lock, identity, checkpoints, journal, clean-shutdown marker and partitions.
/// </summary>
/// <remarks>
/// Shortages and disk errors throw <see cref="LogIOException"/>; the latter are reported to the error sink.
/// Thread-safe.
/// </remarks>
public sealed partial class LogDirectory : IDisposable
{
    public const string LockFile = ".lock";
    public const string CleanShutdownFile = ".kafka_cleanshutdown";
    private const string MountPointsFile = "mount-points";

    /// <summary>Syncing many files at once costs the disk little more than syncing one.</summary>
    private const int SyncingThreads = 16;

    /// <summary>
    /// After a crash, the whole volume is synced at once if there are at least this many logs. Fewer logs are synced
    /// individually, because a volume sync also waits for other programs' files.
    /// </summary>
    internal const int MinLogsForVolumeSync = 200;

    /// <summary>
    /// Logs beyond this number hold no file descriptor until they are used. The descriptors of the first logs are a
    /// reserve, which is freed when descriptors run out.
    /// </summary>
    internal const int MaxUnusedOpenLogs = 200;

    private readonly LogEnvironment _environment;
    private readonly IDisposable _directoryLock;
    private readonly DirectoryCheckpoints _checkpoints;
    private readonly TopicIdFile _topicIds;
    private readonly PartitionFolders _folders;
    private readonly Lock _openLock = new();

    // Concurrency level 1, because each new log reads Count, which takes all of the dictionary's locks.
    private readonly ConcurrentDictionary<TopicPartition, Log> _logs = new(concurrencyLevel: 1, capacity: 0);

    private LogDirectory(string path, MetaProperties identity, LogEnvironment environment, IDisposable directoryLock)
    {
        FullPath = path;
        Identity = identity;
        _environment = environment;
        _directoryLock = directoryLock;
        _checkpoints = new DirectoryCheckpoints(environment, path, () => _logs.Select(entry => entry.Value));
        _topicIds = new TopicIdFile(environment.Disk, path, _logs);
        _folders = new PartitionFolders(environment, path);
        Journal = new Journal(environment, path, () => _logs.Values.Any(log => log.HasDiskFailed));
        var markerPath = Path.Combine(path, CleanShutdownFile);
        WasCleanShutdown = environment.Disk.FileExists(markerPath);
        if (WasCleanShutdown)
        {
            PreviousBrokerEpoch = ReadBrokerEpoch(environment.Disk.ReadAll(markerPath));
        }
    }

    public string FullPath { get; }
    public MetaProperties Identity { get; }

    /// <summary>
    /// The directory had no <c>meta.properties</c>: it is new, was emptied, or its disk is not mounted.
    /// </summary>
    public bool IsNew { get; private init; }

    /// <summary>The last process closed every log of the directory.</summary>
    public bool WasCleanShutdown { get; }

    /// <summary>
    /// The broker epoch of the previous process; null if that process did not shut down cleanly or had no epoch.
    /// </summary>
    public long? PreviousBrokerEpoch { get; }

    public IReadOnlyDictionary<TopicPartition, Log> Logs => _logs;

    public bool HasPostponedRemovals => _folders.HasPostponedRemovals;

    /// <summary>The id with which a log of this topic name was last created here; null if it is unknown.</summary>
    public Guid? FindLastTopicId(string topic) => _topicIds.Find(topic);

    /// <summary>
    /// Creates the directory if it is missing, locks it, and checks or writes its cluster id and node id.
    /// </summary>
    /// <param name="clusterId">The cluster that this node belongs to.</param>
    /// <param name="problem">If the result is false, a sentence that explains why.</param>
    /// <param name="heldLock">The directory's lock, if the caller has it already. This method takes it over.</param>
    public static bool TryOpen(
        string path,
        string clusterId,
        int nodeId,
        LogEnvironment environment,
        out LogDirectory? directory,
        out string problem,
        IDisposable? heldLock = null)
    {
        directory = null;
        path = Path.GetFullPath(path);
        var directoryLock = heldLock;
        try
        {
            var disk = environment.Disk;
            disk.CreateFolder(path);
            directoryLock ??= disk.TryLock(Path.Combine(path, LockFile));
            if (directoryLock is null)
            {
                problem = DescribeLockConflict(path);
                return false;
            }
            var isNew = !disk.FileExists(Path.Combine(path, MetaProperties.FileName));
            if (!TryReadOrCreateIdentity(disk, path, clusterId, nodeId, environment, out var identity, out problem))
            {
                directoryLock.Dispose();
                return false;
            }
            directory = new LogDirectory(path, identity!, environment, directoryLock) { IsNew = isNew };
            return true;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            directoryLock?.Dispose();

            // Rethrow a shortage, so that startup waits until it ends. A full disk may stay full, so it counts as
            // failed instead, and does not delay the node's other disks.
            if (Shortages.Classify(error) is not (Shortage.None or Shortage.Space))
            {
                throw;
            }

            environment.Errors.DiskFailed(path, error);
            problem = $"The log directory '{path}' cannot be used: {error.Message}";
            return false;
        }
    }

    public static string DescribeLockConflict(string path) =>
        $"The log directory '{path}' is already in use by another process.";

    /// <summary>
    /// Writes the broker's new epoch into the clean-shutdown marker, if the marker exists. A process that ends before
    /// it has loaded its logs has lost nothing, and the next process needs this epoch to prove that to the controller.
    /// </summary>
    public void RecordBrokerEpoch(long brokerEpoch) => GuardDiskAccess(() =>
    {
        if (_environment.Disk.FileExists(Path.Combine(FullPath, CleanShutdownFile)))
        {
            WriteCleanShutdownMarker(brokerEpoch);
        }
    });

    /// <summary>Reads the paths at which the node has seen its directories. Each line has an id and a path.</summary>
    public string[] ReadMountPoints() => GuardDiskAccess<string[]>(() =>
    {
        var path = Path.Combine(FullPath, MountPointsFile);
        if (!_environment.Disk.FileExists(path))
        {
            return [];
        }

        var text = Encoding.UTF8.GetString(_environment.Disk.ReadAll(path));
        return text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    });

    public void WriteMountPoints(IEnumerable<string> lines) => GuardDiskAccess(() =>
    {
        var bytes = Encoding.UTF8.GetBytes(string.Join('\n', lines) + '\n');
        _environment.Disk.Replace(Path.Combine(FullPath, MountPointsFile), bytes, sync: true);
    });

    /// <summary>Tests by writing a file, because a disk with free bytes may still be out of quota or inodes.</summary>
    public bool IsTooFullForFile()
    {
        try
        {
            _environment.Disk.WriteProbe(FullPath, bytes: 1);
            return false;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            return Shortages.Classify(error) == Shortage.Space;
        }
    }

    /// <summary>
    /// Opens all partition folders in parallel, then deletes the clean-shutdown marker, because this process may now
    /// append.
    /// </summary>
    /// <param name="settings">
    /// Also called for topics that no longer exist. The caller must set aside logs that the metadata does not know.
    /// </param>
    /// <param name="threads">The broker's <c>num.recovery.threads.per.data.dir</c>.</param>
    public LoadReport LoadLogs(Func<TopicPartition, LogSettings> settings, int threads) => GuardDiskAccess(() =>
    {
        var scan = FolderScan.Take(_environment.Disk, FullPath);
        foreach (var folder in scan.ToDelete)
        {
            _folders.DeleteMarked(folder);
        }

        FindMissingLogs(scan);
        var replay = ReplayJournal(scan.Partitions.Values, threads);
        RecoverLogs(scan.Partitions, replay, settings, threads);
        DeleteJournalMarkers(replay);
        // Lower the checkpoints of logs that lost records to damage or a crash. Otherwise the next start would treat
        // new records at those offsets as durable, committed or compacted.
        foreach (var log in _logs.Values)
        {
            _checkpoints.LowerAfterTruncation(log);
        }

        _checkpoints.ReplaceLostRecoveryPoints();
        RunInParallel(scan.Futures, threads, folder => LoadFutureLog(folder, settings));
        // Delete the marker only now. Opening a cleanly closed log does not change it, so the marker stays valid during
        // loading.
        _environment.Disk.DeleteFile(Path.Combine(FullPath, CleanShutdownFile));
        _environment.Disk.SyncFolder(FullPath);
        var repaired = _logs.Values.Where(log => !log.Recovery.IsClean)
            .ToImmutableDictionary(log => log.TopicPartition, log => log.Recovery);
        return new LoadReport(scan.Stray, scan.Unknown, scan.ToDelete, repaired);
    });

    /// <summary>Creates or opens one partition's log; the folder's name is made durable.</summary>
    /// <param name="syncsName">False if the caller calls <see cref="BindNewLog"/> before the log is used.</param>
    public Log OpenLog(TopicPartition topicPartition, LogSettings settings, bool syncsName = true) =>
        GuardDiskAccess(() =>
        {
            lock (_openLock)
            {
                if (_logs.TryGetValue(topicPartition, out var existingLog))
                {
                    return existingLog;
                }

                var folder = ChooseFolder(topicPartition);
                Log log;
                if (_environment.Disk.FolderExists(folder))
                {
                    var recovery = _checkpoints.GetRecoveryState(topicPartition, WasCleanShutdown);
                    log = Log.Open(folder, settings, _environment, recovery);
                }
                else
                {
                    log = CreateLog(topicPartition, folder, settings);
                }

                if (syncsName)
                {
                    _environment.Disk.SyncFolder(FullPath);
                }

                RegisterLog(log);
                return log;
            }
        });

    /// <summary>
    /// Replaces a log that <see cref="Log.IsInterrupted"/>. The caller must keep it from being deleted meanwhile.
    /// </summary>
    public Log ReopenLog(Log interrupted) => GuardDiskAccess(() =>
    {
        var log = interrupted.Reopen();
        try
        {
            // The interrupted change may have been a truncation. Lower the checkpoints before any writer can find the
            // new log.
            _checkpoints.LowerAfterTruncation(interrupted);
        }
        catch
        {
            log.Dispose();
            throw;
        }
        RegisterLog(log);
        return log;
    });

    /// <summary>
    /// Binds a new log to its topic id, with one sync for all logs of a topic. The log's name becomes durable with its
    /// first flush. After an error the log is closed and forgotten, so that it can be created again.
    /// </summary>
    public void BindNewLog(Log log, Guid topicId)
    {
        try
        {
            log.BindNewLogToTopic(topicId, _topicIds);
        }
        catch (LogIOException error)
        {
            _logs.TryRemove(KeyValuePair.Create(log.TopicPartition, log));
            log.Dispose();
            if (error.IsShortage() && log.LogEndOffset == 0)
            {
                GuardDiskAccess(() => _folders.Delete(log.TopicPartition, log.Folder));
            }

            throw;
        }
    }

    /// <summary>
    /// Closes a partition's log and deletes its folder. The folder is renamed first, so that a crash leaves no
    /// half-deleted partition.
    /// </summary>
    public void DeleteLog(TopicPartition topicPartition)
    {
        if (MarkDeleted(topicPartition) is { } folder)
        {
            DeleteMarked(folder);
        }
    }

    /// <summary>The quick first half of <see cref="DeleteLog"/>: closes the log and renames its folder.</summary>
    /// <returns>
    /// The renamed folder, which the caller or else the next startup deletes. Null if there is no such log, or if the
    /// rename and the deletion are postponed.
    /// </returns>
    public string? MarkDeleted(TopicPartition topicPartition) =>
        CloseLogAndMarkFolder(topicPartition, _folders.MarkDeleted);

    /// <param name="folder">From <see cref="MarkDeleted"/>.</param>
    public void DeleteMarked(string folder) => GuardDiskAccess(() => _folders.DeleteMarked(folder));

    /// <summary>Renames and deletes the folders whose removal a shortage has postponed. Call it on a timer.</summary>
    public void FinishRemovals() => GuardDiskAccess(_folders.FinishRemovals);

    /// <summary>
    /// Closes the log of a partition that the metadata does not know, and renames its folder; the records stay there.
    /// </summary>
    /// <returns>The folder's new path; null when there is no such log.</returns>
    public string? MarkStray(TopicPartition topicPartition) =>
        CloseLogAndMarkFolder(topicPartition, _folders.MarkStray);

    /// <summary>The volume's total and usable bytes, for DescribeLogDirs (KIP-827).</summary>
    public (long TotalBytes, long UsableBytes) Space() => GuardDiskAccess(() => _environment.Disk.Space(FullPath));

    /// <summary>
    /// Checkpoints the recovery point, high watermark and log start offset of each log, for the next start.
    /// </summary>
    public void WriteCheckpoints() => GuardDiskAccess(_checkpoints.WriteChanged);

    /// <inheritdoc cref="DirectoryCheckpoints.LowerAfterTruncation"/>
    public void LowerCheckpoints(Log log) => GuardDiskAccess(() => _checkpoints.LowerAfterTruncation(log));

    /// <inheritdoc cref="DirectoryCheckpoints.PersistStart"/>
    public void PersistLogStart(Log log) => GuardDiskAccess(() => _checkpoints.PersistStart(log));

    /// <inheritdoc cref="DirectoryCheckpoints.PersistCleanedOffsets"/>
    internal void PersistCleanedOffsets() => GuardDiskAccess(_checkpoints.PersistCleanedOffsets);

    /// <summary>The clock of this directory's logs.</summary>
    public TimeProvider Clock => _environment.Clock;

    /// <summary>
    /// Closes every log, writes the checkpoints and the clean-shutdown marker if no log has failed, and unlocks the
    /// directory.
    /// </summary>
    /// <param name="brokerEpoch">-1 when it is not known.</param>
    public void Close(long brokerEpoch = -1)
    {
        if (_checkpoints.IsClosed)
        {
            return;
        }

        try
        {
            var options = new ParallelOptions { MaxDegreeOfParallelism = SyncingThreads };
            Parallel.ForEach(GetLogsAndFutures(), options, CloseLogIgnoringFailure);
            FinishRemovals();

            var isCleanShutdown = GetLogsAndFutures().All(log => log.Failure is null) && !_folders.HasUnmarkedFolders;
            if (isCleanShutdown)
            {
                GuardDiskAccess(Journal.Delete);
                GuardDiskAccess(_checkpoints.Write);
                GuardDiskAccess(() => WriteCleanShutdownMarker(brokerEpoch));
            }
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Closes the logs and unlocks the directory without writing anything, as a crash would.</summary>
    public void Dispose()
    {
        if (!_checkpoints.Close())
        {
            return;
        }

        foreach (var log in GetLogsAndFutures())
        {
            log.Dispose();
        }

        Journal.Dispose();
        _directoryLock.Dispose();
    }

    private IEnumerable<Log> GetLogsAndFutures() => _logs.Values.Concat(_futures.Values);

    private Log CreateLog(TopicPartition partition, string folder, LogSettings settings)
    {
        _checkpoints.RemoveStaleEntries(partition);
        try
        {
            var log = Log.Open(
                folder, settings, _environment, _checkpoints.GetRecoveryState(partition, WasCleanShutdown));
            log.Completeness.MarkComplete();
            return log;
        }
        catch (LogIOException error) when (error.IsShortage())
        {
            if (_environment.Disk.FolderExists(folder))
            {
                _folders.Delete(partition, folder);
            }

            throw;
        }
    }

    private void RegisterLog(Log log)
    {
        if (_logs.Count >= MaxUnusedOpenLogs)
        {
            log.Segments.Active.File.TryClose();
        }

        _logs[log.TopicPartition] = log;
    }

    private void RecoverLogs(
        IReadOnlyDictionary<TopicPartition, string> folders,
        JournalReplay replay,
        Func<TopicPartition, LogSettings> settings,
        int threads)
    {
        var syncsWholeVolume = !WasCleanShutdown && folders.Count >= MinLogsForVolumeSync;
        using var volume = syncsWholeVolume ? _environment.Disk.TryOpenVolume(FullPath) : null;
        try
        {
            RunInParallel(folders.Keys, threads, partition =>
            {
                var recovery = _checkpoints.GetRecoveryState(partition, WasCleanShutdown) with
                {
                    CallerSyncs = volume is not null,
                    JournaledOffset = replay.GetDurableOffset(folders[partition]),
                };
                RegisterLog(Log.Open(folders[partition], settings(partition), _environment, recovery));
            });
        }
        finally
        {
            // Sync even after an error, because the next checkpoint records the opened logs as durable.
            volume?.Sync();
        }
        _topicIds.RestoreIds();
        if (!WasCleanShutdown && volume is null)
        {
            _topicIds.SyncInterrupted();
        }
    }

    // A log that fails while closing has already reported to the error sink. The other logs still close, but the
    // directory gets no clean-shutdown marker.
    private static void CloseLogIgnoringFailure(Log log)
    {
        try
        {
            log.Close();
        }
        catch (LogIOException)
        {
            log.Dispose();
        }
    }

    private static bool TryReadOrCreateIdentity(
        IDisk disk,
        string path,
        string clusterId,
        int nodeId,
        LogEnvironment environment,
        out MetaProperties? identity,
        out string problem)
    {
        identity = MetaProperties.TryRead(disk, path, out problem);
        if (problem.Length > 0)
        {
            return false;
        }

        if (identity is null)
        {
            identity = new MetaProperties(clusterId, nodeId, environment.NextUuid());
            identity.Write(disk, path);
        }
        else if (identity.ClusterId != clusterId)
        {
            problem = $"The log directory '{path}' belongs to the cluster '{identity.ClusterId}', and this node to '{clusterId}'.";
        }
        else if (identity.NodeId != nodeId)
        {
            problem = $"The log directory '{path}' belongs to node {identity.NodeId}, and this is node {nodeId}.";
        }
        return problem.Length == 0;
    }

    private static long? ReadBrokerEpoch(byte[] marker)
    {
        try
        {
            using var json = JsonDocument.Parse(marker);
            if (!json.RootElement.TryGetProperty("brokerEpoch", out var element) || !element.TryGetInt64(out var epoch))
            {
                return null;
            }

            return epoch >= 0 ? epoch : null;
        }
        catch (JsonException)
        {
            // Kafka left the marker empty before it stored the epoch. It still means a clean shutdown.
            return null;
        }
    }

    private void WriteCleanShutdownMarker(long brokerEpoch)
    {
        var content = Encoding.UTF8.GetBytes($"{{\"version\":0,\"brokerEpoch\":{brokerEpoch}}}");
        _environment.Disk.Replace(Path.Combine(FullPath, CleanShutdownFile), content, sync: true);
    }

    private string? CloseLogAndMarkFolder(
        TopicPartition topicPartition, Func<TopicPartition, string, string?> markFolder)
    {
        if (!_logs.TryRemove(topicPartition, out var log))
        {
            return null;
        }

        log.Dispose();
        return GuardDiskAccess(() => markFolder(topicPartition, log.Folder));
    }

    /// <exception cref="LogIOException">The first one that an action threw. The other actions still run.</exception>
    private void RunInParallel<T>(IEnumerable<T> items, int threads, Action<T> action)
    {
        var failures = new ConcurrentQueue<LogIOException>();
        var pendingItems = new ConcurrentQueue<T>(items);
        void ProcessItems()
        {
            while (pendingItems.TryDequeue(out var item))
            {
                try
                {
                    action(item);
                }
                catch (LogIOException error)
                {
                    failures.Enqueue(error);
                }
            }
        }

        // Use dedicated threads, because the metadata quorum needs the thread pool meanwhile.
        var workers = new Task[Math.Min(pendingItems.Count, Math.Max(1, threads))];
        for (var i = 0; i < workers.Length; i++)
        {
            workers[i] = _environment.Threads.RunOnOwnThread(ProcessItems);
        }

        Task.WaitAll(workers);
        if (failures.TryPeek(out var failure))
        {
            throw failure;
        }
    }

    private void GuardDiskAccess(Action action) => GuardDiskAccess(() =>
    {
        action();
        return true;
    });

    private T GuardDiskAccess<T>(Func<T> function)
    {
        try
        {
            return function();
        }
        catch (Exception error) when (error is not LogIOException && error.IsDiskErrorOrShortage())
        {
            throw _environment.ReportError(FullPath, $"The log directory '{FullPath}' cannot be used", error);
        }
    }
}
