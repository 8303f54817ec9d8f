namespace Milena.Storage;

// Finds files that were lost, shortened or restored, by comparing the folder with its summary.
internal sealed partial class LogLoader
{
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

    /// <summary>
    /// Whether the summary is lost. Nothing else shows that a transaction index is missing, or a time index too short.
    /// </summary>
    private bool HasUnconfirmedIndexes() =>
        IsOwnReplica && recovery.ExpectsSummary && _summary is null && _segments.Exists(segment => segment.Size > 0);

    /// <summary>
    /// Whether an operator has put back a copy that was taken while the segment was active. Only a rebuild removes its
    /// padding.
    /// </summary>
    private bool IsRestoredWithPadding(Segment segment)
    {
        var summarizedSize = _segmentSummaries.GetValueOrDefault(segment.BaseOffset).Size;
        return _summary is not null && segment.Size > summarizedSize && PaddingSearch.FindStart(segment) < segment.Size;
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
}
