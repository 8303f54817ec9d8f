using Milena.Platform;

namespace Milena.Storage;

/// <summary>Creates and deletes a log's <see cref="JournalMarker"/>. Only one flush at a time calls it.</summary>
internal sealed class JournalMembership(LogFolder folder, LogSegments segments)
{
    private volatile JournaledSegment? _current;

    /// <summary>Null if the folder has no marker. Thread-safe.</summary>
    public JournaledSegment? Current => _current;

    /// <summary>Lets the journal take what follows the synced bytes of the active segment.</summary>
    /// <returns>True if it has created a marker, and so has synced the folder.</returns>
    public bool Join(Segment active, int syncedBytes, int truncations)
    {
        var joined = CreateMarker(active, syncedBytes, truncations, syncsFolder: true);
        joined?.IsOpen = true;
        return joined is not null;
    }

    /// <summary>The first half of <see cref="Join"/>. The caller opens the result once the folder is synced.</summary>
    /// <returns>Null if the log has joined already, and during a shortage.</returns>
    public JournaledSegment? CreateMarker(Segment active, int syncedBytes, int truncations, bool syncsFolder)
    {
        if (_current is { IsOpen: true })
        {
            return null;
        }

        try
        {
            Leave();
            var marker = new JournalMarker(folder.FullPath, active.BaseOffset, folder.Environment.NextRandomInt64());
            var joined = new JournaledSegment(active, marker, syncedBytes, truncations);
            _current = joined;
            ChangeFolder(() => folder.Disk.Open(marker.Path, FileOpenMode.ReadWrite).Dispose(), syncsFolder);
            return joined;
        }
        catch (Exception error) when (error.IsShortage())
        {
            // The log goes on syncing its own file, and tries again each time.
            StorageEvents.JournalNotJoined(folder.Environment.Logger, folder.TopicPartition, error.Message);
            return null;
        }
    }

    /// <summary>Syncs the segment, and cancels its entries.</summary>
    public void Leave()
    {
        if (_current is not { } current)
        {
            return;
        }

        // First, so that no commit counts bytes that the sync misses.
        current.IsOpen = false;
        if (current.Segment.TryAcquire())
        {
            try
            {
                current.Segment.File.Sync();
            }
            finally
            {
                segments.Release(current.Segment);
            }
        }

        ChangeFolder(() => folder.Disk.DeleteFile(current.Marker.Path));
        current.Marker.IsDeleted = true;
        _current = null;
    }

    /// <summary>Deletes the marker of the closed log that had this folder. The records must be durable.</summary>
    public void DeleteInherited(JournalMembership previous)
    {
        if (previous._current?.Marker is { } marker)
        {
            ChangeFolder(() => folder.Disk.DeleteFile(marker.Path));
            marker.IsDeleted = true;
        }
    }

    private void ChangeFolder(Action change, bool syncsFolder = true)
    {
        lock (folder.CloseLock)
        {
            ObjectDisposedException.ThrowIf(folder.IsClosed, typeof(Log));
            change();
        }

        if (syncsFolder)
        {
            folder.Disk.SyncFolder(folder.FullPath);
        }
    }
}
