namespace Milena.Storage;

// Flushes many logs with one sync of their volume.
public sealed partial class LogDirectory
{
    /// <inheritdoc cref="LogEnvironment.MinLogsForVolumeFlush"/>
    public int MinLogsForVolumeFlush => _environment.MinLogsForVolumeFlush;

    /// <summary>
    /// Whether the log's next flush would sync several files, as after its creation, a start or a new leader epoch,
    /// and <see cref="FlushVolume"/> can take its place.
    /// </summary>
    public static bool WantsVolumeFlush(Log log) => log.Flusher.WantsVolumeFlush;

    /// <summary>Flushes these logs, and lets the journal take their later records. Blocks on the disk.</summary>
    /// <remarks>
    /// A log stays unflushed if the volume has no such sync, and after any error. Its own flush must follow, which
    /// also finds out whether the error concerns it.
    /// </remarks>
    public void FlushVolume(IReadOnlyList<Log> logs)
    {
        try
        {
            using var volume = _environment.Disk.TryOpenVolume(FullPath);
            if (volume is null)
            {
                return;
            }

            RunInParallel(logs, SyncingThreads, log => log.Flusher.PrepareVolumeFlush());
            volume.Sync();
            RunInParallel(logs, SyncingThreads, log => log.Flusher.OnVolumeSynced());
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            StorageEvents.VolumeNotFlushed(_environment.Logger, FullPath, error.Message);
        }
    }
}
