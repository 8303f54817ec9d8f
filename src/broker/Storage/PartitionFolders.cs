using System.Collections.Concurrent;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Names the folders of a log directory's partitions, and removes them. Thread-safe.</summary>
/// <remarks>
/// A folder normally has Kafka's name. It gets a <see cref="LogFiles.NumberedFolder"/> name if the file system ignores
/// case and another topic already has the name, or if the name is reserved for a device. A removal that fails because
/// of a resource shortage is finished later.
/// </remarks>
internal sealed class PartitionFolders(LogEnvironment environment, string directory)
{
    private readonly IDisk _disk = environment.Disk;
    private readonly ConcurrentDictionary<Removal, bool> _postponedRemovals = new();

    /// <summary>
    /// Whether the folder of a removed log still has a partition's name, under which the next start would load it.
    /// </summary>
    public bool HasUnmarkedFolders => _postponedRemovals.Keys.Any(removal => !removal.IsMarked);

    public bool HasPostponedRemovals => !_postponedRemovals.IsEmpty;

    /// <summary>
    /// Chooses a path for a partition's log that no other partition or removed log uses. Must not be called
    /// concurrently.
    /// </summary>
    public string ChoosePath(TopicPartition partition)
    {
        foreach (var removal in _postponedRemovals.Keys.Where(removal => removal.Partition == partition))
        {
            MarkFolder(removal);
        }

        return FindUsablePath(partition.ToString());
    }

    public string ChooseFuturePath(TopicPartition partition) =>
        FindUsablePath(LogFiles.FutureFolder(partition, environment.NextUuid()));

    /// <summary>Renames the folder of a closed log to <c>…-stray</c>, now or later.</summary>
    /// <returns>Its new path.</returns>
    public string MarkStray(TopicPartition partition, string folder)
    {
        var removal =
            new Removal(partition, folder, CreateMarkedPath(partition, LogFiles.StrayFolder), deletesFiles: false);
        TryRunOrPostpone(removal, MarkFolder);
        return removal.Target;
    }

    /// <summary>
    /// Renames the folder of a closed log to <c>…-delete</c>, so that a crash leaves no half-deleted partition.
    /// </summary>
    /// <returns>The path for <see cref="DeleteMarked"/>; null if both steps are postponed.</returns>
    public string? MarkDeleted(TopicPartition partition, string folder)
    {
        var removal =
            new Removal(partition, folder, CreateMarkedPath(partition, LogFiles.DeletedFolder), deletesFiles: true);
        return TryRunOrPostpone(removal, MarkFolder) ? removal.Target : null;
    }

    public void DeleteMarked(string folder)
    {
        var removal = new Removal(partition: default, folder, target: folder, deletesFiles: true) { IsMarked = true };
        TryRunOrPostpone(removal, FinishRemoval);
    }

    public void Delete(TopicPartition partition, string folder)
    {
        if (MarkDeleted(partition, folder) is { } markedFolder)
        {
            DeleteMarked(markedFolder);
        }
    }

    public void FinishRemovals()
    {
        foreach (var removal in _postponedRemovals.Keys)
        {
            if (TryRunOrPostpone(removal, FinishRemoval))
            {
                _postponedRemovals.TryRemove(removal, out _);
            }
        }
    }

    /// <summary>Renames the folder of a closed log.</summary>
    public void Move(string folder, string target)
    {
        try
        {
            _disk.MoveFolder(folder, target);
        }
        catch (IOException error) when (Shortages.Classify(error) == Shortage.FileInUse)
        {
            // Windows cannot rename a folder with an open file. Late readers fail, and their clients fetch again.
            _disk.OpenFiles.CloseAllIn(folder);
            _disk.MoveFolder(folder, target);
        }
    }

    private string FindUsablePath(string name)
    {
        var candidate = name;
        for (var number = 1; candidate.Length <= LogFiles.MaxFolderName; number++)
        {
            var path = Path.Combine(directory, candidate);
            if (!_disk.IsReservedName(candidate) && !ExistsInOtherCase(path))
            {
                return path;
            }

            candidate = LogFiles.NumberedFolder(name, number);
        }

        throw new LogIOException(
            $"The folder name '{candidate}' is too long. Use a shorter name for the topic.",
            new PathTooLongException());
    }

    private bool ExistsInOtherCase(string path) => _disk.FolderExists(path) && !_disk.Folders(directory).Contains(path);

    private string CreateMarkedPath(TopicPartition partition, Func<TopicPartition, Guid, string> createName)
    {
        if (_disk.IsReservedName(partition.ToString()))
        {
            partition = partition with { Topic = LogFiles.NumberedFolder(partition.Topic, 1) };
        }

        return Path.Combine(directory, createName(partition, environment.NextUuid()));
    }

    /// <returns>False if the removal is postponed.</returns>
    private bool TryRunOrPostpone(Removal removal, Action<Removal> step)
    {
        try
        {
            step(removal);
            return true;
        }
        catch (Exception error) when (error.IsShortage())
        {
            if (_postponedRemovals.TryAdd(removal, true))
            {
                StorageEvents.RemovalPostponed(environment.Logger, removal.Folder, error.Message);
            }

            return false;
        }
    }

    private void MarkFolder(Removal removal)
    {
        if (removal.IsMarked)
        {
            return;
        }

        lock (removal.Lock)
        {
            if (removal.IsMarked)
            {
                return;
            }

            if (!removal.IsRenamed)
            {
                Move(removal.Folder, removal.Target);
            }

            removal.IsRenamed = true;
            _disk.SyncFolder(directory);
            removal.IsMarked = true;
        }
    }

    private void FinishRemoval(Removal removal)
    {
        MarkFolder(removal);
        lock (removal.Lock)
        {
            if (removal.DeletesFiles && _disk.FolderExists(removal.Target))
            {
                _disk.DeleteFolder(removal.Target);
            }
        }
    }

    private sealed class Removal(TopicPartition partition, string folder, string target, bool deletesFiles)
    {
        public TopicPartition Partition => partition;
        public string Folder => folder;
        public string Target => target;
        public bool DeletesFiles => deletesFiles;
        public Lock Lock { get; } = new();
        public bool IsRenamed { get; set; }

        /// <summary>The new name is durable.</summary>
        public bool IsMarked { get; set; }
    }
}
