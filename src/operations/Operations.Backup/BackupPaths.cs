using Milena.Platform;

namespace Milena.Operations.Backup;

/// <summary>
/// Builds backup file names that are valid on every operating system, so that backups are portable.
/// </summary>
internal static class BackupPaths
{
    private const int MaxFolderLength = 255;

    /// <summary>
    /// Whether the folder name <c>TOPIC-PARTITION</c> is invalid on some file system, or collides with another topic's
    /// folder on a case-insensitive one.
    /// </summary>
    /// <param name="spellings">How many topics of the backup have this name if case is ignored.</param>
    public static bool NeedsHashedFolder(string topic, int partition, int spellings)
    {
        var folder = $"{topic}-{partition}";
        return spellings > 1 || folder.Length > MaxFolderLength || FileNames.IsWindowsDevice(folder);
    }

    public static string PathOf(string topic, int partition, BackupFile file) =>
        PathOf(topic, partition, file.First, file.Copy, file.HasHashedFolder);

    public static string PathOf(string topic, int partition, long first, int copy, bool hasHashedFolder)
    {
        var name = hasHashedFolder ? FileNames.ToHashed(topic) : topic;
        var copySuffix = copy == 0 ? "" : $".{copy}";
        return $"{name}-{partition}/{first:D20}{copySuffix}.log";
    }
}
