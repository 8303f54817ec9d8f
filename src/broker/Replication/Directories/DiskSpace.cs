using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>A log directory on whose disk less is free than <see cref="DiskReserve.Setting"/> keeps. Its leaders take no records of clients.</summary>
/// <param name="EnoughBytes">From so much free space on, records are taken again.</param>
/// <param name="StopsFollowers">Half of the reserve is used, too: followers copy nothing more.</param>
public sealed record DiskShortage(string Directory, long FreeBytes, long EnoughBytes, bool StopsFollowers)
{
    /// <summary>A sentence for clients and operators, without a full stop.</summary>
    public override string ToString() =>
        $"The disk of {Directory} has {FreeBytes >> 20} MiB free, and records are taken again when {EnoughBytes >> 20} MiB are free ({DiskReserve.Setting})";
}

/// <summary>Knows which log directories are short of disk space.</summary>
/// <remarks>
/// Leaders stop at the whole reserve and followers at half of it: when the disks of a cluster fill evenly, all leaders have stopped before a replica has to leave the in-sync
/// replicas. The rest is for what only the broker writes: offsets, transactions, metadata, and the copies that compaction makes.
/// The disks are measured by the clock, and whenever a part of the room that was left has been written since. So most appends cost no call
/// to the system, and no producer is fast enough to pass a limit unnoticed.
/// </remarks>
/// <param name="mayCopyAgain">Told the path of a directory in which followers may go on.</param>
/// <param name="setting">The value of <see cref="DiskReserve.Setting"/> now.</param>
public sealed class DiskSpace(LogDirectories directories, Func<long> setting, Action<string> mayCopyAgain, ILogger logger)
{
    /// <summary>Indexes take room too, and other nodes or programs may write to the same disk.</summary>
    private const int LooksPerRoom = 4;

    private readonly Lock _measuring = new();
    private volatile FrozenDictionary<string, DiskShortage> _shortages = FrozenDictionary<string, DiskShortage>.Empty;

    /// <summary>One count for all directories, because several of them may lie on one disk.</summary>
    private long _bytesUntilLook = long.MaxValue;

    public IReadOnlyList<DiskShortage> Shortages => _shortages.Values;

    /// <summary>Counts bytes that are about to be written to a log.</summary>
    /// <returns>The shortage that its directory has, or would have with them; null where there is room.</returns>
    public DiskShortage? ShortageFor(Log log, int bytes)
    {
        if (Interlocked.Add(ref _bytesUntilLook, -bytes) < 0)
        {
            Measure(Path.GetDirectoryName(log.Folder), bytes);
        }

        return _shortages.Count == 0 ? null : _shortages.GetValueOrDefault(Path.GetDirectoryName(log.Folder)!);
    }

    /// <summary>Null where there is room.</summary>
    public DiskShortage? ShortageOf(LogDirectory directory) => _shortages.GetValueOrDefault(directory.FullPath);

    /// <summary>Asks how much is free in each directory that works. Blocks for the disk.</summary>
    public void Measure() => Measure(writtenPath: null, comingBytes: 0);

    private void Measure(string? writtenPath, int comingBytes)
    {
        lock (_measuring)
        {
            var (before, after, room) = (_shortages, new Dictionary<string, DiskShortage>(), long.MaxValue);
            foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
            {
                try
                {
                    var (total, usable) = directory.Space();
                    var reserve = DiskReserve.Of(setting(), total);
                    var free = Math.Max(0, usable - (directory.FullPath == writtenPath ? comingBytes : 0));
                    var shortage = Judge(directory.FullPath, reserve, free, before.GetValueOrDefault(directory.FullPath));
                    if (shortage is not null)
                    {
                        after.Add(shortage.Directory, shortage);
                    }

                    if (reserve > 0 && shortage is not { StopsFollowers: true })
                    {
                        room = Math.Min(room, free - (shortage is null ? reserve : reserve / 2));
                    }
                }
                catch (LogIOException)
                {
                    // The directory is offline by now, which is told where it is taken offline.
                }
            }

            _shortages = after.ToFrozenDictionary();
            Volatile.Write(ref _bytesUntilLook, room / LooksPerRoom);
            var stopped = before.Values.Where(one => one.StopsFollowers);
            foreach (var ended in stopped.Where(one => after.GetValueOrDefault(one.Directory) is not { StopsFollowers: true }))
            {
                mayCopyAgain(ended.Directory);
            }
        }
    }

    /// <summary>What has begun ends only with a quarter of the reserve more, so that it does not begin again at once.</summary>
    private DiskShortage? Judge(string path, long reserve, long free, DiskShortage? before)
    {
        var spare = reserve / 4;
        var enough = reserve > long.MaxValue - spare ? long.MaxValue : reserve + spare;
        if (free >= (before is null ? reserve : enough))
        {
            if (before is not null)
            {
                ReplicationEvents.DiskHasRoom(logger, path, free >> 20, DiskReserve.Setting);
            }

            return null;
        }

        var shortage = new DiskShortage(path, free, enough, StopsFollowers: free < (before is { StopsFollowers: true } ? reserve / 2 + spare : reserve / 2));
        if (before is null)
        {
            ReplicationEvents.DiskIsShort(logger, path, free >> 20, reserve >> 20, DiskReserve.Setting, enough >> 20);
        }

        return shortage;
    }
}
