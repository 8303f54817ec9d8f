using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Replication;

/// <summary>
/// The replicas whose records should be on this broker but are missing: their log directory has failed, or it was
/// emptied and no other replica has all its records.
/// </summary>
/// <remarks>
/// Such a replica never starts empty automatically, because as leader it would make the whole partition empty. It
/// starts when the directory is back at the next start, or when an operator accepts the loss with an unclean election.
/// The controller then assigns the new leader to a working directory, and the other replicas copy from it.
/// </remarks>
internal sealed partial class LostReplicas(
    int brokerId, LogDirectories directories, MetadataStore metadata, ILogger logger)
{
    private const int MaxPartitionsInMessage = 10;

    private readonly MountPoints _mountPoints = new(directories, logger);
    private readonly HashSet<ReplicaId> _lost = [];

    /// <summary>
    /// Whether the replica is still lost according to the current metadata. Once an operator has made another replica
    /// the leader, this replica starts empty and replicates from that leader.
    /// </summary>
    public bool Contains(ReplicaId id) =>
        _lost.Contains(id)
        && metadata.Current.FindTopic(id.TopicId)?.Find(id.Partition) is { } registration
        && IsLost(registration);

    /// <summary>Finds and logs the lost replicas. Call it after the logs are loaded.</summary>
    public IReadOnlyCollection<ReplicaId> Find()
    {
        if (directories.Paths.Count() > 1)
        {
            _mountPoints.Update(FindMissingDirectoryIds());
        }

        var lostPartitions = new List<TopicPartition>();
        var recoverablePartitions = new List<TopicPartition>();
        foreach (var topic in metadata.Current.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = new TopicPartition(topic.Name, index);
                var registration = topic.Partitions[index];
                if (!registration.Replicas.Contains(brokerId) || HasCurrentLog(partition, topic.Id, registration))
                {
                    continue;
                }

                if (IsLost(registration))
                {
                    _lost.Add(new ReplicaId(topic.Id, index, brokerId));
                    lostPartitions.Add(partition);
                }
                else if (registration.DirectoryOf(brokerId) != DirectoryIds.Unassigned
                    && !IsInOnlineDirectory(registration))
                {
                    recoverablePartitions.Add(partition);
                }
            }
        }

        LogEmptiedDirectories([.. recoverablePartitions, .. lostPartitions]);
        if (lostPartitions.Count > 0)
        {
            LogLostPartitions(lostPartitions);
        }

        return _lost;
    }

    private void LogEmptiedDirectories(List<TopicPartition> missingPartitions)
    {
        var newDirectories = directories.All.Where(directory => directory.IsNew);
        var paths = string.Join(", ", newDirectories.Select(directory => directory.FullPath));
        if (paths.Length > 0 && !directories.Failures.Any() && missingPartitions.Count > 0)
        {
            ReplicationEvents.DirectoryEmptied(
                logger, paths, missingPartitions.Count, FormatPartitionList(missingPartitions));
        }
    }

    private void LogLostPartitions(List<TopicPartition> partitions)
    {
        var names = FormatPartitionList(partitions);
        // Do not advise accepting the loss if a directory has failed: the records may still be on that disk.
        if (directories.Failures.Any())
        {
            var failedPaths = string.Join(", ", directories.Failures.Select(failure => failure.Key));
            ReplicationEvents.ReplicasOffline(logger, partitions.Count, names, failedPaths);
        }
        else
        {
            ReplicationEvents.ReplicasLost(logger, partitions.Count, names);
        }
    }

    /// <summary>
    /// Whether this broker has a log for the partition that is not a stale leftover of a move between directories.
    /// While the assigned directory is offline, such a leftover must not lead: its new leader epoch would later win
    /// over the acknowledged records in the assigned directory.
    /// </summary>
    private bool HasCurrentLog(TopicPartition partition, Guid topicId, PartitionRegistration registration)
    {
        if (directories.Find(partition, topicId) is not { } log)
        {
            return false;
        }

        var assigned = registration.DirectoryOf(brokerId);
        var wasNeverReported = assigned == DirectoryIds.Unassigned || assigned == DirectoryIds.Migrating;
        if (wasNeverReported || assigned == directories.Of(log).Identity.DirectoryId)
        {
            return true;
        }

        if (!IsLost(registration))
        {
            return true;
        }

        if (directories.Failures.Any())
        {
            return false;
        }

        // A stand-in is a directory that may be the mount point of the assigned directory's unmounted disk. If there is
        // none besides the log's own directory, an operator has moved the folder, and the log is current.
        var logDirectory = directories.Of(log);
        var standIn = _mountPoints.FindStandIns(assigned).FirstOrDefault(directory => directory != logDirectory);
        if (standIn is null)
        {
            return true;
        }

        CopyMayBeOutdated(logger, log.Folder, standIn.FullPath);
        return false;
    }

    private IEnumerable<Guid> FindMissingDirectoryIds() => metadata.Current.TopicsById.Values
        .SelectMany(topic => topic.Partitions)
        .Where(registration => registration.Replicas.Contains(brokerId))
        .Select(registration => registration.DirectoryOf(brokerId))
        .Except([DirectoryIds.Unassigned, DirectoryIds.Migrating, DirectoryIds.Lost, .. directories.OnlineIds]);

    private static string FormatPartitionList(List<TopicPartition> partitions) =>
        string.Join(", ", partitions.Take(MaxPartitionsInMessage))
        + (partitions.Count > MaxPartitionsInMessage ? ", ..." : "");

    private bool IsLost(PartitionRegistration registration)
    {
        if (IsInOnlineDirectory(registration))
        {
            return false;
        }

        // A failed directory may hold the replica.
        if (directories.Failures.Any())
        {
            return true;
        }

        // All directories work, so an empty disk has replaced the replica's disk. The replica is lost only if no other
        // broker holds its records.
        var hadDirectory = registration.DirectoryOf(brokerId) != DirectoryIds.Unassigned;
        return hadDirectory && registration.Holders is [var onlyHolder] && onlyHolder == brokerId;
    }

    private bool IsInOnlineDirectory(PartitionRegistration registration) =>
        directories.OnlineIds.Contains(registration.DirectoryOf(brokerId));

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "'{Folder}' may be the outdated source of a move to a disk that is not mounted at '{Directory}'. "
            + "Mount that disk. If the folder is a current copy, start once without that directory in log.dirs.")]
    private static partial void CopyMayBeOutdated(ILogger logger, string folder, string directory);
}
