namespace Milena.Storage;

/// <summary>
/// Tracks whether a log may have lost records at its end, and writes the <see cref="LogSummary"/> that lets the next
/// start detect a loss.
/// </summary>
public sealed class LogCompleteness
{
    private readonly LogFolder _folder;
    private readonly LogSegments _segments;
    private readonly LogOffsets _offsets;
    private readonly LeaderEpochs _epochs;
    private readonly bool _isReplica;
    private volatile bool _mayBeIncomplete;
    private long _expectedEndOffset;
    private long _committedEndOffset;

    internal LogCompleteness(
        LogFolder folder,
        LogSegments segments,
        LogOffsets offsets,
        LeaderEpochs epochs,
        LoadedLog loaded,
        LogRecovery recovery)
    {
        _folder = folder;
        _segments = segments;
        _offsets = offsets;
        _epochs = epochs;
        _isReplica = recovery.IsReplica;
        _mayBeIncomplete = loaded.MayBeIncomplete;
        _expectedEndOffset = loaded.ExpectedEndOffset;
        _committedEndOffset = loaded.CommittedEndOffset;
    }

    /// <summary>
    /// Whether the log may have lost records at its end, by a crash or by damage, and has not been compared with other
    /// replicas.
    /// </summary>
    public bool MayBeIncomplete => _mayBeIncomplete;

    /// <summary>
    /// An end offset that this log or another replica is known to have had. If the log ends below it, records are lost.
    /// </summary>
    public long ExpectedEndOffset => Volatile.Read(ref _expectedEndOffset);

    /// <summary>Whether a checkpoint has shown that some records of the log's lost end were committed.</summary>
    public bool HasLostCommittedEnd => ExpectedCommittedEndOffset > _offsets.End;

    private long ExpectedCommittedEndOffset => Math.Min(Volatile.Read(ref _committedEndOffset), ExpectedEndOffset);

    /// <summary>Takes over what the log that this one replaces knew of its lost end.</summary>
    internal void InheritLoss(LogCompleteness replaced)
    {
        Volatile.Write(ref _committedEndOffset, Math.Max(_committedEndOffset, replaced.ExpectedCommittedEndOffset));
        MarkIncomplete(replaced.ExpectedEndOffset);
    }

    /// <summary>Notes that the log may lack records, as when it replaces one whose folder is gone.</summary>
    /// <param name="expectedEndOffset">0 if nothing is known of the lost log.</param>
    public void MarkIncomplete(long expectedEndOffset)
    {
        Volatile.Write(ref _expectedEndOffset, expectedEndOffset);
        _mayBeIncomplete = true;
        if (expectedEndOffset > 0)
        {
            _folder.GuardWrite(() => WriteSummary());
        }
    }

    /// <summary>Notes that the log has all committed records that any replica can give.</summary>
    public void MarkComplete()
    {
        _mayBeIncomplete = false;
        var expectedEndOffset = Interlocked.Exchange(ref _expectedEndOffset, 0);
        if (expectedEndOffset <= _offsets.End)
        {
            return;
        }

        try
        {
            // Otherwise the summary would still expect the old end offset, and report a loss after the next crash.
            _folder.GuardWrite(() => WriteSummary());
        }
        catch (LogIOException)
        {
            // The log has reported to the error sink, which reopens it or takes the replica offline.
        }
    }

    /// <param name="withActive">Whether to include the active segment. Only valid if nothing more is appended.</param>
    internal void WriteSummary(bool withActive = false)
    {
        if (!_isReplica)
        {
            return;
        }

        lock (_folder.CloseLock)
        {
            if (_folder.IsClosed)
            {
                return;
            }

            var omittedSegments = withActive ? 0 : 1;
            var summaries = _segments.All.SkipLast(omittedSegments).Select(SegmentSummary.Of);
            var summary = new LogSummary(
                _segments.GapsBelow, _epochs.Checksum, MayBeIncomplete, ExpectedEndOffset, [.. summaries])
            {
                LostCommittedEndOffset = HasLostCommittedEnd ? ExpectedCommittedEndOffset : 0,
            };
            var needsSync = MustSurvivePowerCut(summary, withActive);
            if (needsSync)
            {
                _folder.SyncIfNew();
            }

            summary.Write(_folder.Disk, _folder.FullPath, sync: needsSync);
        }
    }

    // A node with thousands of small logs stops quickly only if their summaries need no sync.
    private bool MustSurvivePowerCut(LogSummary summary, bool withActive)
    {
        var hasSealedSegments = _segments.All.Length > 1;
        if (hasSealedSegments || summary.Segments.Any(segment => segment.TransactionsChecksum != 0))
        {
            return true;
        }

        if (ExpectedEndOffset > _offsets.End)
        {
            return true;
        }

        return withActive && MayBeIncomplete;
    }
}
