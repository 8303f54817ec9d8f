namespace Milena.Storage;

// Decides which segments can be trusted, and opens them by their indexes.
internal sealed partial class LogLoader
{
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

        if (IsRestoredWithPadding(segment))
        {
            return false;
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

    /// <summary>A clean shutdown leaves the recovery point at the log's end.</summary>
    private bool DiffersFromRecoveryPoint(long logEndOffset) =>
        recovery is { IsReplica: true, CheckpointIsLost: false, RecoveryPoint: > 0 }
        && logEndOffset != recovery.RecoveryPoint;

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
}
