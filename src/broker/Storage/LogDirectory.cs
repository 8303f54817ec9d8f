using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Milena.Model;

namespace Milena.Storage;

/// <summary>What loading a log directory found besides its logs.</summary>
/// <param name="StrayFolders">Named <c>…-stray</c>: set aside by an earlier start, and never deleted.</param>
/// <param name="UnknownFolders">No partition's folder by its name; left alone.</param>
/// <param name="RemovedFolders">Named <c>…-delete</c>: an earlier process had begun to delete them.</param>
/// <param name="Repaired">Partitions that had to be repaired.</param>
public sealed record LoadReport(
    ImmutableArray<string> StrayFolders,
    ImmutableArray<string> UnknownFolders,
    ImmutableArray<string> RemovedFolders,
    ImmutableDictionary<TopicPartition, RecoveryReport> Repaired);

/// <summary>One entry of <c>log.dirs</c>: its lock, identity, checkpoints, clean-shutdown marker and partitions.</summary>
/// <remarks>A disk error reaches the environment's sink and throws <see cref="LogIOException"/>. Safe for several threads.</remarks>
public sealed partial class LogDirectory : IDisposable
{
    public const string LockFile = ".lock";
    public const string CleanShutdownFile = ".kafka_cleanshutdown";

    private const int ClosingThreads = 16;

    private readonly LogEnvironment _environment;
    private readonly IDisposable _lock;
    private readonly DirectoryCheckpoints _checkpoints;
    private readonly Lock _opening = new();
    private readonly ConcurrentDictionary<TopicPartition, Log> _logs = new();

    private LogDirectory(string path, MetaProperties identity, LogEnvironment environment, IDisposable directoryLock)
    {
        FullPath = path;
        Identity = identity;
        _environment = environment;
        _lock = directoryLock;
        _checkpoints = new DirectoryCheckpoints(environment, path, () => _logs.Values);
        var marker = Path.Combine(path, CleanShutdownFile);
        WasCleanShutdown = environment.Disk.FileExists(marker);
        PreviousBrokerEpoch = WasCleanShutdown ? ReadBrokerEpoch(environment.Disk.ReadAll(marker)) : null;
    }

    public string FullPath { get; }
    public MetaProperties Identity { get; }

    /// <summary>It had no <c>meta.properties</c>: it is new, was emptied, or its disk is not mounted.</summary>
    public bool IsNew { get; private init; }

    /// <summary>The last process closed every log of the directory.</summary>
    public bool WasCleanShutdown { get; }

    /// <summary>The broker epoch of the process that closed cleanly; null when it did not, or did not know one.</summary>
    public long? PreviousBrokerEpoch { get; }

    public IReadOnlyDictionary<TopicPartition, Log> Logs => _logs;

    /// <summary>Locks the directory, which is created when it is missing, and checks or writes whose it is.</summary>
    /// <param name="clusterId">The cluster that this node belongs to.</param>
    /// <param name="problem">What to do about it, in a sentence, when the answer is false.</param>
    public static bool TryOpen(
        string path, string clusterId, int nodeId, LogEnvironment environment, out LogDirectory? directory, out string problem)
    {
        directory = null;
        path = Path.GetFullPath(path);
        IDisposable? held = null;
        try
        {
            var disk = environment.Disk;
            disk.CreateFolder(path);
            held = disk.TryLock(Path.Combine(path, LockFile));
            if (held is null)
            {
                problem = $"The log directory '{path}' is already in use by another process.";
                return false;
            }
            var isNew = !disk.FileExists(Path.Combine(path, MetaProperties.FileName));
            if (!TryIdentify(disk, path, clusterId, nodeId, environment, out var identity, out problem))
            {
                held.Dispose();
                return false;
            }
            directory = new LogDirectory(path, identity!, environment, held) { IsNew = isNew };
            return true;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            held?.Dispose();
            environment.Errors.DiskFailed(path, error);
            problem = $"The log directory '{path}' cannot be used: {error.Message}";
            return false;
        }
    }

    /// <summary>
    /// The cluster has registered this process in a new epoch. Where the directory was cleanly left it still is, so the marker names that epoch from now on: a process that
    /// ends before it has loaded its logs has lost nothing, and the next one must be able to say so.
    /// </summary>
    public void Registered(long brokerEpoch) => Guarded(() =>
    {
        if (_environment.Disk.FileExists(Path.Combine(FullPath, CleanShutdownFile))) WriteMarker(brokerEpoch);
    });

    /// <summary>Opens every partition's folder, several at a time, and takes the clean-shutdown marker away: from here on this process appends.</summary>
    /// <param name="settings">Of a topic that may no longer exist, too: what the metadata does not know is the caller's to set aside.</param>
    /// <param name="threads">The broker's <c>num.recovery.threads.per.data.dir</c>.</param>
    public LoadReport LoadLogs(Func<TopicPartition, LogSettings> settings, int threads) => Guarded(() =>
    {
        var found = FolderSurvey.Take(_environment.Disk, FullPath);
        foreach (var folder in found.ToDelete) _environment.Disk.DeleteFolder(folder);
        var repaired = new ConcurrentDictionary<TopicPartition, RecoveryReport>();
        InParallel(found.Partitions, threads, partition =>
        {
            var recovery = _checkpoints.RecoveryOf(partition, WasCleanShutdown);
            var log = Log.Open(Path.Combine(FullPath, partition.ToString()), settings(partition), _environment, recovery);
            _logs[partition] = log;
            if (!log.Recovery.IsClean) repaired[partition] = log.Recovery;
        });
        // What is appended where damage or a crash has taken records away must not pass for durable, committed or compacted at the next start.
        foreach (var log in _logs.Values) _checkpoints.Lower(log);
        _checkpoints.ReplaceLost();
        InParallel(found.Futures, threads, folder => LoadFuture(folder, settings));
        // Not before: a log that was cleanly left is opened without a change to it, and may be opened so again.
        _environment.Disk.DeleteFile(Path.Combine(FullPath, CleanShutdownFile));
        _environment.Disk.SyncFolder(FullPath);
        return new LoadReport(found.Stray, found.Unknown, found.ToDelete, repaired.ToImmutableDictionary());
    });

    /// <summary>Creates or opens one partition's log; the folder's name is made durable.</summary>
    public Log OpenLog(TopicPartition topicPartition, LogSettings settings) => Guarded(() =>
    {
        lock (_opening)
        {
            if (_logs.TryGetValue(topicPartition, out var open)) return open;
            var folder = Path.Combine(FullPath, topicPartition.ToString());
            if (!_environment.Disk.FolderExists(folder)) _checkpoints.Free(topicPartition);
            var log = Log.Open(folder, settings, _environment, _checkpoints.RecoveryOf(topicPartition, WasCleanShutdown));
            _environment.Disk.SyncFolder(FullPath);
            return _logs[topicPartition] = log;
        }
    });

    /// <summary>Closes a partition's log and deletes its folder, which is renamed first, so that a crash in between leaves no half topic.</summary>
    public void DeleteLog(TopicPartition topicPartition)
    {
        if (MarkDeleted(topicPartition) is { } folder) DeleteMarked(folder);
    }

    /// <summary>The first half of <see cref="DeleteLog"/>, which takes no time.</summary>
    /// <returns>What is left to be deleted, by the next start at the latest; null when there is no such log.</returns>
    public string? MarkDeleted(TopicPartition topicPartition) => MoveAside(topicPartition, LogFiles.DeletedFolder);

    /// <param name="folder">From <see cref="MarkDeleted"/>.</param>
    public void DeleteMarked(string folder) => Guarded(() => _environment.Disk.DeleteFolder(folder));

    /// <summary>Closes the log of a partition that the metadata does not know, and renames its folder; the records stay there.</summary>
    /// <returns>The folder's new path; null when there is no such log.</returns>
    public string? SetAsideAsStray(TopicPartition topicPartition) => MoveAside(topicPartition, LogFiles.StrayFolder);

    /// <summary>The volume's size and what is left of it, for DescribeLogDirs (KIP-827).</summary>
    public (long TotalBytes, long UsableBytes) Space() => Guarded(() => _environment.Disk.Space(FullPath));

    /// <summary>Writes from where the next start goes on: how far each log is durable and committed, and where it starts.</summary>
    public void WriteCheckpoints() => Guarded(_checkpoints.Write);

    /// <inheritdoc cref="DirectoryCheckpoints.Lower"/>
    public void LowerCheckpoints(Log log) => Guarded(() => _checkpoints.Lower(log));

    /// <inheritdoc cref="DirectoryCheckpoints.KeepStart"/>
    public void KeepLogStart(Log log) => Guarded(() => _checkpoints.KeepStart(log));

    /// <inheritdoc cref="DirectoryCheckpoints.KeepCleaned"/>
    internal void KeepCleaned() => Guarded(_checkpoints.KeepCleaned);

    /// <summary>Closes every log, writes the checkpoints and, when all went well, the clean-shutdown marker; then lets the directory go.</summary>
    /// <param name="brokerEpoch">-1 when it is not known.</param>
    public void Close(long brokerEpoch = -1)
    {
        if (_checkpoints.IsClosed) return;
        try
        {
            // Syncs of many files at once cost the disk little more than one.
            Parallel.ForEach(_logs.Values.Concat(_futures.Values), new ParallelOptions { MaxDegreeOfParallelism = ClosingThreads }, TryClose);
            if (_logs.Values.Concat(_futures.Values).All(log => log.Failure is null))
            {
                WriteCheckpoints();
                Guarded(() => WriteMarker(brokerEpoch));
            }
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Lets everything go without writing, as a crash would.</summary>
    public void Dispose()
    {
        if (!_checkpoints.Close()) return;
        foreach (var log in _logs.Values.Concat(_futures.Values)) log.Dispose();
        _lock.Dispose();
    }

    // A log that fails while it is closed has told the sink, and leaves the directory without its marker; the others close.
    private static void TryClose(Log log)
    {
        try
        {
            log.Close();
        }
        catch (LogIOException)
        {
            log.Dispose();
        }
    }

    private static bool TryIdentify(
        IDisk disk, string path, string clusterId, int nodeId, LogEnvironment environment, out MetaProperties? identity, out string problem)
    {
        identity = MetaProperties.TryRead(disk, path, out problem);
        if (problem.Length > 0) return false;
        if (identity is null)
        {
            identity = new MetaProperties(clusterId, nodeId, environment.NextUuid());
            identity.Write(disk, path);
        }
        else if (identity.ClusterId != clusterId)
        {
            problem = $"The log directory '{path}' belongs to the cluster '{identity.ClusterId}', and this node to '{clusterId}'.";
        }
        else if (identity.NodeId != nodeId)
        {
            problem = $"The log directory '{path}' belongs to node {identity.NodeId}, and this is node {nodeId}.";
        }
        return problem.Length == 0;
    }

    private static long? ReadBrokerEpoch(byte[] marker)
    {
        try
        {
            using var json = JsonDocument.Parse(marker);
            return json.RootElement.TryGetProperty("brokerEpoch", out var epoch) && epoch.TryGetInt64(out var value) && value >= 0 ? value : null;
        }
        catch (JsonException)
        {
            // Older brokers leave the marker empty; that it is there is what counts.
            return null;
        }
    }

    private void WriteMarker(long brokerEpoch) => _environment.Disk.Replace(
        Path.Combine(FullPath, CleanShutdownFile), Encoding.UTF8.GetBytes($"{{\"version\":0,\"brokerEpoch\":{brokerEpoch}}}"), sync: true);

    private string? MoveAside(TopicPartition topicPartition, Func<TopicPartition, Guid, string> name) =>
        _logs.TryRemove(topicPartition, out var log) ? Guarded(() => Rename(log, name(topicPartition, _environment.NextUuid()))) : null;

    private string Rename(Log log, string name)
    {
        log.Dispose();
        var target = Path.Combine(FullPath, name);
        _environment.Disk.MoveFolder(log.Folder, target);
        _environment.Disk.SyncFolder(FullPath);
        return target;
    }

    /// <exception cref="LogIOException">The first of those that the actions threw; what could be done is done.</exception>
    private static void InParallel<T>(IEnumerable<T> items, int threads, Action<T> action)
    {
        var failures = new ConcurrentQueue<LogIOException>();
        Parallel.ForEach(items, new ParallelOptions { MaxDegreeOfParallelism = Math.Max(1, threads) }, item =>
        {
            try
            {
                action(item);
            }
            catch (LogIOException error)
            {
                failures.Enqueue(error);
            }
        });
        if (failures.TryPeek(out var failure)) throw failure;
    }

    private void Guarded(Action action) => Guarded(() =>
    {
        action();
        return true;
    });

    private T Guarded<T>(Func<T> function)
    {
        try
        {
            return function();
        }
        catch (LogIOException)
        {
            throw;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            _environment.Errors.DiskFailed(FullPath, error);
            throw new LogIOException($"The log directory '{FullPath}' failed: {error.Message}", error);
        }
    }
}
