using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Remembers at which path the node last saw each log directory. Every directory stores the list.</summary>
/// <remarks>
/// The mount point of a disk that is not mounted looks like a working log directory with another id. Only its path
/// shows that it takes the place of the missing disk.
/// </remarks>
internal sealed partial class MountPoints(LogDirectories directories, ILogger logger)
{
    private readonly SortedSet<string> _entries = new(StringComparer.Ordinal);

    /// <summary>Finds the directories that lie at a path where the directory with this id was seen.</summary>
    public IEnumerable<LogDirectory> FindStandIns(Guid missingId) =>
        directories.All.Where(directory => _entries.Contains(FormatEntry(missingId, directory)));

    /// <summary>Reads the stored lists, adds the present directories, and stores the result.</summary>
    /// <param name="missingIds">The directories that the metadata assigns replicas to, and that are not online.</param>
    public void Update(IEnumerable<Guid> missingIds)
    {
        ForEachOnlineDirectory(directory => _entries.UnionWith(directory.ReadMountPoints()));

        // A missing disk may have a new path. Any new, empty directory may then be its mount point.
        var newDirectories = directories.All.Where(IsNewAndEmpty).ToList();
        foreach (var missingId in missingIds.Where(id => !FindStandIns(id).Any()))
        {
            _entries.UnionWith(newDirectories.Select(directory => FormatEntry(missingId, directory)));
        }

        foreach (var directory in directories.All)
        {
            var id = directory.Identity.DirectoryId;
            _entries.RemoveWhere(entry => entry.StartsWith($"{id:N} ", StringComparison.Ordinal));
            _entries.Add(FormatEntry(id, directory));
        }

        ForEachOnlineDirectory(StoreEntries);
    }

    private static string FormatEntry(Guid id, LogDirectory location) => $"{id:N} {location.FullPath}";

    private bool IsNewAndEmpty(LogDirectory directory) =>
        directory.Logs.Count == 0 && !_entries.Contains(FormatEntry(directory.Identity.DirectoryId, directory));

    private void StoreEntries(LogDirectory directory)
    {
        if (!_entries.SetEquals(directory.ReadMountPoints()))
        {
            directory.WriteMountPoints(_entries);
        }
    }

    private void ForEachOnlineDirectory(Action<LogDirectory> action)
    {
        foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
        {
            try
            {
                action(directory);
            }
            catch (LogIOException error) when (Shortages.Classify(error) is Shortage.None or Shortage.Space)
            {
                // A failed or full disk must not hold up the other disks. Any other shortage postpones the start.
                LogListNotUpdated(logger, directory.FullPath, error.Message);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The list of mount points in '{Directory}' is not updated until the next start: {Reason}")]
    private static partial void LogListNotUpdated(ILogger logger, string directory, string reason);
}
