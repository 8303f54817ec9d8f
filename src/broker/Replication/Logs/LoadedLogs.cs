using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Opens the logs of a broker's directories at the start, and removes from use those that the committed metadata does
/// not assign to it.
/// </summary>
internal sealed class LoadedLogs(ReplicaMetadata metadata, LogDirectories directories, ILogger logger)
{
    private const int MaxDamagedTopicIdCharacters = 4;

    /// <summary>Opens every log of every directory, several at a time.</summary>
    /// <param name="threads">Threads per directory (<c>num.recovery.threads.per.data.dir</c>).</param>
    /// <returns>
    /// The replicas that belong here and had no log, each with the end offset that its log is known to have had, or 0.
    /// </returns>
    public Dictionary<ReplicaId, long> Load(int threads)
    {
        Parallel.ForEach(
            directories.All, directory => RunOrTakeOffline(directory, () => LoadDirectory(directory, threads)));
        ResolveDuplicateLogs();
        // First, because a new log makes its directory forget the ids of deleted topics.
        var missingLogs = FindMissingLogs();
        foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
        {
            RunOrTakeOffline(directory, () => ReplaceMissingLogs(directory));
        }

        return missingLogs;
    }

    /// <summary>Whether a replica without a log belongs in a directory that cannot tell where that log ended.</summary>
    public bool IsEndUnknown(ReplicaId id)
    {
        var assigned = metadata.RegistrationOf(id)?.DirectoryOf(metadata.BrokerId);
        return directories.All.Any(
            directory => directory.HadLostCheckpoints && directory.Identity.DirectoryId == assigned);
    }

    private void LoadDirectory(LogDirectory directory, int threads)
    {
        var report = directory.LoadLogs(metadata.SettingsOf, threads);
        foreach (var folder in report.StrayFolders)
        {
            ReplicationEvents.StrayKept(logger, folder);
        }

        SetStrayLogsAside(directory);
        DeleteStrayCopies(directory);
    }

    private void RunOrTakeOffline(LogDirectory directory, Action step)
    {
        try
        {
            step();
        }
        catch (LogIOException e) when (!MustPostponeStart(e))
        {
            // Take the partly loaded directory offline. The other directories continue to serve their logs.
            directories.DiskFailed(directory.FullPath, e);
        }
    }

    /// <summary>Replaces the lost logs at once, so that a crash cannot forget where they ended.</summary>
    private void ReplaceMissingLogs(LogDirectory directory)
    {
        var topicIds = new Dictionary<TopicPartition, Guid>();
        foreach (var partition in directory.MissingLogs.Keys)
        {
            if (metadata.Current.FindTopic(partition.Topic) is { } topic && MustReplace(directory, partition, topic.Id))
            {
                topicIds.Add(partition, topic.Id);
            }
        }

        directory.ReplaceMissingLogs(topicIds, metadata.SettingsOf);
    }

    private bool MustReplace(LogDirectory directory, TopicPartition partition, Guid topicId)
    {
        var hasLog = directories.FindDirectoryWithLog(partition) is not null;
        if (hasLog || !IsPlacedHere(partition, topicId) || !HasLostRecords(directory, partition, topicId))
        {
            return false;
        }

        // In another directory than the assigned one, the entry may be the leftover of a move.
        var assigned = GetAssignedDirectory(partition);
        var mayChooseDirectory = assigned == DirectoryIds.Unassigned && !directories.Failures.Any();
        return assigned == directory.Identity.DirectoryId || mayChooseDirectory;
    }

    /// <summary>
    /// Whether the node's start must wait until a resource shortage ends. A full disk may stay full, so it postpones
    /// the start only if the node has no other log directory.
    /// </summary>
    private bool MustPostponeStart(LogIOException error) => Shortages.Classify(error) switch
    {
        Shortage.None => false,
        Shortage.Space => directories.All.Length == 1,
        _ => true,
    };

    private Dictionary<ReplicaId, long> FindMissingLogs()
    {
        var missing = new Dictionary<ReplicaId, long>();
        foreach (var topic in metadata.Current.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = new TopicPartition(topic.Name, index);
                if (!topic.Partitions[index].Replicas.Contains(metadata.BrokerId)
                    || directories.FindDirectoryWithLog(partition) is not null)
                {
                    continue;
                }

                var formerDirectory = directories.All.FirstOrDefault(
                    directory => HasLostRecords(directory, partition, topic.Id));
                if (formerDirectory is not null)
                {
                    ReplicationEvents.FolderMissing(logger, partition, formerDirectory.MissingLogs[partition]);
                }

                missing.Add(
                    new ReplicaId(topic.Id, index, metadata.BrokerId), formerDirectory?.MissingLogs[partition] ?? 0);
            }
        }

        return missing;
    }

    /// <summary>
    /// After a crash, a checkpoint may belong to a just-deleted topic with the same name. Without an id that proves it,
    /// the records count as lost: a false alarm does less harm than an empty log that becomes leader.
    /// </summary>
    private static bool HasLostRecords(LogDirectory directory, TopicPartition partition, Guid topicId)
    {
        var isOfDeletedTopic = directory.FindLastTopicId(partition.Topic) is { } lastId && lastId != topicId;
        return directory.MissingLogs.GetValueOrDefault(partition) > 0 && !isOfDeletedTopic;
    }

    /// <summary>
    /// Repairs a corrupted topic id in a log's folder. Topic ids are random, so a stored id that differs from the
    /// topic's id in only a few characters must be a damaged copy of it.
    /// </summary>
    private void RepairTopicId(Log log)
    {
        if (log.TopicId is not { } storedId || metadata.Current.FindTopic(log.TopicPartition.Topic) is not { } topic)
        {
            return;
        }

        var differingCharacters = Uuid.ToText(storedId)
            .Zip(Uuid.ToText(topic.Id))
            .Count(pair => pair.First != pair.Second);
        if (differingCharacters is > 0 and <= MaxDamagedTopicIdCharacters)
        {
            log.WriteTopicId(topic.Id);
            ReplicationEvents.TopicIdRepaired(logger, log.Folder);
        }
    }

    /// <summary>
    /// Marks as stray the logs that the metadata does not assign to this broker. Their records are kept in a folder
    /// that is never opened or deleted.
    /// </summary>
    private void SetStrayLogsAside(LogDirectory directory)
    {
        foreach (var (partition, log) in directory.Logs)
        {
            RepairTopicId(log);
            if (IsPlacedHere(partition, log.TopicId))
            {
                continue;
            }

            var folder = directory.MarkStray(partition);
            if (folder is not null)
            {
                ReplicationEvents.StraySetAside(logger, partition, folder);
            }
        }
    }

    /// <summary>Stray future replicas can be deleted, because a copy has no records that its source lacks.</summary>
    private void DeleteStrayCopies(LogDirectory directory)
    {
        foreach (var (partition, copy) in directory.Futures)
        {
            if (!IsPlacedHere(partition, copy.TopicId))
            {
                directory.DeleteFuture(partition);
            }
        }
    }

    /// <param name="topicId">The topic id recorded in the log's folder; null if it has none.</param>
    private bool IsPlacedHere(TopicPartition partition, Guid? topicId)
    {
        var topic = metadata.Current.FindTopic(partition.Topic);
        if (topic?.Find(partition.Partition) is not { } registration)
        {
            return false;
        }

        var isSameTopic = topicId is null || topicId == topic.Id;
        return isSameTopic && registration.Replicas.Contains(metadata.BrokerId);
    }

    private Guid GetAssignedDirectory(TopicPartition partition)
    {
        var registration = metadata.Current.FindTopic(partition.Topic)?.Find(partition.Partition);
        return registration?.DirectoryOf(metadata.BrokerId) ?? DirectoryIds.Unassigned;
    }

    private void ResolveDuplicateLogs()
    {
        try
        {
            directories.SettleDuplicates(
                GetAssignedDirectory,
                (partition, folder) => ReplicationEvents.DuplicateSetAside(logger, partition, folder));
        }
        catch (LogIOException e) when (!e.IsShortage())
        {
            // One of the two directories has just gone offline, with all logs in it.
        }
    }
}
