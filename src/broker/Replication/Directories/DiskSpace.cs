using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// A log directory whose disk has less free space than <see cref="DiskReserve.Setting"/> reserves. Its leaders take no
/// records from clients.
/// </summary>
/// <param name="EnoughBytes">The free space at which records are accepted again.</param>
/// <param name="StopsFollowers">True if less than half of the reserve is free, so that followers stop too.</param>
public sealed record DiskShortage(string Directory, long FreeBytes, long EnoughBytes, bool StopsFollowers)
{
    /// <summary>A sentence for clients and operators, without a full stop.</summary>
    public override string ToString() =>
        $"The disk of {Directory} has {FreeBytes >> 20} MiB free, "
        + $"and records are taken again when {EnoughBytes >> 20} MiB are free ({DiskReserve.Setting})";
}

/// <summary>Tracks which log directories are short of disk space.</summary>
/// <remarks>
/// Leaders stop when less than the reserve is free, and followers at half of it. So if the disks of a cluster fill
/// evenly, all leaders stop before a replica has to leave the ISR. The rest is for the broker's own writes: offsets,
/// transactions, metadata, and the copies that compaction makes. Disks are measured on a timer, and whenever a fraction
/// of the remaining space has been written. So most appends need no system call, and no producer can pass a limit
/// unnoticed.
/// </remarks>
/// <param name="mayCopyAgain">Called with the path of a directory in which followers may continue copying.</param>
/// <param name="setting">Returns the current value of <see cref="DiskReserve.Setting"/>.</param>
public sealed class DiskSpace(
    LogDirectories directories, Func<long> setting, Action<string> mayCopyAgain, ILogger logger)
{
    /// <summary>
    /// Measure again after a quarter of the remaining space is written, because indexes, other nodes and other programs
    /// also use the disk.
    /// </summary>
    private const int ChecksPerFreeSpace = 4;

    /// <summary>A block or two for each small file that a log writes by its first stop, even without records.</summary>
    private const long BytesPerLog = 32 << 10;

    /// <summary>The most of the reserve that new logs leave to metadata, offsets and deletions.</summary>
    private const long MaxBytesKeptFromNewLogs = 64 << 20;

    private const int NoSpaceError = 28; // ENOSPC

    private readonly Lock _measureLock = new();
    private volatile FrozenDictionary<string, DiskShortage> _shortages = FrozenDictionary<string, DiskShortage>.Empty;

    /// <summary>One counter for all directories, because several may share a disk.</summary>
    private long _bytesUntilCheck = long.MaxValue;

    /// <summary>Raised with a directory, its free bytes and its reserve, for one directory at a time.</summary>
    public event Action<LogDirectory, long, long>? Measured;

    public IReadOnlyList<DiskShortage> Shortages => _shortages.Values;

    /// <summary>Counts bytes that are about to be written to a log.</summary>
    /// <returns>
    /// The shortage that the log's directory has, or would have with these bytes; null if there is enough space.
    /// </returns>
    public DiskShortage? ShortageFor(Log log, int bytes)
    {
        if (Interlocked.Add(ref _bytesUntilCheck, -bytes) < 0)
        {
            Measure(Path.GetDirectoryName(log.Folder), bytes);
        }

        return _shortages.Count == 0 ? null : _shortages.GetValueOrDefault(Path.GetDirectoryName(log.Folder)!);
    }

    /// <summary>The directory's shortage at the last measurement; null if it had enough space.</summary>
    public DiskShortage? ShortageOf(LogDirectory directory) => _shortages.GetValueOrDefault(directory.FullPath);

    /// <summary>Keeps new partitions from using up the reserve. Blocks on the disk.</summary>
    /// <exception cref="LogIOException">A shortage, as from a full disk. The replica starts when it ends.</exception>
    public void ThrowIfTooFullForLog(LogDirectory directory, TopicPartition partition)
    {
        if (TopicNames.IsInternal(partition.Topic))
        {
            return;
        }

        var (total, usable) = directory.Space();
        var reserve = DiskReserve.Of(setting(), total);
        var neededBytes = Math.Min(reserve / 2, MaxBytesKeptFromNewLogs) + (directory.Logs.Count * BytesPerLog);
        if (usable < Math.Min(neededBytes, reserve))
        {
            var message = $"The log of {partition} is not created while the disk of {directory.FullPath} has only "
                + $"{usable >> 10} KiB free ({DiskReserve.Setting}).";
            throw new LogIOException(message, new IOException(message, NoSpaceError));
        }
    }

    /// <summary>Measures the free space of each working directory. Blocks on the disk.</summary>
    public void Measure() => Measure(writtenPath: null, pendingBytes: 0);

    private void Measure(string? writtenPath, int pendingBytes)
    {
        lock (_measureLock)
        {
            var previousShortages = _shortages;
            var shortages = new Dictionary<string, DiskShortage>();
            var bytesUntilLimit = long.MaxValue;
            foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
            {
                try
                {
                    var (total, usable) = directory.Space();
                    var reserve = DiskReserve.Of(setting(), total);
                    Measured?.Invoke(directory, usable, reserve);
                    var bytesToWrite = directory.FullPath == writtenPath ? pendingBytes : 0;
                    var free = Math.Max(0, usable - bytesToWrite);
                    var shortage = EvaluateShortage(
                        directory.FullPath, reserve, free, previousShortages.GetValueOrDefault(directory.FullPath));
                    if (shortage is not null)
                    {
                        shortages.Add(shortage.Directory, shortage);
                    }

                    if (reserve > 0 && shortage is not { StopsFollowers: true })
                    {
                        var nextLimit = shortage is null ? reserve : reserve / 2;
                        bytesUntilLimit = Math.Min(bytesUntilLimit, free - nextLimit);
                    }
                }
                catch (LogIOException)
                {
                    // The error has taken the directory offline, and is logged there.
                }
            }

            _shortages = shortages.ToFrozenDictionary();
            Volatile.Write(ref _bytesUntilCheck, bytesUntilLimit / ChecksPerFreeSpace);
            ResumeFollowers(previousShortages.Values);
        }
    }

    private void ResumeFollowers(IEnumerable<DiskShortage> previousShortages)
    {
        foreach (var previous in previousShortages.Where(shortage => shortage.StopsFollowers))
        {
            if (_shortages.GetValueOrDefault(previous.Directory) is not { StopsFollowers: true })
            {
                mayCopyAgain(previous.Directory);
            }
        }
    }

    /// <summary>
    /// A shortage ends only when an additional quarter of the reserve is free, so that it does not begin again at once.
    /// </summary>
    private DiskShortage? EvaluateShortage(string path, long reserve, long free, DiskShortage? previous)
    {
        var hysteresis = reserve / 4;
        var enoughBytes = reserve > long.MaxValue - hysteresis ? long.MaxValue : reserve + hysteresis;
        var leaderLimit = previous is null ? reserve : enoughBytes;
        if (free >= leaderLimit)
        {
            if (previous is not null)
            {
                ReplicationEvents.DiskHasSpace(logger, path, free >> 20, DiskReserve.Setting);
            }

            return null;
        }

        var followerLimit = reserve / 2;
        if (previous is { StopsFollowers: true })
        {
            followerLimit += hysteresis;
        }

        var shortage = new DiskShortage(path, free, enoughBytes, StopsFollowers: free < followerLimit);
        if (previous is null)
        {
            ReplicationEvents.DiskIsShort(
                logger, path, free >> 20, reserve >> 20, DiskReserve.Setting, enoughBytes >> 20);
        }

        return shortage;
    }
}
