using Milena.Model;

namespace Milena.Storage;

// Reads every batch of a segment that cannot be trusted, to rebuild indexes, epochs and producers.
internal sealed partial class LogLoader
{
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
            PaddingStart = PaddingSearch.FindStart(segment),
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
                var isLastBatchOfLog = isLast && (reader.IsLast || IsBeforeUnusedSpace(segment, reader));
                if (isLastBatchOfLog && FindFaultOfLastBatch(reader.Header, endOffset) is { } lastBatchFault)
                {
                    if (endOffset < DurableOffset)
                    {
                        SaveLastBatch(segment, position, endOffset);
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
                if (position < reader.PaddingStart)
                {
                    TruncateSegment(segment, position, endOffset, "records that the next segment replaces");
                }
                else if (position < segment.Size)
                {
                    CutPadding(segment, position);
                }

                return true;
            }

            var isTornWrite = !MayBeCommitted(endOffset) && endOffset >= DurableOffset;
            if (isTornWrite)
            {
                KeepBatchesFromFault(segment, reader);
                TruncateSegment(segment, position, endOffset, fault);
                return false;
            }

            var damage = reader.SkipDamage();
            if (damage.To <= DurableOffset || !TryPrepareCut(segment, reader, damage))
            {
                RecordDamagedRange(segment, damage, replay);
                continue;
            }

            TruncateSegment(segment, position, endOffset, fault);
            return false;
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

    private bool IsBeforeUnusedSpace(Segment segment, BatchReader reader)
    {
        // Zeros in place of durable records are damage, and more batches may follow.
        if (!settings.Preallocate || reader.NextOffset < DurableOffset || reader.TryPeek(out _))
        {
            return false;
        }

        return UnusedSpace.BeginsAt(segment, reader.NextPosition, settings);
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
}
