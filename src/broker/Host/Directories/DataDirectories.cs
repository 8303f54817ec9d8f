using Microsoft.Extensions.Logging;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Host.Configuration;
using Milena.Platform;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// The directories of this process: those of <c>log.dirs</c>, and the one of the metadata log, all of the same cluster
/// and node.
/// </summary>
public sealed class DataDirectories : IDisposable
{
    private static readonly string MetadataFolder = new TopicPartition(TopicNames.ClusterMetadata, 0).ToString();

    private readonly bool _ownsMetadata;

    private DataDirectories(LogDirectories logs, LogDirectory metadata, bool ownsMetadata, LogEnvironment environment)
    {
        Logs = logs;
        Metadata = metadata;
        _ownsMetadata = ownsMetadata;
        Environment = environment;
    }

    public LogDirectories Logs { get; }

    /// <summary>Where the metadata log lies: <c>metadata.log.dir</c>, or the first of <c>log.dirs</c>.</summary>
    public LogDirectory Metadata { get; }

    public LogEnvironment Environment { get; }

    /// <summary>
    /// The broker epoch at which all directories were closed cleanly; -1 if one was not, or if their epochs differ.
    /// </summary>
    public long PreviousBrokerEpoch
    {
        get
        {
            var epochs = Logs.All.Select(directory => directory.PreviousBrokerEpoch).Distinct().ToList();
            return epochs is [{ } commonEpoch] ? commonEpoch : -1;
        }
    }

    /// <inheritdoc cref="LogDirectory.RecordBrokerEpoch"/>
    public void Registered(long brokerEpoch)
    {
        foreach (var directory in Logs.All)
        {
            try
            {
                directory.RecordBrokerEpoch(brokerEpoch);
            }
            catch (LogIOException)
            {
                // Continue with the other directories. This one is either offline now, or its clean-shutdown marker
                // keeps a stale epoch, which does not count as proof of a clean shutdown.
            }
        }
    }

    /// <summary>Returns the directory of the metadata log.</summary>
    public static string MetadataPathOf(NodeConfiguration configuration) =>
        NormalizePath(configuration.Kafka.Find("metadata.log.dir") ?? GetLogPaths(configuration)[0]);

    /// <summary>The log directories, and the directory of the metadata log.</summary>
    internal static List<string> AllPathsOf(NodeConfiguration configuration) =>
        [.. GetLogPaths(configuration).Append(MetadataPathOf(configuration)).Distinct()];

    /// <summary>The error for an unusable metadata directory, without which the node cannot run.</summary>
    public static StartupException Unusable(NodeConfiguration configuration, Exception error)
    {
        var setting = configuration.Kafka.Find("metadata.log.dir") is null ? "--data" : "metadata.log.dir";
        return new StartupException(
            $"The directory '{MetadataPathOf(configuration)}' cannot be used: {error.Message.TrimEnd('.')}. "
            + $"Let the user that runs this node create and write it, or choose another directory with {setting}.",
            error);
    }

    /// <summary>Returns the id of the cluster that the directories belong to; null if all of them are new.</summary>
    /// <exception cref="StartupException">
    /// The directories' files cannot be used; or a sole node would start a new metadata log beside its existing one,
    /// and treat all its topics as strays.
    /// </exception>
    public static string? CheckClusterId(NodeConfiguration configuration, IDisk disk)
    {
        var paths = GetLogPaths(configuration);
        var metadataPath = MetadataPathOf(configuration);
        var clusterId = FindOwner(configuration, disk)?.ClusterId;
        if (configuration.Join.Count == 0 && clusterId is not null)
        {
            VerifyMetadataLogLocation(paths, metadataPath, disk);
        }

        return clusterId;
    }

    /// <summary>
    /// Opens all directories. A log directory with a failed disk is skipped, unless it holds the metadata log or no
    /// other directory works.
    /// </summary>
    /// <exception cref="StartupException">
    /// A directory belongs to another node or is in use, or no directory is writable.
    /// </exception>
    internal static DataDirectories Open(
        NodeConfiguration configuration,
        string clusterId,
        DirectoryLocks locks,
        ILoggerFactory loggers,
        TimeProvider time,
        TimeProvider expiryTime)
    {
        // Delete the ballast files, because log recovery may need their space. The first disk check recreates them.
        var ballast = new Ballast(loggers.CreateLogger(NodeLog.Category));
        foreach (var path in AllPathsOf(configuration).Where(path => !locks.MayBeInUse(path)))
        {
            ballast.Release(path);
        }

        var logs = new LogDirectories();
        var environment = new LogEnvironment(PhysicalDisk.Instance, time, new Random(), logs)
        {
            ExpiryTime = expiryTime,
            Logger = loggers.CreateLogger("Milena.Storage"),
            RunInBackground = action => _ = logs.RunInBackgroundAsync(action),
            CachedBytes = configuration.Limits.CachedBytes,
        };
        try
        {
            var metadataPath = MetadataPathOf(configuration);
            var problems = new List<string?>();
            foreach (var path in GetLogPaths(configuration))
            {
                problems.Add(OpenLogDirectory(logs, path, locks, clusterId, configuration.NodeId, environment));
            }

            if (logs.All.IsEmpty)
            {
                throw CreateOpenError(problems[0]!, logs.Failures.First().Value);
            }

            var shared = logs.All.FirstOrDefault(directory => directory.FullPath == metadataPath);
            if (shared is not null)
            {
                return new DataDirectories(logs, shared, ownsMetadata: false, environment);
            }

            var metadata = OpenMetadataDirectory(metadataPath, locks, clusterId, configuration.NodeId, environment);
            return new DataDirectories(logs, metadata, ownsMetadata: true, environment);
        }
        catch
        {
            logs.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Closes the metadata directory if it is separate. A directory in <c>log.dirs</c> is closed with the other logs.
    /// </summary>
    public void CloseMetadata()
    {
        if (!_ownsMetadata)
        {
            return;
        }

        try
        {
            Metadata.Close();
        }
        catch (LogIOException e) when (e.IsShortage())
        {
            // The clean-shutdown marker could not be written. That is harmless, because the metadata log is checked
            // on every start anyway.
        }
    }

    /// <summary>Releases all directories without another write, as a crash would.</summary>
    public void Dispose()
    {
        Logs.Dispose();
        if (_ownsMetadata)
        {
            Metadata.Dispose();
        }
    }

    private static LogDirectory OpenMetadataDirectory(
        string path, DirectoryLocks locks, string clusterId, int nodeId, LogEnvironment environment)
    {
        var heldLock = locks.HandOver(path);
        if (!LogDirectory.TryOpen(path, clusterId, nodeId, environment, out var directory, out var problem, heldLock))
        {
            throw CreateOpenError(problem);
        }

        return directory!;
    }

    /// <returns>The disk error if the directory had to be skipped; null if it was opened.</returns>
    private static string? OpenLogDirectory(
        LogDirectories logs,
        string path,
        DirectoryLocks locks,
        string clusterId,
        int nodeId,
        LogEnvironment environment)
    {
        var heldLock = locks.HandOver(path);
        if (LogDirectory.TryOpen(path, clusterId, nodeId, environment, out var directory, out var problem, heldLock))
        {
            logs.Add(directory!);
            return null;
        }

        if (!logs.IsOffline(path))
        {
            throw CreateOpenError(problem);
        }

        return problem;
    }

    internal static StartupException CreateOpenError(string problem, Exception? cause = null) =>
        new($"{problem} Give this node a directory of its own with --data.", cause);

    private static List<string> GetLogPaths(NodeConfiguration configuration) =>
        [.. configuration.DataDirectory.Split(
            ',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(NormalizePath)
            .Distinct()];

    /// <summary>
    /// The full path without a trailing slash, because a log's directory is found by comparing paths.
    /// </summary>
    private static string NormalizePath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static void VerifyMetadataLogLocation(List<string> paths, string metadataPath, IDisk disk)
    {
        if (disk.FolderExists(Path.Combine(metadataPath, MetadataFolder)))
        {
            return;
        }

        if (paths.Find(path => disk.FolderExists(Path.Combine(path, MetadataFolder))) is { } actualPath)
        {
            throw new StartupException(
                $"The metadata log lies in '{actualPath}', and is to be in '{metadataPath}': set metadata.log.dir to where it lies, "
                    + $"or move its folder {MetadataFolder}.");
        }

        // A quorum checkpoint shows that the path is right and the metadata log was lost. That case is handled when
        // the log is opened, because other voters may be able to restore it.
        if (!new QuorumCheckpointFile(disk, metadataPath).Exists
            && paths.Find(path => HoldsPartitions(path, disk)) is { } partitionPath)
        {
            throw new StartupException(
                $"'{partitionPath}' holds partitions, and the metadata log that knows them is not in '{metadataPath}': "
                    + $"set metadata.log.dir to where its folder {MetadataFolder} lies.");
        }
    }

    private static bool HoldsPartitions(string path, IDisk disk) =>
        disk.FolderExists(path)
        && disk.Folders(path).Any(folder => LogFiles.TryParseFolder(Path.GetFileName(folder), out _, out _));

    /// <summary>
    /// Returns null if the disk fails. Whether the node can run without the directory is decided when it is opened.
    /// </summary>
    private static MetaProperties? TryReadMetaProperties(IDisk disk, string path, out string problem)
    {
        try
        {
            return MetaProperties.TryRead(disk, path, out problem);
        }
        catch (Exception e) when (e.IsDiskError() && !e.IsShortage())
        {
            problem = "";
            return null;
        }
    }

    /// <summary>The cluster and the node that the directories belong to; null where all of them are new.</summary>
    /// <exception cref="StartupException">A directory's file cannot be used.</exception>
    public static MetaProperties? FindOwner(NodeConfiguration configuration, IDisk disk)
    {
        foreach (var path in AllPathsOf(configuration))
        {
            var identity = TryReadMetaProperties(disk, path, out var problem);
            if (problem.Length > 0)
            {
                throw new StartupException(problem);
            }

            if (identity is not null)
            {
                return identity;
            }
        }

        return null;
    }
}
