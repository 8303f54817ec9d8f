using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Log;

/// <summary>
/// Keeps a metadata log and its snapshots consistent: the image can always be rebuilt from a snapshot, or offset 0, and
/// the log after it.
/// </summary>
/// <remarks>
/// Only the log's writer may call the methods that change the log: <see cref="Restore"/>, <see cref="ResetTo"/>,
/// <see cref="TryDropOldest"/>.
/// </remarks>
internal sealed class MetadataHistory
{
    private readonly SnapshotFolder _snapshots;
    private readonly LogEnvironment _environment;
    private readonly MetadataLogSettings _settings;

    private MetadataHistory(
        Storage.Log log, SnapshotFolder snapshots, LogEnvironment environment, MetadataLogSettings settings)
    {
        Log = log;
        _snapshots = snapshots;
        _environment = environment;
        _settings = settings;
    }

    public Storage.Log Log { get; }

    public SnapshotFolder Snapshots => _snapshots;

    public static string FolderIn(string directory) =>
        Path.Combine(directory, new TopicPartition(TopicNames.ClusterMetadata, 0).ToString());

    /// <param name="directory">
    /// The log directory that holds <c>__cluster_metadata-0</c>. The folder is created if missing.
    /// </param>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static MetadataHistory Open(
        string directory, bool wasCleanShutdown, LogEnvironment environment, MetadataLogSettings settings)
    {
        // Records may be deleted only below a snapshot, so the log's own retention is off. Deleted files have no
        // readers, so they need no delay.
        var logSettings = new LogSettings
        {
            SegmentBytes = settings.SegmentBytes,
            SegmentMs = settings.SegmentMs,
            RetentionMs = LogSettings.Unlimited,
            CleanupPolicy = CleanupPolicies.None,
            FileDeleteDelayMs = 0,
        };
        var folder = FolderIn(directory);
        var log = Storage.Log.Open(folder, logSettings, environment, new LogRecovery(wasCleanShutdown));
        return new MetadataHistory(log, new SnapshotFolder(environment.Disk, folder), environment, settings);
    }

    /// <summary>
    /// Returns the newest intact snapshot and makes the log continue from it. Null if there is none and the log is the
    /// whole history.
    /// </summary>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    /// <exception cref="InvalidDataException">
    /// Records between the snapshot and the log's start are missing, or a later version wrote the snapshot.
    /// </exception>
    public Snapshot? Restore(Snapshot? alreadyRead = null) => RunReportingDiskErrors(() =>
    {
        _snapshots.DeleteParts();
        var snapshot = ReadNewestIntactSnapshot(alreadyRead);
        var endOffset = snapshot?.Id.EndOffset ?? 0;
        if (Log.LogStartOffset > endOffset)
        {
            throw new InvalidDataException(
                $"The metadata log in '{Log.Folder}' begins at offset {Log.LogStartOffset}, and no intact snapshot reaches up to there: "
                + "restore the folder from a copy.");
        }

        if (snapshot is not null && !LogMatchesSnapshot(snapshot.Id))
        {
            // Corruption or a crash cut off the log's end, or a crash came before a fetched snapshot replaced a
            // diverged log. Discarding the log is safe: the snapshot holds all committed records up to its end, and the
            // later records of a diverged log can never be committed.
            MetadataEvents.LogIsNotTheSnapshots(_environment.Logger, Log.LogEndOffset, endOffset);
            ResetTo(snapshot.Id);
        }

        return snapshot;
    });

    /// <summary>
    /// Empties the log and restarts it at the end of a durable snapshot, which replaces the log and all older
    /// snapshots.
    /// </summary>
    public void ResetTo(SnapshotId snapshot)
    {
        if (Log.LogEndOffset > snapshot.EndOffset)
        {
            // First delete the records above the snapshot, durably. Otherwise a crash could leave only them, with a gap
            // in the history.
            Log.TruncateTo(snapshot.EndOffset);
            Log.DeleteFilesDue();
            SyncDropped();
        }

        Log.TruncateFullyAndStartAt(snapshot.EndOffset);
        Log.DeleteFilesDue();
        foreach (var older in _snapshots.All().TakeWhile(id => id < snapshot))
        {
            _snapshots.Delete(older);
        }
    }

    /// <param name="voters">The voters at the image's last record; null without a replicated quorum.</param>
    /// <returns>The snapshot that was written; null if an existing snapshot already covers the image.</returns>
    public SnapshotId? Write(MetadataImage image, VotersRecord? voters = null)
    {
        var id = new SnapshotId(image.Offset + 1, image.Epoch);
        if (image.Offset < 0 || (_snapshots.All() is [.., var newest] && newest.EndOffset >= id.EndOffset))
        {
            return null;
        }

        var began = _environment.Clock.GetTimestamp();
        _snapshots.Write(id, ReadTimestampAt(image.Offset), ImageRecords.Of(image), voters);
        var elapsed = _environment.Clock.GetElapsedTime(began);
        MetadataEvents.SnapshotWritten(
            _environment.Logger, id.FileName, image.TopicsById.Count, _snapshots.LengthOf(id), elapsed);
        return id;
    }

    /// <summary>
    /// Deletes the oldest part of the history while the history is too large or too old and a later snapshot can
    /// replace that part.
    /// </summary>
    public void ApplyRetention()
    {
        while (TryDropOldest())
        {
            SyncDropped();
        }
    }

    /// <summary>
    /// One step of <see cref="ApplyRetention"/>. Call <see cref="SyncDropped"/> before the next step.
    /// </summary>
    /// <returns>False if there is nothing to delete.</returns>
    public bool TryDropOldest()
    {
        var snapshots = _snapshots.All();
        var logStartsAtZero = Log.LogStartOffset == 0;
        // The history starts at offset 0 or at the oldest snapshot. The snapshot after that becomes its new start.
        var newStart = logStartsAtZero ? 0 : 1;
        if (snapshots.Count <= newStart || !ExceedsRetention(snapshots, next: snapshots[newStart]))
        {
            return false;
        }

        if (!logStartsAtZero)
        {
            _snapshots.Delete(snapshots[0]);
        }

        Log.AdvanceLogStartOffset(snapshots[newStart].EndOffset);
        Log.DeleteFilesDue();
        MetadataEvents.HistoryDropped(_environment.Logger, Log.LogStartOffset);
        return true;
    }

    /// <summary>
    /// Makes the deletions durable before the next ones, so that a crash cannot leave a gap in the middle of the
    /// history.
    /// </summary>
    public void SyncDropped() => _environment.Disk.SyncFolder(Log.Folder);

    /// <summary>
    /// Whether the log matches the snapshot. Two logs with a record of the same epoch at the same offset are equal up
    /// to that offset.
    /// </summary>
    private bool LogMatchesSnapshot(SnapshotId snapshot)
    {
        if (Log.LogStartOffset == snapshot.EndOffset)
        {
            // The log starts at the snapshot's end, so check its first record: a leader that has the snapshot's last
            // record never writes in an earlier epoch.
            return Log.LogEndOffset == snapshot.EndOffset
                || ReadHeaderAt(snapshot.EndOffset)?.LeaderEpoch >= snapshot.Epoch;
        }

        return Log.LogEndOffset >= snapshot.EndOffset
            && ReadHeaderAt(snapshot.EndOffset - 1)?.LeaderEpoch == snapshot.Epoch;
    }

    private Snapshot? ReadNewestIntactSnapshot(Snapshot? alreadyRead)
    {
        foreach (var id in _snapshots.All().Reverse())
        {
            if (id == alreadyRead?.Id)
            {
                return alreadyRead;
            }

            if (_snapshots.TryRead(id, out var snapshot, out var problem))
            {
                return snapshot;
            }

            MetadataEvents.SnapshotDamaged(_environment.Logger, id.FileName, problem);
            _snapshots.MarkDamaged(id);
        }

        return null;
    }

    /// <param name="next">The snapshot with which the history would begin afterwards.</param>
    private bool ExceedsRetention(IReadOnlyList<SnapshotId> snapshots, SnapshotId next)
    {
        var bytes = Log.SizeInBytes + snapshots.Sum(_snapshots.LengthOf);
        if (_settings.MaxRetentionBytes >= 0 && bytes > _settings.MaxRetentionBytes)
        {
            return true;
        }

        var now = _environment.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        return _settings.MaxRetentionMs >= 0
            && _snapshots.TryReadTimestamp(next) is { } written
            && now - written > _settings.MaxRetentionMs;
    }

    private long ReadTimestampAt(long offset) =>
        ReadHeaderAt(offset)?.MaxTimestamp ?? _environment.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    private RecordBatchHeader? ReadHeaderAt(long offset)
    {
        using var slice = Log.Read(offset, long.MaxValue, RecordBatchHeader.Size, atLeastOneBatch: true, out _);
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        return slice?.Read(0, bytes) == bytes.Length
            && RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None
            ? header
            : null;
    }

    private T RunReportingDiskErrors<T>(Func<T> function)
    {
        try
        {
            return function();
        }
        catch (Exception e) when (e.IsDiskError() && e is not LogIOException)
        {
            var directory = Path.GetDirectoryName(Log.Folder)!;
            throw _environment.ReportError(directory, $"The metadata log in '{directory}' cannot be read", e);
        }
    }
}
