using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <remarks>
/// A damaged batch stays in the log as a range that cannot be read, and the records around it keep their offsets. So a damaged log never makes
/// another replica truncate, and never loses more than the damage took. A reader only marks a segment as suspect; <see cref="CheckSuspects"/> finds
/// the ranges, and a <see cref="LogRestore"/> replaces the segment.
/// </remarks>
public sealed partial class Log
{
    private readonly bool _isReplica;
    private readonly long _gapsBelow;
    private readonly long _committedAtStart;
    private volatile bool _mayBeIncomplete;
    private long _expectedEndOffset;

    /// <summary>The ranges that are known to be unreadable, in ascending order. Thread-safe.</summary>
    public IEnumerable<DamagedRange> Damage => Segments.SelectMany(segment => segment.Damage).Where(range => range.To > LogStartOffset);

    /// <summary>Whether a segment is suspect, or has damaged records or indexes. Thread-safe.</summary>
    public bool NeedsRepair => Array.Exists(Segments, segment => segment.IsSuspect || segment.IsDamaged);

    /// <summary>Whether the log may have lost records at its end, by a crash or by damage, and has not been compared with other replicas.</summary>
    public bool MayBeIncomplete => _mayBeIncomplete;

    /// <summary>An end offset that the log is known to have had on disk. If the log ends below it, records are lost.</summary>
    public long ExpectedEndOffset => Volatile.Read(ref _expectedEndOffset);

    /// <summary>Whether the list of leader epochs was made from the batches when the log was opened, and so confirms none of them.</summary>
    public bool HasRebuiltEpochs { get; }

    /// <summary>Whether the checkpoint that the log was opened with shows that some records of its lost end were committed.</summary>
    public bool HasLostCommittedEnd => Math.Min(_committedAtStart, ExpectedEndOffset) > LogEndOffset;

    /// <summary>Up to this offset a cleaner may have removed records.</summary>
    public long CompactedOffset => Math.Max(Volatile.Read(ref _cleanedOffset), PurgedOffset);

    /// <summary>The base offsets of the segments with damaged records or indexes.</summary>
    public IEnumerable<long> DamagedSegments => Segments.Where(segment => segment.IsDamaged).Select(segment => segment.BaseOffset);

    /// <summary>Whether the file of the log's first segment is gone or empty, although records belong there.</summary>
    public bool HasLostFirstSegment => Segments is [{ Size: 0, IsDamaged: true }, _, ..];

    /// <summary>The number of repairs since the log was opened.</summary>
    internal int Repairs { get; private set; }

    /// <summary>Notes that this new log replaces one whose folder is gone.</summary>
    /// <param name="expectedEndOffset">0 if nothing is known of the lost log.</param>
    public void MarkIncomplete(long expectedEndOffset)
    {
        Volatile.Write(ref _expectedEndOffset, expectedEndOffset);
        _mayBeIncomplete = true;
        if (expectedEndOffset > 0) Guarded(WriteSummary);
    }

    /// <summary>Notes that the log has all committed records that any replica can give.</summary>
    public void MarkComplete()
    {
        _mayBeIncomplete = false;
        if (Interlocked.Exchange(ref _expectedEndOffset, 0) <= LogEndOffset) return;
        try
        {
            // The stored end would be missed again after the next crash.
            Guarded(WriteSummary);
        }
        catch (LogIOException)
        {
            // The log has reported to the error sink, which takes the replica offline.
        }
    }

    /// <summary>Moves the log's end forward without records, so that the offsets of lost records are not used again.</summary>
    public void SkipTo(long offset, int leaderEpoch)
    {
        if (_logStartOffset == _logEndOffset && offset > _logEndOffset) TruncateFullyAndStartAt(offset);
        var epoch = Math.Max(leaderEpoch, LeaderEpochs.Latest ?? leaderEpoch);
        while (_logEndOffset < offset)
        {
            var batch = EmptyBatch.Create(_logEndOffset, (int)Math.Min(offset - _logEndOffset, int.MaxValue), epoch);
            if (AppendAsFollower(batch) is { Error: not ErrorCode.None } refused) throw new InvalidOperationException(refused.Message);
        }
        // New records get a file of their own, so that putting a copy of the old file back overwrites none of them.
        Roll();
    }

    /// <summary>Reads the segments in which readers have met a fault, to learn what is damaged. Blocks on the disk.</summary>
    public void CheckSuspects(CancellationToken cancellationToken)
    {
        var unlimited = new CleanerThrottle(_environment.Clock, () => double.MaxValue, cancellationToken);
        foreach (var segment in Segments.Where(segment => segment.IsSuspect)) Check(segment, unlimited);
    }

    /// <summary>Begins to replace a damaged segment, or all sealed segments. Blocks on the disk.</summary>
    /// <param name="baseOffset">One of <see cref="DamagedSegments"/>.</param>
    /// <param name="copiesAll">
    /// True to take every record from another replica. Batches of two replicas that have compacted differently must not be mixed: one may lack the
    /// tombstone or the transaction marker for a record that the other still has.
    /// </param>
    /// <returns>Null if the log has no such sealed segment, or if an earlier one must be repaired first.</returns>
    public LogRestore? BeginRestore(long baseOffset, bool copiesAll) => Guarded(() =>
    {
        Segment[] segments;
        ImmutableArray<SegmentBounds> old;
        int truncations;
        lock (_segmentsLock)
        {
            segments = _segments;
            truncations = _truncations;
            var damaged = Array.FindIndex(segments, segment => segment.BaseOffset == baseOffset);
            if (_closed || damaged < 0 || damaged == segments.Length - 1) return null;
            if (segments[damaged].Damage.IsEmpty && LacksEarlierTransactions(segments[damaged])) return null;
            old = [.. (copiesAll ? Enumerable.Range(0, segments.Length - 1) : [damaged]).Select(index => BoundsOf(segments, index))];
            // The log holds each of its segments, so this cannot fail under the lock.
            foreach (var bounds in old) bounds.Segment.TryAcquire();
        }
        var producers = new ProducerStates { OwnFromEpoch = Settings.OwnFromEpoch };
        var restore = new LogRestore(this, old, keepsIntactBatches: !copiesAll, producers, truncations);
        try
        {
            new ProducerRebuild(_environment, Folder, segments, producers).Run(old[0].Segment.BaseOffset, force: true);
            return restore;
        }
        catch
        {
            restore.Dispose();
            throw;
        }
    });

    /// <summary>Replaces the damaged segments with the restored ones. Only the log's writer may call it, and must flush afterwards.</summary>
    /// <param name="sourcePurgedOffset">The <see cref="PurgedOffset"/> of the replica whose records were copied; 0 if there was none.</param>
    /// <returns>False, with nothing changed, if the segments were deleted or truncated meanwhile.</returns>
    public bool TryInstall(LogRestore restore, long sourcePurgedOffset)
    {
        var isInstalled = false;
        var old = restore.Old;
        Guarded(() => RaisePurgedOffset(Math.Min(sourcePurgedOffset, restore.EndOffset)));
        WithSegments(() =>
        {
            if (restore.Truncations != _truncations || !Holds(old)) return;
            if (!restore.Lost.IsEmpty) KeepDamagedFiles(old);
            if (LacksEarlierTransactions(old[0])) Array.ForEach(restore.New, DistrustReplay);
            Swap(old, restore.New);
            // The other replica may have compacted less. Counting a truncation also ends a compaction pass that has read the old segments.
            if (restore.HasCopied) Volatile.Write(ref _cleanedOffset, Math.Min(_cleanedOffset, old[0].BaseOffset));
            LowerRecoveryPoint(long.MaxValue);
            LeaderEpochs.Restore(restore.Epochs, restore.EndOffset, _logStartOffset);
            // Without the markers that compaction has removed, the batches do not tell which transactions are open. They still tell more than
            // a replay that has missed some of them.
            if (old[0].BaseOffset >= PurgedOffset || old.Any(segment => segment.WasReplayedAcrossDamage)) RestoreProducers(restore);
            Repairs++;
            isInstalled = true;
        });
        return isInstalled;
    }

    /// <summary>Checks all segments. A disk error fails the log, and is not thrown.</summary>
    internal void Scrub(CleanerThrottle throttle)
    {
        try
        {
            foreach (var segment in Segments)
            {
                if (Check(segment, throttle)) _environment.Errors.DamageFound(this);
            }
        }
        catch (Exception error) when (error is LogIOException or ObjectDisposedException)
        {
            // A failed log has reported to the error sink, and a closed log needs no check.
        }
    }

    /// <summary>Notes that a reader has met a fault.</summary>
    internal void Suspect(Segment segment)
    {
        if (segment.IsSuspect) return;
        segment.IsSuspect = true;
        _environment.Errors.DamageFound(this);
    }

    /// <summary>Null if the segment is no longer a part of the log.</summary>
    internal SegmentBounds? BoundsOf(Segment segment) =>
        Segments is var segments && Array.IndexOf(segments, segment) is var index and >= 0 ? BoundsOf(segments, index) : null;

    // The size is read before the end offset; see Publish.
    private SegmentBounds BoundsOf(Segment[] segments, int index) => index < segments.Length - 1
        ? new SegmentBounds(segments[index], segments[index].Size, segments[index + 1].BaseOffset, segments[index + 1].BaseOffset <= _gapsBelow)
        : new SegmentBounds(segments[index], segments[index].Size, LogEndOffset, MayEndEarly: true);

    /// <returns>Whether the segment is damaged.</returns>
    private bool Check(Segment segment, CleanerThrottle throttle) => Guarded(() =>
    {
        int truncations;
        SegmentBounds bounds;
        bool isSealed;
        lock (_segmentsLock)
        {
            if (BoundsOf(segment) is not { } found || !segment.TryAcquire()) return false;
            bounds = found;
            truncations = _truncations;
            isSealed = segment != Active;
        }
        try
        {
            var check = SegmentCheck.Run(bounds, isSealed, LeaderEpochs, throttle);
            // Leave the page cache to consumers. It also makes the next check read the disk.
            if (isSealed && check is { Damage: [], IndexFault: null } && segment != Segments[^Math.Min(2, SegmentCount)])
                segment.Evict(0, bounds.Size);
            return Note(segment, check, truncations);
        }
        finally
        {
            Release(segment);
        }
    });

    private bool Note(Segment segment, SegmentCheck check, int truncations)
    {
        lock (_segmentsLock)
        {
            if (_closed || truncations != _truncations || segment.IsCondemned) return false;
            foreach (var range in check.Damage.Where(range => !segment.Damage.Any(known => known.From == range.From)))
            {
                StorageEvents.Damaged(_environment.Logger, TopicPartition, range.From, range.To - 1, range.Reason);
            }
            if (check.IndexFault is { } fault && !segment.IsDamaged) StorageEvents.Rewrites(_environment.Logger, segment.Path, fault);
            segment.Damage = check.Damage;
            segment.NeedsRewrite |= check.IndexFault is not null;
            segment.IsSuspect = false;
            return segment.IsDamaged;
        }
    }

    /// <summary>
    /// Whether the segment needs a new transaction index, and the transactions that are open at its start are unknown because of earlier damage.
    /// An index written now could show a committed transaction, whose marker is damaged, as a part of a later one that was aborted.
    /// </summary>
    private bool LacksEarlierTransactions(Segment segment) =>
        segment.Transactions.IsDamaged && Damage.Any(range => range.From < segment.BaseOffset)
        && (segment.WasReplayedAcrossDamage || !_environment.Disk.FileExists(LogFiles.Path(Folder, segment.BaseOffset, LogFiles.SnapshotSuffix)));

    private static void DistrustReplay(Segment segment)
    {
        segment.Transactions.MarkDamaged();
        segment.NeedsRewrite = true;
        segment.WasReplayedAcrossDamage = true;
    }

    /// <summary>The intact batches are in the new segments. What was given up may still be of use to an operator.</summary>
    private void KeepDamagedFiles(Segment[] segments)
    {
        foreach (var segment in segments.Where(segment => segment.Size > 0 && segment.IsFilePresent))
        {
            DamagedFiles.Keep(_environment.Disk, segment, position: 0, segment.BaseOffset);
        }
    }

    /// <summary>
    /// If the log was recovered across the damage, it has missed producers' batches. The next segment is then written again too, until the restored
    /// state agrees with the stored one.
    /// </summary>
    private void RestoreProducers(LogRestore restore)
    {
        var disk = _environment.Disk;
        var next = _segments[FloorSegment(_segments, restore.EndOffset)];
        if (!restore.Snapshots.TryGetValue(restore.EndOffset, out var restored)) return;
        var path = LogFiles.Path(Folder, restore.EndOffset, LogFiles.SnapshotSuffix);
        var stored = disk.FileExists(path) ? ProducerSnapshot.TryRead(disk.ReadAll(path)) : null;
        var agrees = stored is not null && OpenTransactions(stored).SetEquals(OpenTransactions(ProducerSnapshot.TryRead(restored)!));
        foreach (var (offset, snapshot) in restore.Snapshots)
        {
            disk.Replace(LogFiles.Path(Folder, offset, LogFiles.SnapshotSuffix), snapshot, sync: false);
        }
        if (next == Active && next.Size == 0 && (!agrees || restore.Old.Any(segment => segment.WasReplayedAcrossDamage)))
        {
            new ProducerRebuild(_environment, Folder, _segments, _producers).Run(_logEndOffset, force: true);
            PublishFirstUnstableOffset();
        }
        else if (!agrees)
        {
            DistrustReplay(next);
        }

        static HashSet<(long, long)> OpenTransactions(List<ProducerState> producers) =>
            [.. producers.Where(producer => producer.InTransaction).Select(producer => (producer.ProducerId, producer.TransactionFirstOffset))];
    }

    private void WriteSummary() => WriteSummary(withActive: false);

    /// <param name="withActive">True if nothing more is appended.</param>
    private void WriteSummary(bool withActive)
    {
        if (!_isReplica) return;
        lock (_purging)
        {
            // A closed log must not write, because its folder's name may already belong to another log.
            if (IsClosed) return;
            var segments = Segments.SkipLast(withActive ? 0 : 1).Select(SegmentSummary.Of);
            var summary = new LogSummary(_gapsBelow, LeaderEpochs.Checksum, MayBeIncomplete, ExpectedEndOffset, [.. segments]);
            // A node with thousands of small logs stops quickly only if their summaries need no sync. The others must survive a power cut.
            var isNeeded = SegmentCount > 1 || summary.Segments.Any(segment => segment.TransactionsChecksum != 0)
                || ExpectedEndOffset > LogEndOffset || (withActive && MayBeIncomplete);
            summary.Write(_environment.Disk, Folder, sync: isNeeded);
        }
    }
}
