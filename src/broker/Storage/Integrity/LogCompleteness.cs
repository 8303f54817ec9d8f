namespace Milena.Storage;

/// <summary>
/// Tracks whether a log may have lost records at its end, and writes the <see cref="LogSummary"/> that lets the next
/// start detect a loss.
/// </summary>
internal sealed class LogCompleteness(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LoadedLog loaded,
    LogRecovery recovery)
{
    private readonly bool _isReplica = recovery.IsReplica;
    private volatile bool _mayBeIncomplete = loaded.MayBeIncomplete;
    private long _expectedEndOffset = loaded.ExpectedEndOffset;
    private long _committedEndOffset = loaded.CommittedEndOffset;

    public bool MayBeIncomplete => _mayBeIncomplete;
    public long ExpectedEndOffset => Volatile.Read(ref _expectedEndOffset);
    public bool HasLostCommittedEnd => ExpectedCommittedEndOffset > offsets.End;

    private long ExpectedCommittedEndOffset => Math.Min(Volatile.Read(ref _committedEndOffset), ExpectedEndOffset);

    /// <summary>Takes over what the log that this one replaces knew of its lost end.</summary>
    public void InheritLoss(LogCompleteness replaced)
    {
        Volatile.Write(ref _committedEndOffset, Math.Max(_committedEndOffset, replaced.ExpectedCommittedEndOffset));
        MarkIncomplete(replaced.ExpectedEndOffset);
    }

    public void MarkIncomplete(long expectedEndOffset)
    {
        Volatile.Write(ref _expectedEndOffset, expectedEndOffset);
        _mayBeIncomplete = true;
        if (expectedEndOffset > 0)
        {
            folder.GuardWrite(() => WriteSummary());
        }
    }

    public void MarkComplete()
    {
        _mayBeIncomplete = false;
        var expectedEndOffset = Interlocked.Exchange(ref _expectedEndOffset, 0);
        if (expectedEndOffset <= offsets.End)
        {
            return;
        }

        try
        {
            // Otherwise the summary would still expect the old end offset, and report a loss after the next crash.
            folder.GuardWrite(() => WriteSummary());
        }
        catch (LogIOException)
        {
            // The log has reported to the error sink, which reopens it or takes the replica offline.
        }
    }

    /// <param name="withActive">Whether to include the active segment. Only valid if nothing more is appended.</param>
    public void WriteSummary(bool withActive = false)
    {
        if (!_isReplica)
        {
            return;
        }

        lock (folder.CloseLock)
        {
            if (folder.IsClosed)
            {
                return;
            }

            var omittedSegments = withActive ? 0 : 1;
            var summaries = segments.All.SkipLast(omittedSegments).Select(SegmentSummary.Of);
            var summary =
                new LogSummary(segments.GapsBelow, epochs.Checksum, MayBeIncomplete, ExpectedEndOffset, [.. summaries])
                {
                    LostCommittedEndOffset = HasLostCommittedEnd ? ExpectedCommittedEndOffset : 0,
                };
            var needsSync = MustSurvivePowerCut(summary, withActive);
            if (needsSync)
            {
                folder.SyncIfNew();
            }

            summary.Write(folder.Disk, folder.FullPath, sync: needsSync);
        }
    }

    // A node with thousands of small logs stops quickly only if their summaries need no sync.
    private bool MustSurvivePowerCut(LogSummary summary, bool withActive)
    {
        var hasSealedSegments = segments.All.Length > 1;
        if (hasSealedSegments || summary.Segments.Any(segment => segment.TransactionsChecksum != 0))
        {
            return true;
        }

        if (ExpectedEndOffset > offsets.End)
        {
            return true;
        }

        return withActive && MayBeIncomplete;
    }
}
