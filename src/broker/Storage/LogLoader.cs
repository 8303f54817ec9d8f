using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

internal sealed record LoadedLog(
    IReadOnlyList<Segment> Segments,
    ProducerStates Producers,
    LeaderEpochs LeaderEpochs,
    long LogStartOffset,
    long LogEndOffset,
    long RecoveryPoint,
    RecoveryReport Report)
{
    /// <inheritdoc cref="LogSummary.GapsBelow"/>
    public long GapsBelow { get; init; }

    /// <inheritdoc cref="Log.MayBeIncomplete"/>
    public bool MayBeIncomplete { get; init; }

    /// <inheritdoc cref="Log.HasRebuiltEpochs"/>
    public bool HasRebuiltEpochs { get; init; }

    /// <summary>
    /// Whether recovery rebuilt a transaction index that no longer matches its checksum in the
    /// <see cref="LogSummary"/>.
    /// </summary>
    public bool HasStaleSummary { get; init; }

    /// <summary><see cref="Log.ExpectedEndOffset"/> if the log ends below it; else 0.</summary>
    public long ExpectedEndOffset { get; init; }
}

/// <summary>
/// Opens a partition's folder: cleans up after an interrupted process, checks what a crash may have damaged, and
/// rebuilds indexes and state.
/// </summary>
/// <remarks>
/// If the log has not changed since a clean shutdown, only the batches after the last index entry are read. Otherwise
/// every batch is checked, from the segment of the recovery point on. A bad batch above the recovery point is a torn
/// write, and the log ends there. Below it, it is damage: see <see cref="Log.Damage"/>.
/// </remarks>
internal sealed class LogLoader(string folder, LogSettings settings, LogEnvironment environment, LogRecovery recovery)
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
        { CheckpointIsLost: false } => recovery.RecoveryPoint,
        { CleanShutdown: true } => long.MaxValue - 1,
        _ => recovery.HighWatermark,
    };

    private bool DefersSync => recovery.CallerSyncs && _report.IsClean;

    /// <summary>Whether the log is a replica that neither Kafka nor an earlier version wrote last.</summary>
    private bool IsOwnReplica => recovery.IsReplica && !recovery.IsForeign;

    /// <summary>Whether the log is a replica that another process wrote last.</summary>
    private bool IsRestartedReplica => recovery is { IsReplica: true, KnownEndOffset: null };

    public LoadedLog Load()
    {
        _disk.CreateFolder(folder);
        var files = FolderRecovery.Run(_disk, folder);
        _hadSnapshots = files.Any(path => path.EndsWith(LogFiles.SnapshotSuffix, StringComparison.Ordinal));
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

        var isEndUnconfirmed = !recovery.CleanShutdown || recovery.CheckpointIsLost || hasRebuiltEpochs;
        var mayHaveLostRecords = isEndUnconfirmed || hasLostEnd || _summary is { MayBeIncomplete: true };
        return new LoadedLog(
            _segments, _producers, _epochs, logStartOffset, logEndOffset, RecoveryPoint: logEndOffset, _report)
        {
            GapsBelow = gapsBelow,
            HasRebuiltEpochs = hasRebuiltEpochs,
            HasStaleSummary = _segments.Exists(HasChangedTransactionIndex),
            MayBeIncomplete = recovery.IsReplica && mayHaveLostRecords,
            ExpectedEndOffset = hasLostEnd ? _expectedEndOffset : 0,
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
        if (_epochsDamaged)
        {
            StorageEvents.Unreadable(environment.Logger, Path.Combine(folder, LogFiles.LeaderEpochs));
        }

        _summary = IsOwnReplica ? LogSummary.TryRead(_disk, folder) : null;
        _segmentSummaries = _summary?.Segments.ToDictionary(segment => segment.BaseOffset) ?? [];
    }

    private long RecoverLogStartOffset(bool areEpochsIntact)
    {
        var storedStart = GetStoredStartOffset(areEpochsIntact);
        if (recovery.IsReplica)
        {
            AddLostFirstSegment(storedStart, areEpochsIntact);
        }

        var firstBaseOffset = _segments.Count > 0 ? _segments[0].BaseOffset : 0;
        return Math.Max(storedStart, firstBaseOffset);
    }

    /// <returns>True if the list of leader epochs was rebuilt from the batches.</returns>
    private bool VerifyOrRebuildEpochs(
        long logStartOffset, long logEndOffset, bool areEpochsIntact, bool hasRestoredFiles)
    {
        var epochCheck = new LeaderEpochCheck(_epochs, _segments, logStartOffset, logEndOffset);

        // After a crash, the epoch list may match the summary's checksum although both are out of date.
        var trustsEpochs = areEpochsIntact && recovery.CleanShutdown && !hasRestoredFiles;
        var contradictsBatches = !_epochsDamaged && !trustsEpochs && !epochCheck.MatchesBatches();
        if (_epochsDamaged || contradictsBatches)
        {
            var mayHaveChangedSinceShutdown = recovery.CleanShutdown && !areEpochsIntact;
            var isLatestUnknown = _epochsDamaged || _storedEpochs.IsEmpty || mayHaveChangedSinceShutdown;
            var latestEpoch = isLatestUnknown ? null : _epochs.Latest;
            epochCheck.Rebuild(latestEpoch);
            return true;
        }

        if (_epochsChanged)
        {
            WriteReplayedEpochs(logEndOffset);
        }

        return false;
    }

    /// <summary>The highest end offset that the log has had, according to the checkpoints and the summary.</summary>
    private long GetHighestStoredEndOffset()
    {
        var committedOffset = recovery.IsForeign ? 0 : recovery.HighWatermark;
        var checkpointedOffset = Math.Max(recovery.RecoveryPoint, committedOffset);
        return Math.Max(checkpointedOffset, _summary?.ExpectedEndOffset ?? 0);
    }

    private void TrimEpochs(long logStartOffset, long logEndOffset, bool areEpochsIntact)
    {
        // After a clean shutdown, keep a last epoch that has no records. It distinguishes a partition that never had
        // records from a partition that has lost them.
        var contradictsSummary = _summary is not null && !areEpochsIntact;
        var keepsEmptyLastEpoch = recovery.CleanShutdown && !contradictsSummary;
        var truncationOffset = keepsEmptyLastEpoch ? logEndOffset + 1 : logEndOffset;
        _epochs.TruncateFromEnd(truncationOffset);
        _epochs.TruncateFromStart(logStartOffset);

        // A shutdown does not sync an epoch without records. The flush of its first batch must sync it, or a recovery
        // would cut that batch off.
        if (_epochs.Starts is [.., var latest] && latest.StartOffset == logEndOffset)
        {
            _epochs.MarkUnsynced();
        }
    }

    private void RecoverProducers(long logStartOffset, long logEndOffset)
    {
        var canContinueReplay = _producersLoaded && _producers.EndOffset <= logEndOffset;
        RebuildProducers(logEndOffset, force: !canContinueReplay);
        _producers.OnLogStart(logStartOffset);
        if (recovery.KnownEndOffset is null)
        {
            _producers.Expire(environment.NowMs, settings.ProducerIdExpirationMs);
        }

        DeleteSnapshotsAbove(logEndOffset);
    }

    private void WriteReplayedEpochs(long logEndOffset)
    {
        var epochsWithRecords = new EpochHistory(_storedEpochs).TruncateFromEnd(logEndOffset).Starts;
        if (!DefersSync || !_epochs.Starts.SequenceEqual(epochsWithRecords))
        {
            _epochs.Write(sync: false);
        }
        else if (epochsWithRecords.Length < _storedEpochs.Length)
        {
            // Only a last epoch without records was dropped, as is usual for an idle leader. The write can wait,
            // because after another crash recovery would simply drop that epoch again.
            _epochs.DeferWrite();
        }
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

    /// <summary>
    /// Marks the segments that are shorter than the summary says, or whose successor is gone, so that they are checked
    /// at once.
    /// </summary>
    private void MarkShortenedSegmentsAsSuspect()
    {
        var index = 0;
        foreach (var summary in _summary?.Segments ?? [])
        {
            while (index < _segments.Count - 1 && _segments[index + 1].BaseOffset <= summary.BaseOffset)
            {
                index++;
            }

            if (index >= _segments.Count - 1 || summary.BaseOffset < _segments[index].BaseOffset)
            {
                continue;
            }

            var segment = _segments[index];
            // The cleaner may have merged the two segments since the summary was written. The first one has another
            // size then.
            var isSuccessorMissing = segment.BaseOffset < summary.BaseOffset && FindSummary(segment) is not null;
            var isShortened = segment.BaseOffset == summary.BaseOffset && segment.Size < summary.Size;
            segment.IsSuspect |= isSuccessorMissing || isShortened;

            // Transactions that were aborted in the lost segment may have begun before it.
            if (isSuccessorMissing && summary.TransactionsChecksum != 0)
            {
                MarkTransactionIndexDamaged(segment);
            }
        }
    }

    /// <summary>
    /// Marks the segments that an operator has restored from a backup, which are new or longer than at the shutdown.
    /// The indexes and the epoch list do not cover the restored records.
    /// </summary>
    private bool MarkRestoredSegmentsForRewrite()
    {
        if (!recovery.CleanShutdown || _segmentSummaries.Count == 0)
        {
            return false;
        }

        var restored = _segments.SkipLast(1)
            .Where(segment => segment.Size > _segmentSummaries.GetValueOrDefault(segment.BaseOffset).Size)
            .ToList();
        restored.ForEach(MarkTransactionIndexDamaged);
        return restored.Count > 0;
    }

    private static void MarkTransactionIndexDamaged(Segment segment)
    {
        segment.Transactions.MarkDamaged();
        segment.NeedsRewrite = true;
    }

    private long GetStoredStartOffset(bool areEpochsIntact)
    {
        // The first leader epoch begins at the log start offset, and so can replace a damaged checkpoint.
        if (recovery.LogStartIsLost && areEpochsIntact && _storedEpochs is [var firstEpoch, ..])
        {
            return firstEpoch.StartOffset;
        }

        return recovery.LogStartOffset;
    }

    /// <returns>Where the log began according to its summary or its leader epochs; null if neither tells.</returns>
    private long? FindFormerFirstOffset(bool areEpochsIntact)
    {
        if (recovery.CleanShutdown && !areEpochsIntact && _summary?.Segments is [.., var lastSummary] summaries)
        {
            // A summary from before the last shutdown may name segments that retention has deleted since.
            var isSummaryCurrent = _segments is [.., var active] && lastSummary.BaseOffset == active.BaseOffset;
            if (isSummaryCurrent)
            {
                return summaries[0].BaseOffset;
            }
        }

        return _storedEpochs.IsEmpty ? null : _storedEpochs[0].StartOffset;
    }

    /// <summary>
    /// Adds an empty, damaged segment if the log began before its first file, so that other replicas can fill it.
    /// </summary>
    private void AddLostFirstSegment(long storedStart, bool areEpochsIntact)
    {
        var formerFirstOffset = FindFormerFirstOffset(areEpochsIntact);
        if (formerFirstOffset is null || _segments.Count == 0)
        {
            return;
        }

        var start = Math.Max(storedStart, formerFirstOffset.Value);
        if (start >= _segments[0].BaseOffset)
        {
            return;
        }

        var segment = new Segment(_disk, folder, start, environment.NowMs)
        {
            Damage =
            [
                new DamagedRange(
                    start, _segments[0].BaseOffset, $"no file before {Path.GetFileName(_segments[0].Path)}"),
            ],
        };
        _segments.Insert(0, segment);
        segment.ResetIndexes();
        segment.File.SetLength(0);
        segment.Seal(trim: false);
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

    /// <param name="isLastTrusted">Whether this is the last segment that is not replayed.</param>
    private bool TryOpenWithoutRebuild(Segment segment, bool isLast, bool isLastTrusted, out long endOffset)
    {
        if (!TryOpenIndexes(segment, readTail: isLastTrusted, out endOffset) || !MatchesSummary(segment))
        {
            return false;
        }

        if (isLast)
        {
            return !DiffersFromRecoveryPoint(endOffset);
        }

        if (isLastTrusted)
        {
            CompleteTimeIndex(segment);
        }

        return true;
    }

    /// <returns>
    /// False if all segments from this one on must be replayed, because rebuilding a transaction index needs the state
    /// of all producers.
    /// </returns>
    private bool TryOpenTransactionIndex(Segment segment, bool isLast)
    {
        var expectedChecksum = FindSummary(segment)?.TransactionsChecksum;
        if (segment.Transactions.TryOpen())
        {
            if (expectedChecksum is null || expectedChecksum == segment.Transactions.Checksum)
            {
                return true;
            }
        }

        if (isLast || !recovery.IsReplica)
        {
            return false;
        }

        // Leave the index to a background repair, which reads only this segment and does not delay the startup.
        MarkTransactionIndexDamaged(segment);
        StorageEvents.Unreadable(environment.Logger, segment.Transactions.File.Path);
        return true;
    }

    private SegmentSummary? FindSummary(Segment segment)
    {
        if (_segmentSummaries.TryGetValue(segment.BaseOffset, out var summary) && summary.Size == segment.Size)
        {
            return summary;
        }

        return null;
    }

    /// <summary>
    /// A replay and the cleaner may differ on whether to list an aborted transaction that has no records left. Both are
    /// correct.
    /// </summary>
    private bool HasChangedTransactionIndex(Segment segment) =>
        !segment.IsDamaged
        && FindSummary(segment) is { } summary
        && summary.TransactionsChecksum != segment.Transactions.Checksum;

    /// <summary>
    /// Checks a segment's indexes against the summary. A wrong largest timestamp would make retention delete the
    /// segment too early, and the deletion would spread to all replicas.
    /// </summary>
    private bool MatchesSummary(Segment segment)
    {
        if (FindSummary(segment) is not { } summary)
        {
            return true;
        }

        return summary.OffsetEntries == segment.Offsets.Count && summary.LargestTimestamp == segment.LargestTimestamp;
    }

    /// <summary>A clean shutdown leaves the recovery point at the log's end.</summary>
    private bool DiffersFromRecoveryPoint(long logEndOffset) =>
        recovery is { IsReplica: true, CheckpointIsLost: false, RecoveryPoint: > 0 }
        && logEndOffset != recovery.RecoveryPoint;

    private bool MayBeCommitted(long offset)
    {
        if (!recovery.IsReplica)
        {
            return false;
        }

        // The checkpoints lag by seconds. If every record is synced, later records may have been acknowledged as
        // durable too.
        var syncsEveryRecord = settings.FlushMessages == 1;
        return syncsEveryRecord || offset < Math.Max(recovery.HighWatermark, recovery.RecoveryPoint);
    }

    // Drop the producer snapshots and leader epochs from this segment on, and rebuild them from the batches. They may
    // describe records that the crash lost, or replaced with records that an earlier truncation had removed.
    private void StartReplayAt(Segment segment, Segment? previous)
    {
        _epochsChanged |= _epochs.TruncateFromEnd(segment.BaseOffset, write: false);
        // Either the epoch list or the batch's epoch may be corrupt, as neither has a checksum. Use the lower value,
        // because an epoch that is too high would make intact batches look like leftovers of a truncation.
        if (_epochs.Latest is { } listedEpoch
            && previous is not null
            && previous.TryLocate(segment.BaseOffset - 1, previous.Size, out _, out var lastBatch))
        {
            _replayedEpoch = Math.Min(listedEpoch, lastBatch.LeaderEpoch);
        }

        DeleteSnapshotsAbove(Math.Max(segment.BaseOffset, DurableOffset));
        RebuildProducers(segment.BaseOffset, force: true);
        _producersLoaded = true;
    }

    /// <summary>
    /// Continues the replay after a damaged segment. The replay may have missed markers there, and would merge finished
    /// transactions with later ones. A producer snapshot written before the damage occurred has the correct state.
    /// Without one, the later transaction indexes are not served until a repair has rewritten them.
    /// </summary>
    private void ResumeReplayAt(Segment segment, Segment previous)
    {
        var path = LogFiles.Path(folder, segment.BaseOffset, LogFiles.SnapshotSuffix);
        if (_disk.FileExists(path) && ProducerSnapshot.TryRead(_disk.ReadAll(path)) is not null)
        {
            RebuildProducers(segment.BaseOffset, force: true);
            previous.WasReplayedAcrossDamage = false;
            return;
        }
        segment.WasReplayedAcrossDamage = true;
        if (_producers.Count > 0)
        {
            MarkTransactionIndexDamaged(segment);
        }
    }

    private void ReplayBatch(Segment segment, BatchReader reader)
    {
        _replayedEpoch = reader.Header.LeaderEpoch;
        _epochsChanged |= _epochs.Assign(reader.Header.LeaderEpoch, reader.Header.BaseOffset, write: false);

        EndTransactionMarker? marker = null;
        if (reader.Header.IsControl && EndTransactionMarker.TryRead(reader.Batch, out var parsedMarker))
        {
            marker = parsedMarker;
        }

        var completedTransaction = _producers.Apply(reader.Header, marker);
        if (completedTransaction is not { Aborted: true } aborted)
        {
            return;
        }

        segment.Transactions.Append(
            new AbortedTransaction(
                aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset, _producers.LastStableOffset(aborted)));
    }

    private int FindFirstSegmentToReplay()
    {
        var index = _segments.Count - 1;
        while (index > 0 && _segments[index].BaseOffset > recovery.RecoveryPoint)
        {
            index--;
        }

        // Check the previous segment too if one of its files extends past this segment's base offset: a truncation to
        // exactly that offset may not have reached the disk.
        if (index > 0 && !EndsBefore(_segments[index - 1], _segments[index].BaseOffset))
        {
            index--;
        }

        return Math.Max(index, 0);
    }

    /// <summary>
    /// Whether the active segment is durable, and it and its indexes are as an earlier clean shutdown has summarized
    /// them.
    /// </summary>
    private bool IsUnchangedSinceClose(Segment active)
    {
        if (active.Size <= 0 || _epochsDamaged || FindSummary(active) is not { } summary)
        {
            return false;
        }

        var endsAtRecoveryPoint = EndsBefore(active, recovery.RecoveryPoint)
            && active.ReadTail() == recovery.RecoveryPoint;
        if (!endsAtRecoveryPoint)
        {
            return false;
        }

        var hasSameIndexes = MatchesSummary(active)
            && summary.LargestTimestamp == active.Times.Last.Timestamp
            && summary.TransactionsChecksum == active.Transactions.Checksum;
        return hasSameIndexes && IsEpochOfLastBatchListed(active);
    }

    // A truncation may have reached the disk only in the list of epochs.
    private bool IsEpochOfLastBatchListed(Segment active) =>
        active.TryLocate(recovery.RecoveryPoint - 1, active.Size, out _, out var lastBatch)
        && _epochs.EpochOf(lastBatch.LastOffset) == lastBatch.LeaderEpoch;

    /// <summary>Opens the segment's indexes, and checks that they and its records all lie below the offset.</summary>
    private static bool EndsBefore(Segment segment, long offset)
    {
        if (!TryOpenIndexes(segment, readTail: true, out var endOffset) || endOffset > offset)
        {
            return false;
        }

        var timeIndexEndsBefore = segment.Times.Count == 0 || segment.Times.Last.Offset < offset;
        return timeIndexEndsBefore && segment.Transactions.TryOpen() && segment.Transactions.LastOffset < offset;
    }

    // Adds the closing entry of the time index if the crash lost it. A segment that ends at the recovery point may have
    // been synced before it was sealed.
    private void CompleteTimeIndex(Segment segment)
    {
        if (segment.LargestTimestamp <= segment.Times.Last.Timestamp)
        {
            return;
        }

        segment.MakeWritable();
        segment.Seal(trim: false);
        _rebuiltSegments.Add(segment);
    }

    private static bool TryOpenIndexes(Segment segment, bool readTail, out long endOffset)
    {
        endOffset = segment.BaseOffset;
        if (!segment.Offsets.TryOpen(segment.Size) || !segment.Times.TryOpen())
        {
            return false;
        }

        if (!readTail)
        {
            segment.ReadLargestTimestamp();
            return true;
        }
        if (segment.ReadTail() is not { } next)
        {
            return false;
        }

        endOffset = next;
        return true;
    }

    /// <summary>
    /// Builds both indexes from the batches; with <paramref name="replay"/> the transaction index and the producers
    /// too.
    /// </summary>
    /// <param name="nextBaseOffset">The next segment's base offset; <c>long.MaxValue</c> for the last segment.</param>
    /// <returns>False when the log ends in this segment, which was cut.</returns>
    private bool RebuildSegment(Segment segment, bool replay, long nextBaseOffset, out long endOffset)
    {
        if (replay)
        {
            _report = _report with { SegmentsChecked = _report.SegmentsChecked + 1 };
        }
        else
        {
            _report = _report with { IndexesRebuilt = _report.IndexesRebuilt + 1 };
        }

        _rebuiltSegments.Add(segment);
        segment.ResetIndexes(rebuild: true);
        if (replay)
        {
            segment.Transactions.File.MakeEmptyAndWritable(rebuild: true);
        }

        // Writes reach the disk in any order, so a segment's tail may be missing although the next segment exists.
        var isLast = nextBaseOffset == long.MaxValue;
        var checksForGaps = replay || recovery.IsReplica;
        var mayEndEarly = isLast || MayBeCompactedByKafka(nextBaseOffset) || !checksForGaps;
        using var reader = new BatchReader(
            new SegmentBounds(segment, segment.Size, nextBaseOffset, mayEndEarly), epochs: null)
        {
            FollowingEpoch = isLast ? null : FindEpochOfNextSegment(segment),
        };
        if (replay)
        {
            reader.Epoch = _replayedEpoch;
        }

        while (true)
        {
            var position = reader.NextPosition;
            endOffset = reader.NextOffset;
            if (reader.MoveNext())
            {
                var isLastBatchOfLog = isLast && reader.IsLast;
                if (isLastBatchOfLog && FindFaultOfLastBatch(reader.Header, endOffset) is { } lastBatchFault)
                {
                    if (endOffset < DurableOffset)
                    {
                        CopyTailToDamagedFile(segment, position, endOffset);
                    }

                    TruncateSegment(segment, position, endOffset, lastBatchFault);
                    return false;
                }

                segment.IndexBatch(reader.Header, reader.Position, settings.IndexIntervalBytes);
                if (replay)
                {
                    ReplayBatch(segment, reader);
                }

                continue;
            }
            if (reader.Fault is not { } fault)
            {
                // A truncation did not reach the disk, but the segment that was started after it did.
                if (position < segment.Size)
                {
                    TruncateSegment(segment, position, endOffset, "records that the next segment replaces");
                }

                return true;
            }

            var isTornWrite = !MayBeCommitted(endOffset) && endOffset >= DurableOffset;
            if (isTornWrite)
            {
                KeepBatchesAfterTornWrite(segment, reader);
                TruncateSegment(segment, position, endOffset, fault);
                return false;
            }

            var damage = reader.SkipDamage();
            if (damage.To <= DurableOffset)
            {
                RecordDamagedRange(segment, damage, replay);
                continue;
            }

            var cutsIntactBatches = damage.ResumePosition < segment.Size;
            _report = _report with { HasCutLaterBatches = cutsIntactBatches };
            var cutsDurableBytes = endOffset < DurableOffset && position < segment.Size;
            if (cutsIntactBatches || cutsDurableBytes)
            {
                CopyTailToDamagedFile(segment, position, endOffset);
            }

            TruncateSegment(segment, position, endOffset, fault);
            return false;
        }
    }

    /// <summary>
    /// Notes and saves intact batches after the reader's fault. They may have been acknowledged, and be the last copy.
    /// </summary>
    private void KeepBatchesAfterTornWrite(Segment segment, BatchReader reader)
    {
        // Every preallocated segment ends in a fault, and the search would read all its unused space.
        if (!IsRestartedReplica || settings.Preallocate)
        {
            return;
        }

        var damage = reader.SkipDamage();
        if (damage.ResumePosition == segment.Size)
        {
            return;
        }

        _report = _report with { HasCutLaterBatches = true };
        if (!DamagedFiles.TrySaveTornTail(_disk, segment, damage.Position, damage.From))
        {
            StorageEvents.CutBatchesNotKept(environment.Logger, segment.Path);
        }
    }

    /// <returns>
    /// The leader epoch of the next segment's first batch. Null if it is unknown, or if the stored epoch list shows
    /// that the next segment is left over from a truncation.
    /// </returns>
    private int? FindEpochOfNextSegment(Segment segment)
    {
        var next = _segments[_segments.IndexOf(segment) + 1];
        if (next.Size == 0)
        {
            return IsOwnReplica && !_storedEpochs.IsEmpty ? _storedEpochs[^1].Epoch : null;
        }

        using var reader = new BatchReader(
            new SegmentBounds(next, next.Size, long.MaxValue, MayEndEarly: true), epochs: null, readBytes: 0);
        if (!reader.TryPeek(out var header))
        {
            return null;
        }

        var isLeftOverFromTruncation = _storedEpochs.Any(
            start => start.Epoch > header.LeaderEpoch && start.StartOffset < next.BaseOffset);
        return isLeftOverFromTruncation ? null : header.LeaderEpoch;
    }

    /// <summary>Checks the offset and epoch of the log's last batch, which has no successor to check against.</summary>
    private string? FindFaultOfLastBatch(in RecordBatchHeader header, long expectedOffset)
    {
        if (!recovery.IsReplica || header.NextOffset == recovery.KnownEndOffset)
        {
            return null;
        }

        // A flush of only the records leaves the recovery point one below the log end offset.
        var isAtRecoveryPoint = header.NextOffset - recovery.RecoveryPoint is 0 or 1;
        if (header.BaseOffset > expectedOffset
            && !isAtRecoveryPoint
            && !settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact))
        {
            return $"a batch with the offset {header.BaseOffset}";
        }

        // The list of epochs is written before an epoch's first batch, and synced with it. It says nothing of batches
        // before its beginning, which a crash brings back if the move of the log start was not durable yet.
        var epoch = header.LeaderEpoch;
        var isCoveredByList = _storedEpochs is [var first, ..] && first.StartOffset < header.NextOffset;
        var mustBeListed = epoch > _epochs.Latest && !recovery.IsForeign && isCoveredByList;
        if (mustBeListed && !_storedEpochs.Any(start => start.Epoch == epoch))
        {
            return $"a batch of the unknown leader epoch {epoch}";
        }

        return null;
    }

    private void RecordDamagedRange(Segment segment, DamagedRange damage, bool replay)
    {
        segment.Damage = segment.Damage.Add(damage);
        segment.WasReplayedAcrossDamage |= replay;
        // The damaged range may hold the marker that aborted an open transaction.
        if (replay && _producers.Producers.Values.Any(producer => producer.InTransaction))
        {
            MarkTransactionIndexDamaged(segment);
        }

        foreach (var start in _storedEpochs.Where(
            start => start.StartOffset >= damage.From && start.StartOffset < damage.To))
        {
            _epochsChanged |= _epochs.Assign(start.Epoch, start.StartOffset, write: false);
        }
    }

    /// <summary>Saves durable or intact committed batches before they are cut off: they may be the last copy.</summary>
    private void CopyTailToDamagedFile(Segment segment, int position, long offset)
    {
        DamagedFiles.SaveCopyOfTail(_disk, segment, position, offset);
        _expectedEndOffset = recovery.HighWatermark;
    }

    // Only Kafka's cleaner leaves gaps between segments. Milena's keeps the last batch of each segment, and followers
    // roll at their log end offset.
    private bool MayBeCompactedByKafka(long segmentEnd)
    {
        if (IsOwnReplica)
        {
            return _summary is not null && segmentEnd <= _summary.GapsBelow;
        }

        if (!settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact))
        {
            return false;
        }

        return recovery.CheckpointIsLost || segmentEnd <= Math.Max(recovery.RecoveryPoint, recovery.CleanedOffset);
    }

    private void TruncateSegment(Segment segment, int validBytes, long endOffset, string reason)
    {
        _report = _report with
        {
            BytesCut = _report.BytesCut + segment.Size - validBytes,
            CutAtOffset = endOffset,
            CutReason = $"{reason} at position {validBytes} of {Path.GetFileName(segment.Path)}",
        };
        segment.Publish(validBytes);
        segment.CutToSize();
        segment.Transactions.TruncateTo(endOffset);
        segment.File.Sync();
    }

    /// <summary>Deletes the segments after one that was cut, and keeps the files that may be the last copy.</summary>
    private void DeleteSegmentsAfterCut(int index, long logEndOffset)
    {
        var laterSegments = _segments[(index + 1)..].FindAll(segment => segment.Size > 0);
        var mayBeCommitted = MayBeCommitted(logEndOffset);
        if (laterSegments.Count == 0 || !(mayBeCommitted || IsRestartedReplica))
        {
            DeleteSegmentsAfter(index, keptSegments: []);
            return;
        }

        var segmentsWithBatches = laterSegments.FindAll(HasIntactBatch);
        if (segmentsWithBatches.Count > 0)
        {
            _report = _report with { HasCutLaterBatches = true };
        }

        if (mayBeCommitted)
        {
            _expectedEndOffset = recovery.HighWatermark;
            DeleteSegmentsAfter(index, keptSegments: [.. laterSegments]);
        }
        else
        {
            DeleteSegmentsAfter(index, SelectSegmentsThatFit(segmentsWithBatches));
        }
    }

    private bool HasIntactBatch(Segment segment)
    {
        using var reader = new BatchReader(
            new SegmentBounds(segment, segment.Size, long.MaxValue, MayEndEarly: true), epochs: null);
        if (reader.MoveNext())
        {
            return true;
        }

        // The search would read all unused space of a preallocated segment.
        return !settings.Preallocate && reader.SkipDamage().ResumePosition < segment.Size;
    }

    private HashSet<Segment> SelectSegmentsThatFit(List<Segment> candidates)
    {
        var selected = new HashSet<Segment>();
        var bytesLeft = DamagedFiles.GetSpaceForTornWrites(_disk, folder);
        foreach (var segment in candidates)
        {
            if (segment.Size > bytesLeft)
            {
                StorageEvents.CutBatchesNotKept(environment.Logger, segment.Path);
                continue;
            }

            selected.Add(segment);
            bytesLeft -= segment.Size;
        }

        return selected;
    }

    /// <param name="keptSegments">The segments whose files remain as <c>*.log.damaged</c>.</param>
    private void DeleteSegmentsAfter(int index, HashSet<Segment> keptSegments)
    {
        // Delete the last segment first: after a crash, the next recovery then finds the same damage, and never a log
        // with a hole.
        foreach (var segment in Enumerable.Reverse(_segments[(index + 1)..]))
        {
            _report = _report with
            {
                BytesCut = _report.BytesCut + segment.Size,
                SegmentsDeleted = _report.SegmentsDeleted + 1,
            };
            if (keptSegments.Contains(segment))
            {
                DamagedFiles.SetSegmentAside(_disk, segment);
            }
            segment.MarkForDeletion();
            segment.Release();
        }
        _segments.RemoveRange(index + 1, _segments.Count - index - 1);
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
