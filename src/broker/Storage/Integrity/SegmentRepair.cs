using System.Collections.Immutable;

namespace Milena.Storage;

/// <summary>Replaces damaged segments of a log with those that a <see cref="LogRestore"/> writes.</summary>
internal sealed class SegmentRepair(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LogProducers producers,
    LogFlusher flusher,
    CompactionState compaction)
{
    /// <summary>The number of repairs since the log was opened.</summary>
    public int Count { get; private set; }

    /// <inheritdoc cref="Log.BeginRestore"/>
    public LogRestore? Begin(Log log, long baseOffset, bool copiesAll)
    {
        Segment[] allSegments;
        ImmutableArray<SegmentBounds> oldSegments;
        int truncations;
        lock (segments.Lock)
        {
            allSegments = segments.All;
            truncations = segments.Truncations;
            var damagedIndex = Array.FindIndex(allSegments, segment => segment.BaseOffset == baseOffset);
            if (folder.IsClosed || damagedIndex < 0 || damagedIndex == allSegments.Length - 1)
            {
                return null;
            }

            if (allSegments[damagedIndex].Damage.IsEmpty && LacksEarlierTransactions(allSegments[damagedIndex]))
            {
                return null;
            }

            var indexesToReplace = copiesAll ? Enumerable.Range(0, allSegments.Length - 1) : [damagedIndex];
            oldSegments = [.. indexesToReplace.Select(index => segments.BoundsOf(allSegments, index))];
            // The log holds each of its segments, so this cannot fail under the lock.
            foreach (var bounds in oldSegments)
            {
                bounds.Segment.TryAcquire();
            }
        }
        var states = new ProducerStates { OwnFromEpoch = folder.Settings.OwnFromEpoch };
        var restore = new LogRestore(log, oldSegments, keepsIntactBatches: !copiesAll, states, truncations);
        try
        {
            // Otherwise a crash could write the journal's records into a replacement, at the old file's positions.
            flusher.LeaveJournal();
            new ProducerRebuild(folder.Environment, folder.FullPath, allSegments, states)
                .Run(oldSegments[0].Segment.BaseOffset, force: true);
            return restore;
        }
        catch
        {
            restore.Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="Log.TryInstall"/>
    public bool TryInstall(LogRestore restore, long sourcePurgedOffset)
    {
        var isInstalled = false;
        var oldSegments = restore.OldSegments;
        folder.GuardWrite(() => compaction.Purged.Raise(Math.Min(sourcePurgedOffset, restore.EndOffset)));
        segments.Change(() =>
        {
            if (restore.Truncations != segments.Truncations || !segments.ContainsSealedSegments(oldSegments))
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

            segments.Swap(oldSegments, restore.NewSegments);
            // The other replica may have compacted less, so the copied range must be compacted again.
            if (restore.HasCopied)
            {
                compaction.LowerCleanedOffset(oldSegments[0].BaseOffset);
            }

            // Count this as a truncation, which aborts any compaction pass that has read the old segments.
            flusher.OnTruncated(long.MaxValue);
            epochs.Restore(restore.Epochs, restore.EndOffset, offsets.Start);

            // If compaction has removed markers, the batches do not show reliably which transactions are open. That
            // state is still better than the state from a replay that skipped damaged batches.
            var hasAllMarkers = oldSegments[0].BaseOffset >= compaction.Purged.Offset;
            if (hasAllMarkers || oldSegments.Any(segment => segment.WasReplayedAcrossDamage))
            {
                RestoreProducers(restore);
            }

            Count++;
            isInstalled = true;
        });
        return isInstalled;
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

        var hasEarlierDamage = segments.Damage.Any(range => range.From < segment.BaseOffset);
        if (!hasEarlierDamage)
        {
            return false;
        }

        return segment.WasReplayedAcrossDamage || !folder.Disk.FileExists(folder.SnapshotPath(segment.BaseOffset));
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
            DamagedFiles.SaveCopyOfTail(folder.Disk, segment, position: 0, segment.BaseOffset);
        }
    }

    /// <summary>
    /// Replaces the producer snapshots. A recovery that skipped the damage has missed batches, so the stored state may
    /// be wrong. If so, the next segment is marked for a rewrite too, until the restored and stored states agree.
    /// </summary>
    private void RestoreProducers(LogRestore restore)
    {
        var disk = folder.Disk;
        var nextSegment = segments.All[LogSegments.FindFloorIndex(segments.All, restore.EndOffset)];
        if (!restore.Snapshots.TryGetValue(restore.EndOffset, out var restoredSnapshot))
        {
            return;
        }

        var matchesStoredState = HasSameOpenTransactions(folder.SnapshotPath(restore.EndOffset), restoredSnapshot);
        foreach (var (offset, snapshot) in restore.Snapshots)
        {
            disk.Replace(folder.SnapshotPath(offset), snapshot, sync: false);
        }

        var reachesLogEnd = nextSegment == segments.Active && nextSegment.Size == 0;
        if (reachesLogEnd)
        {
            if (!matchesStoredState || restore.OldSegments.Any(segment => segment.WasReplayedAcrossDamage))
            {
                producers.Rebuild();
                producers.PublishFirstUnstableOffset();
            }
        }
        else if (!matchesStoredState)
        {
            MarkReplayedAcrossDamage(nextSegment);
        }
    }

    private bool HasSameOpenTransactions(string snapshotPath, byte[] restoredSnapshot)
    {
        if (!folder.Disk.FileExists(snapshotPath))
        {
            return false;
        }

        var storedStates = ProducerSnapshot.TryRead(folder.Disk.ReadAll(snapshotPath));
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
