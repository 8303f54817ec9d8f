using System.Collections.Immutable;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

// The logs whose folders are gone. Only the checkpoints show where they ended, until new logs have stored that.
public sealed partial class LogDirectory
{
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

            _checkpoints.KeepEntries(topicIds.Keys.Where(partition => !_logs.ContainsKey(partition)));
            try
            {
                newLogs.ForEach(LowerCheckpoints);
            }
            catch (LogIOException error) when (error.IsShortage())
            {
                // The other partitions must not wait. These logs take no records until a reopening has lowered them.
                newLogs.ForEach(log => log.Interrupt(error));
            }
        });

    private void FindMissingLogs(FolderScan scan)
    {
        MissingLogs = _checkpoints.KnownEndOffsets.ExceptBy(scan.Partitions.Keys, entry => entry.Key).ToDictionary();
        HadLostCheckpoints = !IsNew && _checkpoints.AreEndOffsetsLost;
        _checkpoints.KeepEntries(MissingLogs.Keys);
    }

    private void ReplaceMissingLog(TopicPartition partition, Guid topicId, LogSettings settings)
    {
        string? folder = null;
        Log? log = null;
        try
        {
            folder = CreateFolder(partition);
            var recovery = _checkpoints.GetRecoveryState(partition, cleanShutdown: false);
            log = Log.Open(folder, settings, _environment, recovery);
            RegisterLog(log);
            log.BindNewLogToTopic(topicId, _topicIds);
            log.MarkIncomplete(MissingLogs[partition]);
        }
        catch (LogIOException error) when (error.IsShortage())
        {
            // The other partitions must not wait. This one's replica creates the log later, and reports the shortage.
            _logs.TryRemove(partition, out _);
            log?.Dispose();
            if (folder is not null)
            {
                GuardDiskAccess(() => _folders.Delete(partition, folder));
            }
        }
    }

    private string CreateFolder(TopicPartition partition) => GuardDiskAccess(() =>
    {
        lock (_openLock)
        {
            var folder = _folders.ChoosePath(partition);
            _environment.Disk.CreateFolder(folder);
            return folder;
        }
    });
}
