using System.Collections.Immutable;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Says what is damaged in a log, and replaces it with what a <see cref="LogRestore"/> writes.</summary>
public sealed class LogRepair
{
    private readonly Log _log;
    private readonly LogFolder _folder;
    private readonly LogSegments _segments;
    private readonly LogOffsets _offsets;
    private readonly LeaderEpochs _epochs;
    private readonly LogProducers _producers;
    private readonly LogFlusher _flusher;
    private readonly LogCompaction _compaction;

    internal LogRepair(
        Log log,
        LogFolder folder,
        LogSegments segments,
        LogOffsets offsets,
        LeaderEpochs epochs,
        LogProducers producers,
        LogFlusher flusher,
        LogCompaction compaction)
    {
        _log = log;
        _folder = folder;
        _segments = segments;
        _offsets = offsets;
        _epochs = epochs;
        _producers = producers;
        _flusher = flusher;
        _compaction = compaction;
    }

    /// <summary>The ranges that are known to be unreadable, in ascending order. Thread-safe.</summary>
    /// <remarks>
    /// A damaged batch stays in the log as such a range, and the records around it keep their offsets. So a damaged log
    /// never makes another replica truncate, and loses only the damaged records. <see cref="CheckSuspects"/>
    /// finds the ranges; a <see cref="LogRestore"/> repairs them.
    /// </remarks>
    public IEnumerable<DamagedRange> Damage => _segments.Damage;

    /// <summary>The base offsets of the segments with damaged records or indexes.</summary>
    public IEnumerable<long> DamagedSegments =>
        _segments.All.Where(segment => segment.IsDamaged).Select(segment => segment.BaseOffset);

    /// <summary>Whether a segment is suspect, or has damaged records or indexes. Thread-safe.</summary>
    public bool IsNeeded => _segments.NeedsRepair;

    /// <summary>Whether the file of the log's first segment is gone or empty, although records belong there.</summary>
    public bool HasLostFirstSegment => _segments.All is [{ Size: 0, IsDamaged: true }, _, ..];

    /// <summary>
    /// Whether the leader epochs were rebuilt from the batches when the log was opened. If so, they cannot be used to
    /// validate the batches' epochs.
    /// </summary>
    public bool HasRebuiltEpochs { get; internal init; }

    /// <summary>The number of repairs since the log was opened.</summary>
    internal int Count { get; private set; }

    /// <summary>
    /// Reads the segments in which readers have met a fault, to learn what is damaged. Blocks on the disk.
    /// </summary>
    public void CheckSuspects(CancellationToken cancellationToken) =>
        _log.DamageDetector.CheckSuspects(cancellationToken);

    /// <summary>Begins to replace a damaged segment, or all sealed segments. Blocks on the disk.</summary>
    /// <param name="baseOffset">One of <see cref="DamagedSegments"/>.</param>
    /// <param name="copiesAll">
    /// True to take every record from another replica. Batches of two replicas that have compacted differently must not
    /// be mixed: one may lack the tombstone or the transaction marker for a record that the other still has.
    /// </param>
    /// <returns>Null if the log has no such sealed segment, or if an earlier one must be repaired first.</returns>
    public LogRestore? BeginRestore(long baseOffset, bool copiesAll) =>
        _folder.Guard(() => CreateRestore(baseOffset, copiesAll));

    /// <summary>
    /// Replaces the damaged segments with the restored ones. Only the log's writer may call it, and must flush
    /// afterwards.
    /// </summary>
    /// <param name="sourcePurgedOffset">
    /// The <see cref="LogCompaction.PurgedOffset"/> of the replica whose records were copied; 0 if there was none.
    /// </param>
    /// <returns>False, with nothing changed, if the segments were deleted or truncated meanwhile.</returns>
    public bool TryInstall(LogRestore restore, long sourcePurgedOffset)
    {
        var isInstalled = false;
        var oldSegments = restore.OldSegments;
        _folder.GuardWrite(() => _compaction.Purged.Raise(Math.Min(sourcePurgedOffset, restore.EndOffset)));
        _segments.Change(() =>
        {
            if (restore.Truncations != _segments.Truncations || !_segments.ContainsSealedSegments(oldSegments))
            {
                return;
            }

            if (!restore.LostRanges.IsEmpty)
            {
                KeepDamagedFiles(oldSegments);
            }

            if (LacksEarlierTransactions(oldSegments[0]))
            {
                Array.ForEach(restore.NewSegments, MarkReplayedAcrossDamage);
            }

            _segments.Swap(oldSegments, restore.NewSegments);
            // The other replica may have compacted less, so the copied range must be compacted again.
            if (restore.HasCopied)
            {
                _compaction.LowerCleanedOffset(oldSegments[0].BaseOffset);
            }

            // Count this as a truncation, which aborts any compaction pass that has read the old segments.
            _flusher.OnTruncated(long.MaxValue);
            _epochs.Restore(restore.Epochs, restore.EndOffset, _offsets.Start);

            // If compaction has removed markers, the batches do not show reliably which transactions are open. That
            // state is still better than the state from a replay that skipped damaged batches.
            var hasAllMarkers = oldSegments[0].BaseOffset >= _compaction.Purged.Offset;
            if (hasAllMarkers || oldSegments.Any(segment => segment.WasReplayedAcrossDamage))
            {
                RestoreProducers(restore);
            }

            Count++;
            isInstalled = true;
        });
        if (Invariant.Enabled)
        {
            _log.CheckInvariants();
        }

        return isInstalled;
    }

    private LogRestore? CreateRestore(long baseOffset, bool copiesAll)
    {
        Segment[] allSegments;
        ImmutableArray<SegmentBounds> oldSegments;
        int truncations;
        lock (_segments.Lock)
        {
            allSegments = _segments.All;
            truncations = _segments.Truncations;
            var damagedIndex = Array.FindIndex(allSegments, segment => segment.BaseOffset == baseOffset);
            if (_folder.IsClosed || damagedIndex < 0 || damagedIndex == allSegments.Length - 1)
            {
                return null;
            }

            if (allSegments[damagedIndex].Damage.IsEmpty && LacksEarlierTransactions(allSegments[damagedIndex]))
            {
                return null;
            }

            var indexesToReplace = copiesAll ? Enumerable.Range(0, allSegments.Length - 1) : [damagedIndex];
            oldSegments = [.. indexesToReplace.Select(index => _segments.BoundsOf(allSegments, index))];
            // The log holds each of its segments, so this cannot fail under the lock.
            foreach (var bounds in oldSegments)
            {
                bounds.Segment.TryAcquire();
            }
        }
        var states = new ProducerStates { OwnFromEpoch = _folder.Settings.OwnFromEpoch };
        var restore = new LogRestore(_log, oldSegments, keepsIntactBatches: !copiesAll, states, truncations);
        try
        {
            // Otherwise a crash could write the journal's records into a replacement, at the old file's positions.
            _flusher.LeaveJournal();
            new ProducerRebuild(_folder.Environment, _folder.FullPath, allSegments, states)
                .Run(oldSegments[0].Segment.BaseOffset, force: true);
            return restore;
        }
        catch
        {
            restore.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Whether the segment needs a new transaction index, and the transactions that are open at its start are unknown
    /// because of earlier damage. An index written now could show a committed transaction, whose marker is damaged, as
    /// a part of a later one that was aborted.
    /// </summary>
    private bool LacksEarlierTransactions(Segment segment)
    {
        if (!segment.Transactions.IsDamaged)
        {
            return false;
        }

        var hasEarlierDamage = _segments.Damage.Any(range => range.From < segment.BaseOffset);
        if (!hasEarlierDamage)
        {
            return false;
        }

        return segment.WasReplayedAcrossDamage || !_folder.Disk.FileExists(_folder.SnapshotPath(segment.BaseOffset));
    }

    private static void MarkReplayedAcrossDamage(Segment segment)
    {
        segment.Transactions.MarkDamaged();
        segment.NeedsRewrite = true;
        segment.WasReplayedAcrossDamage = true;
    }

    /// <summary>
    /// Saves copies of the old segments, because the discarded bytes may still be useful to an operator.
    /// </summary>
    private void KeepDamagedFiles(Segment[] old)
    {
        foreach (var segment in old.Where(segment => segment.Size > 0 && segment.IsFilePresent))
        {
            DamagedFiles.SaveCopyOfTail(_folder.Disk, segment, position: 0, segment.BaseOffset);
        }
    }

    /// <summary>
    /// Replaces the producer snapshots. A recovery that skipped the damage has missed batches, so the stored state may
    /// be wrong. If so, the next segment is marked for a rewrite too, until the restored and stored states agree.
    /// </summary>
    private void RestoreProducers(LogRestore restore)
    {
        var disk = _folder.Disk;
        var nextSegment = _segments.All[LogSegments.FindFloorIndex(_segments.All, restore.EndOffset)];
        if (!restore.Snapshots.TryGetValue(restore.EndOffset, out var restoredSnapshot))
        {
            return;
        }

        var matchesStoredState = HasSameOpenTransactions(_folder.SnapshotPath(restore.EndOffset), restoredSnapshot);
        foreach (var (offset, snapshot) in restore.Snapshots)
        {
            disk.Replace(_folder.SnapshotPath(offset), snapshot, sync: false);
        }

        var reachesLogEnd = nextSegment == _segments.Active && nextSegment.Size == 0;
        if (reachesLogEnd)
        {
            if (!matchesStoredState || restore.OldSegments.Any(segment => segment.WasReplayedAcrossDamage))
            {
                _producers.Rebuild();
                _producers.PublishFirstUnstableOffset();
            }
        }
        else if (!matchesStoredState)
        {
            MarkReplayedAcrossDamage(nextSegment);
        }
    }

    private bool HasSameOpenTransactions(string snapshotPath, byte[] restoredSnapshot)
    {
        if (!_folder.Disk.FileExists(snapshotPath))
        {
            return false;
        }

        var storedStates = ProducerSnapshot.TryRead(_folder.Disk.ReadAll(snapshotPath));
        if (storedStates is null)
        {
            return false;
        }

        var restoredStates = ProducerSnapshot.TryRead(restoredSnapshot)!;
        return GetOpenTransactions(storedStates).SetEquals(GetOpenTransactions(restoredStates));
    }

    private static HashSet<(long, long)> GetOpenTransactions(List<ProducerState> states) =>
        [
            .. states.Where(producer => producer.InTransaction)
                .Select(producer => (producer.ProducerId, producer.TransactionFirstOffset)),
        ];
}
