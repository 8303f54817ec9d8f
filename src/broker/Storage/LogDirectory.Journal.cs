namespace Milena.Storage;

// The journal that the directory's logs share.
public sealed partial class LogDirectory
{
    public Journal Journal { get; }

    /// <summary>Puts back the records that a power cut has taken from the segments.</summary>
    private JournalReplay ReplayJournal(IEnumerable<string> folders, int threads)
    {
        var replay = new JournalReplay(_environment.Disk);
        if (WasCleanShutdown)
        {
            return replay;
        }

        RunInParallel(folders, threads, folder => GuardDiskAccess(() => replay.FindMarkers(folder)));
        foreach (var path in Journal.GetFilePaths(FullPath))
        {
            replay.Replay(path);
        }

        return replay;
    }

    /// <summary>Cancels the replayed entries. Call it when the logs are open and durable, before they change.</summary>
    private void DeleteJournalMarkers(JournalReplay replay)
    {
        var disk = _environment.Disk;
        var markers = replay.Markers;
        using var volume = markers.Count >= MinLogsForVolumeSync ? disk.TryOpenVolume(FullPath) : null;
        RunInParallel(markers, SyncingThreads, marker => GuardDiskAccess(() =>
        {
            disk.DeleteFile(marker.Path);
            if (volume is null)
            {
                disk.SyncFolder(marker.Folder);
            }
        }));
        volume?.Sync();
    }
}
