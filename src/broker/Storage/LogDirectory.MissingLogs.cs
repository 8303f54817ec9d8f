using System.Collections.Concurrent;
using System.Collections.Immutable;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

// The logs whose folders are gone. Only the checkpoints show where they ended, until new logs have stored that.
public sealed partial class LogDirectory
{
    /// <summary>The missing logs that a shortage has kept from being replaced.</summary>
    private readonly ConcurrentDictionary<TopicPartition, LostLog> _postponedReplacements = new();

    /// <summary>
    /// The partitions that had a checkpoint entry but no folder when the logs were loaded, with their checkpointed end
    /// offsets. After a crash, this may include partitions that had just been deleted.
    /// </summary>
    public IReadOnlyDictionary<TopicPartition, long> MissingLogs { get; private set; } =
        ImmutableDictionary<TopicPartition, long>.Empty;

    /// <summary>Whether <see cref="MissingLogs"/> tells nothing, because the checkpoints were lost.</summary>
    public bool HadLostCheckpoints { get; private set; }

    /// <summary>
    /// Creates empty logs that know where some of the <see cref="MissingLogs"/> ended. The checkpoints may then drop
    /// the others. Call it after <see cref="LoadLogs"/>, before any log is used.
    /// </summary>
    /// <param name="topicIds">The partitions to replace, each with its topic's id.</param>
    public void ReplaceMissingLogs(
        IReadOnlyDictionary<TopicPartition, Guid> topicIds, Func<TopicPartition, LogSettings> settings) =>
        GuardDiskAccess(() =>
        {
            RunInParallel(
                topicIds, SyncingThreads, entry => ReplaceMissingLog(entry.Key, entry.Value, settings(entry.Key)));
            var newLogs = topicIds.Keys.Where(_logs.ContainsKey).Select(partition => _logs[partition]).ToList();
            if (newLogs.Count > 0)
            {
                _environment.Disk.SyncFolder(FullPath);
            }

            _checkpoints.KeepEntries(_postponedReplacements.Keys);
            LowerCheckpointsOrInterrupt(newLogs);
        });

    /// <summary>Finds a log that a shortage has kept <see cref="ReplaceMissingLogs"/> from replacing.</summary>
    public LostLog? FindPostponedReplacement(TopicPartition partition, Guid topicId) =>
        _postponedReplacements.TryGetValue(partition, out var lost) && lost.TopicId == topicId ? lost : null;

    /// <summary>Lets the checkpoints drop a lost log, because it is replaced, put back or deleted.</summary>
    public void EndPostponedReplacement(TopicPartition partition)
    {
        _postponedReplacements.TryRemove(partition, out _);
        _checkpoints.ReleaseEntries(partition);
        // A folder that was put back may be an older copy.
        if (_logs.TryGetValue(partition, out var log))
        {
            LowerCheckpointsOrInterrupt([log]);
        }
    }

    /// <summary>Whether the partition has a folder here, with or without an open log.</summary>
    public bool HasFolder(TopicPartition partition) =>
        GuardDiskAccess(() => _environment.Disk.FolderExists(ChooseFolder(partition)));

    /// <summary>
    /// Retries a replacement that this or a failed directory has postponed. After a shortage, it may be called again.
    /// </summary>
    /// <param name="partition">Must have no folder here.</param>
    /// <returns>The new log, which may be <see cref="Log.IsInterrupted"/>.</returns>
    public Log RetryReplacement(TopicPartition partition, LostLog lost, LogSettings settings)
    {
        var log = CreateReplacement(partition, lost, settings, syncsNames: true);
        try
        {
            GuardDiskAccess(() => _checkpoints.RemoveStaleEntries(partition));
        }
        catch (LogIOException error) when (error.IsShortage())
        {
            // Some entries may be gone, so the folder must stay. Its reopening lowers the others.
            log.Interrupt(error);
        }
        catch (LogIOException)
        {
            log.Dispose();
            throw;
        }

        // Register the log last: it must take no records while the old entries exist.
        RegisterLog(log);
        return log;
    }

    private void LowerCheckpointsOrInterrupt(List<Log> logs)
    {
        try
        {
            logs.ForEach(LowerCheckpoints);
        }
        catch (LogIOException error) when (error.IsShortage())
        {
            // The other partitions must not wait. These logs take no records until a reopening has lowered them.
            logs.ForEach(log => log.Interrupt(error));
        }
    }

    private void FindMissingLogs(FolderScan scan)
    {
        MissingLogs = _checkpoints.KnownEndOffsets.ExceptBy(scan.Partitions.Keys, entry => entry.Key).ToDictionary();
        HadLostCheckpoints = !IsNew && _checkpoints.AreEndOffsetsLost;
        _checkpoints.KeepEntries(MissingLogs.Keys);
    }

    private void ReplaceMissingLog(TopicPartition partition, Guid topicId, LogSettings settings)
    {
        var recovery = _checkpoints.GetRecoveryState(partition, cleanShutdown: false);
        var lost = new LostLog(topicId, MissingLogs[partition], recovery);
        try
        {
            RegisterLog(CreateReplacement(partition, lost, settings, syncsNames: false));
        }
        catch (LogIOException error) when (error.IsShortage())
        {
            // The other partitions must not wait. This one's replica tries again, and reports the shortage.
            _postponedReplacements[partition] = lost;
        }
    }

    /// <summary>Creates an empty log that has stored the lost log's offsets. A shortage removes it again.</summary>
    /// <param name="syncsNames">Whether to make the names of the folder and of its files durable.</param>
    private Log CreateReplacement(TopicPartition partition, LostLog lost, LogSettings settings, bool syncsNames)
    {
        var folder = GuardDiskAccess(() => CreateFolder(partition));
        Log? log = null;
        try
        {
            log = Log.Open(folder, settings, _environment, lost.Recovery);
            log.BindNewLogToTopic(lost.TopicId, _topicIds);
            log.Completeness.MarkIncomplete(lost.EndOffset);
            if (syncsNames)
            {
                // If all records were deleted before the loss, only the first segment's name has the end offset.
                GuardDiskAccess(() => _environment.Disk.SyncFolder(folder));
                GuardDiskAccess(() => _environment.Disk.SyncFolder(FullPath));
            }

            return log;
        }
        catch (LogIOException error)
        {
            log?.Dispose();
            if (error.IsShortage())
            {
                GuardDiskAccess(() => _folders.Delete(partition, folder));
            }

            throw;
        }
    }

    private string CreateFolder(TopicPartition partition)
    {
        lock (_openLock)
        {
            var folder = ChooseFolder(partition);
            _environment.Disk.CreateFolder(folder);
            return folder;
        }
    }

    private string ChooseFolder(TopicPartition partition)
    {
        lock (_openLock)
        {
            ObjectDisposedException.ThrowIf(_checkpoints.IsClosed, this);
            return _folders.ChoosePath(partition);
        }
    }
}
