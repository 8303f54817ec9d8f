using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// Loads a node's logs. Warns the operator of directories that were not shut down cleanly, because recovering their
/// logs may take minutes.
/// </summary>
internal static partial class StartupLogLoader
{
    /// <param name="threads">The number of recovery threads for each directory.</param>
    public static void Load(ReplicaHost replicas, DataDirectories directories, int threads, ILogger logger)
    {
        var uncleanDirectories = directories.Logs.All
            .Where(
                directory => !directory.WasCleanShutdown && HoldsLogs(directories.Environment.Disk, directory.FullPath))
            .ToList();
        foreach (var directory in uncleanDirectories)
        {
            NotClosed(logger, directory.FullPath, threads);
        }

        replicas.LoadLogs(threads);
        foreach (var directory in uncleanDirectories.Where(
            directory => !directories.Logs.IsOffline(directory.FullPath)))
        {
            Checked(
                logger,
                directory.FullPath,
                directory.Logs.Count,
                directory.Logs.Values.Count(log => !log.Recovery.IsClean));
        }
    }

    /// <summary>
    /// Whether a directory contains partition logs. A disk error gives false: loading the logs runs into the same
    /// error, and takes the directory offline.
    /// </summary>
    private static bool HoldsLogs(IDisk disk, string path)
    {
        try
        {
            return disk.Folders(path)
                .Any(folder => LogFiles.TryParseFolder(Path.GetFileName(folder), out var partition, out _)
                    && partition.Topic != TopicNames.ClusterMetadata);
        }
        catch (Exception e) when (e.IsDiskError())
        {
            return false;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Path} was not closed by the last run, as after a kill or a power cut: its partitions are checked before clients are served, "
            + "by {Threads} threads")]
    private static partial void NotClosed(ILogger log, string path, int threads);

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "{Path}: {Partitions} partitions are checked, of which {Repaired} had to be repaired")]
    private static partial void Checked(ILogger log, string path, int partitions, int repaired);
}
