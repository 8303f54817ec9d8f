namespace Milena.Storage;

// Opening a log from its files: at startup, and again after an interruption.
public sealed partial class Log
{
    /// <summary>
    /// Whether a resource shortage stopped a change halfway. The disk works and the files look as after a crash, so
    /// <see cref="LogDirectory.ReopenLog"/> can replace this log.
    /// </summary>
    public bool IsInterrupted => _folder.IsInterrupted;

    public bool HasDiskFailed => _folder.HasDiskFailed;

    /// <summary>Opens a partition's folder, creates it when it is missing, and repairs what a crash left.</summary>
    /// <param name="folder">
    /// The folder's path. Its name must be valid for <see cref="LogFiles.TryParseFolder"/>.
    /// </param>
    /// <exception cref="LogIOException">A shortage, or a disk error that was reported to the error sink.</exception>
    public static Log Open(string folder, LogSettings settings, LogEnvironment environment, LogRecovery recovery) =>
        Open(folder, settings, environment, recovery, replaced: null);

    /// <param name="replaced">
    /// A log with the same records that is no longer written. Its producer state is taken over, because it is more
    /// complete than that in the files.
    /// </param>
    internal static Log Open(
        string folder, LogSettings settings, LogEnvironment environment, LogRecovery recovery, Log? replaced)
    {
        folder = Path.GetFullPath(folder);
        if (!LogFiles.TryParseFolder(Path.GetFileName(folder), out var topicPartition, out _))
        {
            throw new ArgumentException($"'{folder}' is no partition's folder.", nameof(folder));
        }
        var loader = new LogLoader(folder, settings, environment, recovery);
        try
        {
            var loaded = loader.Load();
            if (replaced?.LogEndOffset == loaded.LogEndOffset)
            {
                loaded = loaded with { Producers = replaced._producers.States };
            }

            var log = new Log(new LogFolder(folder, topicPartition, settings, environment), loaded, recovery);
            log.ReportRecovery();

            // Write the summary now. The caller is about to lower the checkpoints that prove a loss. It may also raise
            // the recovery point, and the next startup then trusts the summary.
            if (loaded.GapsBelow > 0 || loaded.ExpectedEndOffset > 0 || loaded.HasStaleSummary)
            {
                log.Completeness.WriteSummary();
            }

            return log;
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            loader.Abandon();
            throw environment.ReportError(
                Path.GetDirectoryName(folder)!, $"Cannot open the log of {topicPartition} in '{folder}'", error);
        }
    }

    /// <summary>Makes the log unusable until it is reopened, because its owner could not complete a change.</summary>
    public void Interrupt(LogIOException cause) => _folder.Interrupt(cause);

    /// <summary>
    /// Closes this interrupted log, and recovers its folder. After a shortage, it may be called again.
    /// </summary>
    /// <returns>
    /// A durable log with the same records. Its offsets are at least those that this instance reports after the call.
    /// </returns>
    internal Log Reopen()
    {
        _flusher.ThrowIfDiskFailed();
        // Recovery may read a whole segment before its first write.
        _folder.CheckResources();
        Dispose();
        _folder.Disk.OpenFiles.CloseAllIn(Folder);
        var recovery = new LogRecovery(
            CleanShutdown: false, RecoveryPoint, LogStartOffset, HighWatermark, Compaction.StoredCleanedOffset)
        {
            IsReplica = true,
            KnownEndOffset = LogEndOffset,
        };
        var reopened = Open(Folder, Settings, Environment, recovery);
        try
        {
            HandOverTo(reopened);
            return reopened;
        }
        catch
        {
            reopened.Dispose();
            throw;
        }
    }

    private void HandOverTo(Log reopened)
    {
        if (reopened.LogEndOffset < LogEndOffset && !_truncator.IsUnfinished)
        {
            // The replica is still in the ISR, and may lead. Only the report of a failed disk makes the controller stop
            // trusting it.
            throw new IOException(
                $"'{Folder}' holds records up to offset {reopened.LogEndOffset}, and {LogEndOffset} were written.");
        }

        // Producers are about to retry. The files record neither all their batches in flight, nor that a producer with
        // old timestamps is still active.
        foreach (var producer in reopened._producers.States.Producers.Values)
        {
            producer.AppendedAt = Environment.MonotonicNow;
            if (_producers.States.Producers.TryGetValue(producer.ProducerId, out var previousState))
            {
                producer.PrependBatchesFrom(previousState);
            }
        }

        reopened._folder.IsNew = _folder.IsNew;
        reopened.OnStartCheckpointed(Volatile.Read(ref _checkpointedStartOffset));
        if (Completeness.MayBeIncomplete)
        {
            reopened.Completeness.InheritLoss(Completeness);
        }
        else
        {
            reopened.Completeness.MarkComplete();
        }

        reopened._flusher.FlushInheritedChanges(_flusher);
        lock (Segments.Lock)
        {
            Compaction.LowerCleanedOffset(reopened.Compaction.StoredCleanedOffset);
        }
    }

    private void ReportRecovery()
    {
        var logger = Environment.Logger;
        if (!Recovery.IsClean)
        {
            StorageEvents.Repaired(logger, TopicPartition, Recovery);
        }

        if (Completeness.ExpectedEndOffset > 0)
        {
            StorageEvents.EndsEarly(logger, TopicPartition, LogEndOffset, Completeness.ExpectedEndOffset);
        }

        foreach (var range in Repair.Damage)
        {
            StorageEvents.Damaged(logger, TopicPartition, range.From, range.To - 1, range.Reason);
        }
    }
}
