using Milena.Platform;

namespace Milena.Operations.Backup;

/// <summary>
/// Names the files of a backup alike on all systems, so that a backup can be copied from any to any other.
/// </summary>
internal static class BackupPaths
{
    private const int MaxFolderLength = 255;

    /// <summary>
    /// Whether the folder <c>TOPIC-PARTITION</c> is invalid on some system, or is also that of another topic there.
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
