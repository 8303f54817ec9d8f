namespace Milena.Storage;

/// <summary>
/// Keeps a log's <see cref="ProducerStates"/> in agreement with its snapshot files and its first unstable offset.
/// </summary>
internal sealed class LogProducers(LogFolder folder, LogSegments segments, LogOffsets offsets, ProducerStates states)
{
    public ProducerStates States => states;

    public void PublishFirstUnstableOffset() => offsets.FirstUnstable = states.FirstUnstableOffset;

    /// <summary>Makes the transactions stable that ended below the high watermark.</summary>
    public void ApplyHighWatermark()
    {
        states.OnHighWatermark(offsets.HighWatermark);
        PublishFirstUnstableOffset();
    }

    /// <summary>Computes the state at the log end offset from the files. The caller publishes it.</summary>
    public void Rebuild() =>
        new ProducerRebuild(folder.Environment, folder.FullPath, segments.All, states).Run(offsets.End, force: true);

    /// <returns>False if the file already has this content.</returns>
    public bool WriteSnapshot(bool sync)
    {
        var path = folder.SnapshotPath(states.EndOffset);
        var bytes = ProducerSnapshot.Write(states.Producers.Values);
        if (folder.Disk.FileExists(path) && folder.Disk.ReadAll(path).AsSpan().SequenceEqual(bytes))
        {
            return false;
        }

        folder.Disk.Replace(path, bytes, sync, syncFolder: false);
        return true;
    }

    public void DeleteSnapshotsAbove(long offset)
    {
        foreach (var path in folder.Disk.Files(folder.FullPath))
        {
            if (LogFiles.TryParse(path, LogFiles.SnapshotSuffix, out var snapshotOffset) && snapshotOffset > offset)
            {
                folder.Disk.DeleteFile(path);
            }
        }
    }
}
