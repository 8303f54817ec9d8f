using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Opens a partition's folder: cleans up after an interrupted process, checks what a crash may have damaged, and
/// rebuilds indexes and state.
/// </summary>
/// <remarks>
/// If the log has not changed since a clean shutdown, only the batches after the last index entry are read. Otherwise
/// every batch is checked, from the segment of the recovery point on. A bad batch above the recovery point is a torn
/// write, and the log ends there. Below it, it is damage: see <see cref="LogRepair.Damage"/>.
/// </remarks>
internal sealed partial class LogLoader(
    string folder, LogSettings settings, LogEnvironment environment, LogRecovery recovery)
{
    private readonly IDisk _disk = environment.Disk;
    private readonly List<Segment> _segments = [];
    private readonly List<Segment> _rebuiltSegments = [];
    private readonly ProducerStates _producers = new() { OwnFromEpoch = settings.OwnFromEpoch };
    private LeaderEpochs _epochs = null!;
    private ImmutableArray<EpochStart> _storedEpochs;
    private LogSummary? _summary;
    private Dictionary<long, SegmentSummary> _segmentSummaries = [];
    private long _expectedEndOffset;
    private int _replayedEpoch = int.MinValue;
    private bool _epochsDamaged;
    private bool _epochsChanged;
    private bool _producersLoaded;
    private bool _hadSnapshots;
    private RecoveryReport _report = new();

    /// <summary>
    /// A bad batch below this offset is damage rather than a torn write. If the recovery point is lost, committed
    /// records count as durable.
    /// </summary>
    private long DurableOffset => recovery switch
    {
        { IsReplica: false } => 0,
        { CheckpointIsLost: false } => Math.Max(recovery.RecoveryPoint, recovery.JournaledOffset),
        { CleanShutdown: true } => long.MaxValue - 1,
        _ => Math.Max(recovery.HighWatermark, recovery.JournaledOffset),
    };

    private bool DefersSync => recovery.CallerSyncs && _report.IsClean;

    /// <summary>Whether the log is a replica that is not <see cref="LogRecovery.IsForeign"/>.</summary>
    private bool IsOwnReplica => recovery.IsReplica && !recovery.IsForeign;

    /// <summary>Whether the log is a replica that another process wrote last.</summary>
    private bool IsRestartedReplica => recovery is { IsReplica: true, KnownEndOffset: null };

    public LoadedLog Load()
    {
        _disk.CreateFolder(folder);
        var files = FolderRecovery.Run(_disk, folder);
        _hadSnapshots = files.Any(path => path.EndsWith(LogFiles.SnapshotSuffix, StringComparison.Ordinal));
        _report = _report with { SuspectCut = SuspectCut.Find(_disk, files) };
        ReadEpochsAndSummary();
        var areEpochsIntact = _summary?.EpochsChecksum == _epochs.Checksum;

        FindSegments(files);
        var logEndOffset = RecoverSegments();
        MarkShortenedSegmentsAsSuspect();
        var hasRestoredFiles = MarkRestoredSegmentsForRewrite();

        var logStartOffset = RecoverLogStartOffset(areEpochsIntact);
        if (_segments.Count == 0 || logEndOffset < logStartOffset)
        {
            StartEmptyAt(logStartOffset);
            logEndOffset = logStartOffset;
        }

        KeyFiles.DeleteAbove(_disk, folder, files, logEndOffset);
        var hasRebuiltEpochs = VerifyOrRebuildEpochs(logStartOffset, logEndOffset, areEpochsIntact, hasRestoredFiles);
        _expectedEndOffset = Math.Max(_expectedEndOffset, GetHighestStoredEndOffset());
        var hasLostEnd = recovery.IsReplica && _expectedEndOffset > logEndOffset;
        TrimEpochs(logStartOffset, logEndOffset, areEpochsIntact);
        RecoverProducers(logStartOffset, logEndOffset);

        _segments[^1].MakeWritable();
        SyncRebuiltSegments();
        var gapsBelow = _summary?.GapsBelow ?? FindEndOfKafkaCleanerGaps();
        foreach (var segment in _segments.SkipLast(1))
        {
            segment.File.TryClose();
        }

        var lacksSummary = _summary is null && _segments.Count > 1;
        var isEndUnconfirmed = !recovery.CleanShutdown || recovery.CheckpointIsLost || hasRebuiltEpochs;
        var mayHaveLostRecords = isEndUnconfirmed || hasLostEnd || _summary is { MayBeIncomplete: true };
        return new LoadedLog(
            _segments, _producers, _epochs, logStartOffset, logEndOffset, RecoveryPoint: logEndOffset, _report)
        {
            GapsBelow = gapsBelow,
            HasRebuiltEpochs = hasRebuiltEpochs,
            HasStaleSummary = lacksSummary || _segments.Exists(HasChangedTransactionIndex),
            MayBeIncomplete = recovery.IsReplica && mayHaveLostRecords,
            ExpectedEndOffset = hasLostEnd ? _expectedEndOffset : 0,
            CommittedEndOffset = GetCommittedEndOffset(),
        };
    }

    /// <summary>Closes what a failed <see cref="Load"/> had opened.</summary>
    public void Abandon()
    {
        foreach (var segment in _segments)
        {
            segment.Release();
        }

        _segments.Clear();
    }

    private void ReadEpochsAndSummary()
    {
        _epochs = LeaderEpochs.Open(_disk, folder, out _epochsDamaged);
        _storedEpochs = _epochs.Starts;

        // The file is first synced with the log's first records, so a power cut before that often leaves it empty.
        var wasNeverFlushed = recovery is { CleanShutdown: false, CheckpointIsLost: false, RecoveryPoint: 0 };
        if (_epochsDamaged && !wasNeverFlushed)
        {
            StorageEvents.Unreadable(environment.Logger, Path.Combine(folder, LogFiles.LeaderEpochs));
        }

        _summary = IsOwnReplica ? LogSummary.TryRead(_disk, folder) : null;
        _segmentSummaries = _summary?.Segments.ToDictionary(segment => segment.BaseOffset) ?? [];
    }

    /// <summary>The highest end offset that the log has had, according to the checkpoints and the summary.</summary>
    private long GetHighestStoredEndOffset()
    {
        var checkpointedOffset = Math.Max(recovery.RecoveryPoint, GetCommittedEndOffset());
        return Math.Max(checkpointedOffset, _summary?.ExpectedEndOffset ?? 0);
    }

    /// <remarks>A start that finds a loss lowers the checkpoint. Then only the summary has the offset.</remarks>
    private long GetCommittedEndOffset()
    {
        var checkpointedOffset = recovery.IsForeign ? 0 : recovery.HighWatermark;
        return Math.Max(checkpointedOffset, _summary?.LostCommittedEndOffset ?? 0);
    }

    private void RecoverProducers(long logStartOffset, long logEndOffset)
    {
        var canContinueReplay = _producersLoaded && _producers.EndOffset <= logEndOffset;
        RebuildProducers(logEndOffset, force: !canContinueReplay);
        _producers.OnLogStart(logStartOffset);
        if (recovery.KnownEndOffset is null)
        {
            _producers.Expire(environment.ExpiryNowMs, settings.ProducerIdExpirationMs);
        }

        DeleteSnapshotsAbove(logEndOffset);
    }

    // Sync before the first append, because the checkpointed recovery point claims that the rebuilt files are durable.
    // Afterwards the whole log is durable: the part below the recovery point already was, and the part above it was
    // rebuilt.
    private void SyncRebuiltSegments()
    {
        if (_rebuiltSegments.Count == 0)
        {
            return;
        }

        var segments = _rebuiltSegments.Where(_segments.Contains).ToList();
        // Only the active segment's sync may be left to the caller: after a crash the next startup checks that segment
        // again, but would trust the files of a sealed segment.
        if (DefersSync && segments is [var onlySegment] && onlySegment == _segments[^1])
        {
            onlySegment.WriteRebuiltIndexes();
            return;
        }
        foreach (var segment in segments)
        {
            segment.Sync();
        }

        _epochs.Sync();
        _disk.SyncFolder(folder);
    }

    private void FindSegments(IReadOnlyList<string> files)
    {
        var baseOffsets = new List<long>();
        foreach (var path in files)
        {
            if (LogFiles.TryParse(path, LogFiles.LogSuffix, out var baseOffset))
            {
                baseOffsets.Add(baseOffset);
            }
        }
        baseOffsets.Sort();
        foreach (var baseOffset in baseOffsets)
        {
            var segment = new Segment(_disk, folder, baseOffset, environment.NowMs);
            // No broker writes a segment above 2 GiB. The excess is cut off like a torn tail.
            segment.Publish((int)Math.Min(int.MaxValue, _disk.FileLength(segment.Path)));
            _segments.Add(segment);
        }
    }

    /// <returns>
    /// The offset up to which there are gaps between segments that a cleaner may have left; 0 if there is none.
    /// </returns>
    private long FindEndOfKafkaCleanerGaps()
    {
        var isCompacted = settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact) || recovery.CleanedOffset > 0;
        if (!isCompacted || IsOwnReplica)
        {
            return 0;
        }

        for (var i = _segments.Count - 2; i >= 0; i--)
        {
            if (_segments[i].Damage.IsEmpty && _segments[i].ReadTail() < _segments[i + 1].BaseOffset)
            {
                return _segments[i + 1].BaseOffset;
            }
        }
        return 0;
    }

    /// <returns>The log end offset.</returns>
    private long RecoverSegments()
    {
        // Segments before this index are opened by their indexes. From it on, every batch is checked and replayed.
        var firstToReplay = recovery.CleanShutdown ? _segments.Count : FindFirstSegmentToReplay();
        if (HasUnconfirmedIndexes())
        {
            firstToReplay = 0;
        }

        if (firstToReplay == _segments.Count - 1 && IsUnchangedSinceClose(_segments[^1]))
        {
            firstToReplay++;
            _epochsChanged |= _epochs.TruncateFromEnd(recovery.RecoveryPoint, write: false);
        }
        var logEndOffset = _segments.Count > 0 ? _segments[0].BaseOffset : 0;
        for (var i = 0; i < _segments.Count; i++)
        {
            var segment = _segments[i];
            var isLast = i == _segments.Count - 1;
            if (i < firstToReplay && !TryOpenTransactionIndex(segment, isLast))
            {
                firstToReplay = i;
            }

            var isLastTrusted = i == firstToReplay - 1;
            if (i < firstToReplay && TryOpenWithoutRebuild(segment, isLast, isLastTrusted, out logEndOffset))
            {
                continue;
            }

            if (isLast)
            {
                firstToReplay = Math.Min(firstToReplay, i);
            }

            if (i == firstToReplay)
            {
                var previous = i > 0 ? _segments[i - 1] : null;
                StartReplayAt(segment, previous);
            }
            else if (i > firstToReplay && _segments[i - 1].WasReplayedAcrossDamage)
            {
                ResumeReplayAt(segment, _segments[i - 1]);
            }

            var nextBaseOffset = isLast ? long.MaxValue : _segments[i + 1].BaseOffset;
            var isComplete = RebuildSegment(segment, replay: i >= firstToReplay, nextBaseOffset, out logEndOffset);
            if (!isComplete)
            {
                // Delete all later segments: their records were appended after the lost ones, and would leave a hole.
                DeleteSegmentsAfterCut(i, logEndOffset);
                break;
            }

            // Seal now to free the indexes' memory: a log may have thousands of segments to rebuild.
            if (!isLast)
            {
                segment.Seal(trim: false);
            }
        }
        return logEndOffset;
    }

    private void StartEmptyAt(long offset)
    {
        DeleteSegmentsAfter(-1, keptSegments: []);
        var segment = new Segment(_disk, folder, offset, environment.NowMs);
        segment.ResetIndexes();
        segment.Transactions.File.MakeEmptyAndWritable();
        var initialLength = settings.Preallocate ? settings.SegmentBytes : 0;
        segment.File.SetLength(initialLength);
        _segments.Add(segment);
        DeleteSnapshotsAbove(-1);
        _epochs.Clear();
        _epochsDamaged = false;
        _producers.Clear(offset);
        _producersLoaded = true;
    }

    private void RebuildProducers(long offset, bool force) =>
        new ProducerRebuild(environment, folder, _segments, _producers) { MayHaveSnapshots = _hadSnapshots }
            .Run(offset, force);

    private void DeleteSnapshotsAbove(long offset)
    {
        if (!_hadSnapshots)
        {
            return;
        }

        foreach (var path in _disk.Files(folder))
        {
            if (LogFiles.TryParse(path, LogFiles.SnapshotSuffix, out var snapshotOffset) && snapshotOffset > offset)
            {
                _disk.DeleteFile(path);
            }
        }
    }
}
